// SPDX-License-Identifier: Apache-2.0

public import RedlockSupport

/// A value that is bound to a statement or read from a row.
public enum SQLValue: Hashable, Sendable {
    /// NULL.
    case null
    /// A 64-bit integer, or a Boolean as 0 or 1.
    case integer(Int64)
    /// A floating-point number.
    case real(Double)
    /// Text, or the text form of a database type that has no case of its own.
    case text(String)
    /// Binary data.
    case blob([UInt8])
}

/// A type that can be bound as an SQL parameter and read from a row.
public protocol SQLConvertible: Sendable {
    /// The value as the database stores it.
    var sqlValue: SQLValue { get }

    /// Converts a stored value, or returns `nil` if it does not represent this type.
    init?(_ value: SQLValue)
}

extension SQLValue: SQLConvertible {
    /// The value itself.
    public var sqlValue: SQLValue { self }

    /// Creates a copy of the value, which never fails.
    public init?(_ value: SQLValue) { self = value }
}

extension Int64: SQLConvertible {
    /// The value as an SQL integer.
    public var sqlValue: SQLValue { .integer(self) }

    /// Reads an SQL integer.
    public init?(_ value: SQLValue) {
        guard case .integer(let number) = value else { return nil }
        self = number
    }
}

extension Int: SQLConvertible {
    /// The value as an SQL integer.
    public var sqlValue: SQLValue { .integer(Int64(self)) }

    /// Reads an SQL integer.
    public init?(_ value: SQLValue) {
        guard case .integer(let number) = value else { return nil }
        self.init(exactly: number)
    }
}

extension Bool: SQLConvertible {
    /// The SQL integer 1 for `true`, or 0 for `false`.
    public var sqlValue: SQLValue { .integer(self ? 1 : 0) }

    /// Reads 0 or 1.
    public init?(_ value: SQLValue) {
        switch value {
        case .integer(0): self = false
        case .integer(1): self = true
        default: return nil
        }
    }
}

extension Double: SQLConvertible {
    /// The value as an SQL floating-point number.
    public var sqlValue: SQLValue { .real(self) }

    /// Reads an SQL floating-point number or integer.
    public init?(_ value: SQLValue) {
        switch value {
        case .real(let number): self = number
        case .integer(let number): self = Double(number)
        default: return nil
        }
    }
}

extension String: SQLConvertible {
    /// The value as SQL text.
    public var sqlValue: SQLValue { .text(self) }

    /// Reads SQL text.
    public init?(_ value: SQLValue) {
        guard case .text(let text) = value else { return nil }
        self = text
    }
}

extension [UInt8]: SQLConvertible {
    /// The bytes as an SQL blob.
    public var sqlValue: SQLValue { .blob(self) }

    /// Reads an SQL blob.
    public init?(_ value: SQLValue) {
        guard case .blob(let bytes) = value else { return nil }
        self = bytes
    }
}

extension FencingToken: SQLConvertible {
    /// The token as an SQL integer.
    public var sqlValue: SQLValue { .integer(rawValue) }

    /// Reads an SQL integer.
    public init?(_ value: SQLValue) {
        guard case .integer(let number) = value else { return nil }
        self.init(rawValue: number)
    }
}

extension Optional: SQLConvertible where Wrapped: SQLConvertible {
    /// The value, or NULL.
    public var sqlValue: SQLValue { self?.sqlValue ?? .null }

    /// Reads the value, or nil for NULL.
    public init?(_ value: SQLValue) {
        if value == .null {
            self = .none
        } else if let wrapped = Wrapped(value) {
            self = wrapped
        } else {
            return nil
        }
    }
}
