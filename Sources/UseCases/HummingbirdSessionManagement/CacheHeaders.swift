// SPDX-License-Identifier: Apache-2.0

#if Hummingbird
    public import HTTPTypes
    public import Hummingbird

    /// A wrapper that adds the cache headers of a session route to the response of a handler's error.
    public struct UncacheableError: HTTPResponseError {
        /// The error that the handler threw.
        public let underlying: any HTTPResponseError

        /// The status of that error.
        public var status: HTTPResponse.Status { underlying.status }

        /// Returns the response of that error, with `Vary` and `Cache-Control`.
        public func response(from request: Request, context: some RequestContext) throws -> Response {
            var response: Response = try underlying.response(from: request, context: context)
            response.headers.keepOutOfCaches()
            return response
        }
    }

    extension HTTPFields {
        /// Keeps caches from serving one visitor's response, or cookie, to another.
        mutating func keepOutOfCaches() {
            if !elements(of: .vary).contains("cookie") { append(HTTPField(name: .vary, value: "Cookie")) }
            if self[.cacheControl] == nil { self[.cacheControl] = "no-store" }
            guard contains(.setCookie) else { return }

            // At a CDN or a proxy, these override Cache-Control.
            removeAll { field in
                field.name.canonicalName.hasSuffix("-cache-control")
                    || ["surrogate-control", "x-accel-expires"].contains(field.name.canonicalName)
            }
            let forBrowsers: Set<Substring> = [
                "no-store", "no-cache", "max-age", "must-revalidate", "no-transform", "immutable",
            ]
            let kept: [String] = elements(of: .cacheControl).filter { directive in
                forBrowsers.contains(directive.prefix { $0 != "=" }) && !directive.utf8.contains(UInt8(ascii: "\""))
            }
            self[.cacheControl] = ((kept.contains("no-store") ? [] : ["private"]) + kept).joined(separator: ", ")
        }

        private func elements(of name: HTTPField.Name) -> [String] {
            self[values: name].flatMap { $0.lowercased().split { $0 == "," || $0.isWhitespace } }.map(String.init)
        }
    }
#endif
