// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import FencedStorage
import Foundation
import RedisTransport
import Redlock

/// The JSON file of `--config`.
///
/// Its keys are those of ``Setting/all``. Other keys are rejected, so that a misspelt option is not silently ignored.
struct ConfigurationFile: Sendable {
    let settings: PartialSettings
    let warnings: [String]

    /// Reads and parses a configuration file.
    ///
    /// - Throws: `UsageError`, which names the file and any offending key, but never a value, which may be secret.
    static func load(path: String) async throws -> ConfigurationFile {
        guard !path.isEmpty else { throw UsageError("--config is empty; name a file") }
        // Such a value may contain a password, so it must not appear in the error.
        guard access(path, F_OK) == 0 || !path.contains("\"" as Character) && path.firstRange(of: "://") == nil else {
            throw UsageError("--config and REDLOCK_CONFIG take the path of a file, not JSON or a URL")
        }
        let data = try contents(path: path)
        hideDescriptorFromChild(path)
        var settings: PartialSettings = PartialSettings()
        for (key, value) in try object(in: data, path: path).sorted(by: { $0.key < $1.key }) {
            guard let setting = Setting.all.first(where: { $0.key == key }) else {
                let keys: String = Setting.all.map(\.key).sorted().joined(separator: ", ")
                throw UsageError("\(path): unknown key \"\(key)\"; valid keys are \(keys)")
            }
            do { try setting.assign(value, &settings) } catch { throw UsageError("\(path): \"\(key)\": \(error)") }
        }
        return ConfigurationFile(settings: settings, warnings: warnings(path: path, settings: settings))
    }

    private static func contents(path: String) throws -> Data {
        let contents: [UInt8]
        do throws(SettingsFile.Failure) {
            contents = try TextDecoder.utf8(SettingsFile.contents(path: path))
        } catch {
            throw UsageError("\(path): the configuration file cannot be read: \(error)")
        }
        guard contents.contains(where: { ![0x20, 0x09, 0x0A, 0x0D].contains($0) }) else {
            throw UsageError("\(path): the configuration file is empty; it must hold one JSON object")
        }
        return Data(contents)
    }

    /// Sets close-on-exec on a file that was passed as a descriptor, as in `--config /dev/fd/3` or `--config <(…)`.
    ///
    /// The file may contain passwords, so the child must not inherit it as it does all other descriptors.
    private static func hideDescriptorFromChild(_ path: String) {
        for folder in ["/dev/fd/", "/proc/self/fd/"] where path.hasPrefix(folder) {
            guard let descriptor = Int32(path.dropFirst(folder.count)), descriptor > STDERR_FILENO else { continue }
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        }
    }

    private static func object(in data: Data, path: String) throws -> [String: SettingValue] {
        do {
            return try JSONDecoder().decode([String: SettingValue].self, from: data)
        } catch DecodingError.dataCorrupted {
            throw UsageError("\(path): the configuration file is not valid JSON")
        } catch {
            throw UsageError("\(path): the configuration file must hold one JSON object")
        }
    }

    private static func warnings(path: String, settings: PartialSettings) -> [String] {
        let holdsSecret =
            settings.password != nil || settings.keyPassphrase != nil
            || (settings.redis ?? []).contains { RedisURLText($0).hasPassword }
            || [settings.store, settings.ledger, settings.sessions, settings.stock, settings.poolStore, settings.sagas]
                .contains { $0.map(StoreAddress.hasPassword) == true }
        var information = stat()
        guard holdsSecret, stat(path, &information) == 0, information.st_mode & 0o044 != 0 else { return [] }
        return ["\(path) holds a password and others may read it; run `chmod 600 \(path)`"]
    }
}
