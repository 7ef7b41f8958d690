// SPDX-License-Identifier: Apache-2.0

#if AsyncHTTPClient

    import PlatformLibc

    /// The header `Retry-After` of RFC 9110, section 10.2.3.
    enum RetryAfter {
        /// Reads a number of seconds or a date; the `Date` of the response makes the latter independent of clock skew.
        static func milliseconds(in header: String, date: String?) -> Int64? {
            let seconds: Int? = Int(header) ?? unixTime(header).map { $0 - (date.flatMap(unixTime) ?? time(nil)) }
            return seconds.map { Int64(min(max($0, 0), 86_400)) * 1_000 }
        }

        /// Reads `Sun, 06 Nov 1994 08:49:37 GMT`.
        private static func unixTime(_ text: String) -> Int? {
            let months: [Substring] = [
                "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
            ]
            let words: [Substring] = text.split { $0 == " " || $0 == ":" }
            let numbers: [Int32] = words.compactMap { UInt16($0).map { Int32($0) } }
            guard words.count == 8, numbers.count == 5, let month = months.firstIndex(of: words[2]) else { return nil }
            var fields: tm = tm()
            (fields.tm_mday, fields.tm_mon, fields.tm_year) = (numbers[0], Int32(month), numbers[1] - 1900)
            (fields.tm_hour, fields.tm_min, fields.tm_sec) = (numbers[2], numbers[3], numbers[4])
            return timegm(&fields)
        }
    }
#endif
