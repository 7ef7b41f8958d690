// SPDX-License-Identifier: Apache-2.0

#if os(Linux)
    import Foundation
    import RedlockSupport
    import Testing

    struct WakeUpPipeTests {
        @Test
        func aLackOfDescriptorsIsAnError() async {
            await #expect(processExitsWith: .exitCode(71)) {
                var limit = rlimit()
                setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
                do { _ = try WakeUpPipe() } catch { _exit("\(error)".hasSuffix("Too many open files") ? 71 : 1) }
            }
        }
    }
#endif
