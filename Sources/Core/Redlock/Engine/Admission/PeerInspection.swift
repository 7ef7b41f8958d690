// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// What a replica or a previous primary reports.
struct PeerInspection {
    let facts: ServerFacts
    let clock: ClockSample?
}

extension EngineContext {
    func inspect(
        peer address: String,
        of node: Int,
        completion: @escaping (Result<PeerInspection, NodeFailure>) -> Void
    ) {
        surroundings.query(peer: address, of: node, [["INFO"]]) { [self] result, _ in
            let facts: Result<ServerFacts, NodeFailure> = result.flatMap { replies in
                replies[0].string.map { .success(ServerFacts(info: $0)) }
                    ?? .failure(NodeFailure(.permission, Question.information.refused(with: replies[0]).reason))
            }
            guard case .success(let facts) = facts else {
                return completion(facts.map { PeerInspection(facts: $0, clock: nil) })
            }
            // Alone, because the round trip bounds the error of the reading.
            surroundings.query(peer: address, of: node, [["TIME"]]) { [self] result, sent in
                let clock: ClockSample? = (try? result.get())?[0].serverMicroseconds.map {
                    ClockSample(sent: sent, received: now, serverMicroseconds: $0)
                }
                completion(.success(PeerInspection(facts: facts, clock: clock)))
            }
        }
    }
}
