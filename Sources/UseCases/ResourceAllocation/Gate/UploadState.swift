// SPDX-License-Identifier: Apache-2.0

/// What the bytes of a connection show about the upload of its holder.
struct UploadState {
    /// Up to this many bytes are a protocol's greeting or farewell, such as a TLS alert after the peer has closed.
    static let chatterLimit: Int = 4_096

    /// The first bytes of the holder, by which a retry is recognised.
    private(set) var opening: [UInt8] = []
    /// Whether the device has refused the current request, and so does not want its remainder.
    ///
    /// Only an HTTP status shows that: any other reply can be a banner, an echo or an acknowledgement.
    private(set) var isRejected: Bool = false
    private var unansweredCount: Int = 0

    var hasStarted: Bool { opening.count == Self.chatterLimit }
    /// Whether the holder has sent more than a farewell since the last reply that it was given.
    var isInProgress: Bool { unansweredCount > Self.chatterLimit && !isRejected }

    mutating func holderSent(_ bytes: ArraySlice<UInt8>) {
        opening += bytes.prefix(Self.chatterLimit - opening.count)
        unansweredCount += bytes.count
        if isRejected, ["PUT /", "POST /", "PATCH /"].contains(where: { bytes.starts(with: $0.utf8) }) {
            isRejected = false
        }
    }

    mutating func deviceReplied(_ bytes: ArraySlice<UInt8>) {
        guard !bytes.isEmpty else { return }
        unansweredCount = 0
        guard bytes.starts(with: "HTTP/1.".utf8) else { return }
        // The final status can arrive together with a 100 Continue.
        let classes: [UInt8] = bytes.prefix(256).split(separator: UInt8(ascii: "\n"))
            .filter { $0.starts(with: "HTTP/1.".utf8) }.compactMap { $0.dropFirst("HTTP/1.1 ".count).first }
        isRejected = classes.last.map("345".utf8.contains) == true
    }
}
