// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import RedisTransport
import Redlock

/// A value from the configuration file or the environment.
///
/// Error messages omit the value, because it may be secret.
enum SettingValue: Decodable {
    case string(String)
    case number(Double)
    case boolean(Bool)
    case strings([String])
    case other

    init(from decoder: any Decoder) throws {
        let readers: [() throws -> SettingValue] = [
            { try .string(String(from: decoder)) }, { try .boolean(Bool(from: decoder)) },
            { try .number(Double(from: decoder)) }, { try .strings([String](from: decoder)) },
        ]
        self = readers.lazy.compactMap { try? $0() }.first ?? .other
    }

    func text() throws -> String {
        guard case .string(let text) = self else { throw UsageError("must be a string") }
        return text
    }

    func flag() throws -> Bool {
        guard case .boolean(let isSet) = self else { throw UsageError("must be true or false") }
        return isSet
    }

    func scalar() throws -> String {
        switch self {
        case .string(let text): return text
        case .number(let number): return Int(exactly: number).map(String.init) ?? String(number)
        default: throw UsageError("must be a string or a number")
        }
    }

    func serverList() throws -> [String] {
        switch self {
        case .string(let list): return ServerList.urls(in: list)
        case .strings(let entries): return ServerList.urls(inEach: entries)
        default: throw UsageError("must be a list of URLs, or one string with commas")
        }
    }
}
