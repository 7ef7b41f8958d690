// SPDX-License-Identifier: Apache-2.0

public import Testing

extension Tag {
    /// The test checks a deadline on a real clock, so it runs beside few others.
    @Tag public static var deadline: Self
    /// The test loads the machine, or counts what is done in a given time, so it runs alone.
    @Tag public static var load: Self
    /// The test is a long simulation, which only `make test-full` runs.
    @Tag public static var long: Self
}
