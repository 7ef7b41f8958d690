// SPDX-License-Identifier: Apache-2.0

/// A unit of a pool, as its operators describe it.
public struct UnitDefinition: Hashable, Sendable, Codable {
    /// Its name, which no other unit of the pool has.
    public let name: String
    /// What it is, such as `imx8` or `licence`.
    public let kind: String
    /// What is known of it.
    public let attributes: [String: String]
    /// What keeps a former holder away from it.
    public let protection: UnitProtection
    /// Whether a failed or crashed holder leaves it unclean.
    public var needsCleaning: Bool { skipsCleaning != true }
    /// Nil instead of false, as in the units that were stored without it.
    private let skipsCleaning: Bool?

    /// After how long a unit is clean by itself; nil if it needs a cleaner.
    package var restTime: Duration? { protection.restTime ?? (needsCleaning ? nil : .zero) }

    /// The limit of a pool, all of whose units each process keeps in memory.
    static let maximumCount: Int = 100_000

    /// A unit.
    ///
    /// - Parameters:
    ///   - name: letters of A to Z, digits, and any of `- _ . / + @`, as all names of a pool.
    ///   - kind: what claims ask for.
    ///   - attributes: what claims can choose by, such as `["ram": "4", "rack": "a"]`.
    ///   - protection: what keeps a holder whose lease is over away from it.
    ///   - needsCleaning: false if the next claim can have it, however its holder has ended.
    public init(
        _ name: String,
        kind: String,
        attributes: [String: String] = [:],
        protectedBy protection: UnitProtection,
        needsCleaning: Bool = true
    ) {
        skipsCleaning = needsCleaning ? nil : true
        (self.name, self.kind, self.attributes, self.protection) = (name, kind, attributes, protection)
    }

    /// TCP ports of this machine, as units of the kind `port`; see ``ResourcePool/withPort(wait:isolation:_:)``.
    public static func ports(_ numbers: ClosedRange<Int>) -> [UnitDefinition] {
        numbers.map { UnitDefinition("port-\($0)", kind: "port", protectedBy: .port($0)) }
    }

    func validate() throws(PoolError) {
        try PoolName.validate(name, as: "a unit")
        try PoolName.validate(kind, as: "the kind of \(name)")
        var variables: Set = ["KIND", "ADDRESS"]
        for attribute in attributes.keys.sorted() {
            try PoolName.validate(attribute, as: "an attribute of \(name)")
            guard variables.insert(PoolName.variable(attribute)).inserted else {
                throw PoolError(
                    .invalidArgument,
                    "\(name): the environment of a command would have two values of \(PoolName.variable(attribute)); give the attribute "
                        + "\(attribute) another name"
                )
            }
        }
        guard !attributes.values.contains(where: { $0.utf8.contains(0) }) else {
            throw PoolError(.invalidArgument, "\(name): a value cannot contain a NUL byte")
        }
        guard needsCleaning || protection != .isolation else {
            throw PoolError(
                .invalidArgument,
                "\(name): isolation is the work of its cleaner, so it cannot have no-cleaning"
            )
        }
        try protection.validate(of: name)
    }
}

/// What keeps a holder whose lease is over away from a unit that another one has got.
///
/// A process that stood still, or was cut off, may go on with a unit that is not its own any more. There is no default, as only the
/// operator knows what the unit can do.
@nonexhaustive public enum UnitProtection: Hashable, Sendable, Codable {
    /// A gate stands before the unit, at this address: it lets its present holder through, and cuts the connections of former ones; see
    /// ``UnitGate``.
    case gate(GateAddress)
    /// The unit is the file at this path. Its holder has it open and locked; the lock stays while a process has it open to which the
    /// holder has passed it on.
    case file(String)
    /// The unit is this TCP port of the machine: its holder has it bound. When the port can be bound again, it is clean.
    case port(Int)
    /// Only child processes of the holder use it, and they are ended before the lease is, as `redlock claim` does it.
    case processGroup
    /// Its cleaner begins with what cuts off all users, such as switching it off and on.
    case isolation
    /// Nothing. After a holder that failed or crashed, the unit is not handed out for this time; it is taken to be clean then.
    case rest(Duration)

    /// Whether something has to be open while a claim uses the unit.
    var needsAccess: Bool {
        switch self {
        case .gate, .file, .port: true
        case .processGroup, .isolation, .rest: false
        }
    }

    /// What only one unit can be; nil if it is not known.
    var place: String? {
        switch self {
        case .gate(let address): "behind the gate at \(address)"
        case .file(let path): "the file \(path)"
        case .port(let number): "the port \(number)"
        case .processGroup, .isolation, .rest: nil
        }
    }

    /// Whether a rest makes it clean, so that no cleaner has to.
    var restTime: Duration? {
        switch self {
        case .rest(let time): time
        case .port: .zero
        case .gate, .file, .processGroup, .isolation: nil
        }
    }

    fileprivate func validate(of unit: String) throws(PoolError) {
        switch self {
        case .file(let path):
            guard path.hasPrefix("/") else {
                throw PoolError(.invalidArgument, "\(unit): the path of its file must begin with /, and is \"\(path)\"")
            }
        case .port(let number):
            guard (1...65_535).contains(number) else {
                throw PoolError(.invalidArgument, "\(unit): a port must be between 1 and 65535, not \(number)")
            }
        case .rest(let time):
            guard time >= .zero else {
                throw PoolError(.invalidArgument, "\(unit): rest must not be negative")
            }
        case .gate, .processGroup, .isolation: break
        }
    }
}
