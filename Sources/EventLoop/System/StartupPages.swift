import CLibevent
import Glibc

/// Pages of program files that were read during startup. Parsing settings and dynamic linking touch megabytes of code that a
/// running proxy never needs again.
public enum StartupPages {
    /// Returns these pages to the system. Only unchanged copies of files are dropped, so a page that is needed after all is read
    /// from the file again (madvise(2), `MADV_DONTNEED`).
    public static func release() {
        var mapping: (start: UInt, end: UInt)?
        // The list has thousands of lines, so only those that matter are looked at closely.
        for line in lines(of: (try? BoundedFile.read("/proc/self/smaps")) ?? []) {
            switch line[line.startIndex] {
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "a")...UInt8(ascii: "f"):
                let words = words(of: line)
                mapping = words.count >= 6 && !words[1].contains("w") && words[5].hasPrefix("/") ? range(words[0]) : nil
            case UInt8(ascii: "P") where line.starts(with: "Private_Dirty:".utf8), UInt8(ascii: "A") where line.starts(with: "Anonymous:".utf8):
                // The linker has written to a page of this mapping and write-protected it afterwards. Its content is in no file.
                if mapping != nil, words(of: line).dropFirst().first != "0" { mapping = nil }
            case UInt8(ascii: "V"):
                guard line.starts(with: "VmFlags:".utf8), let (start, end) = mapping else { continue }
                madvise(UnsafeMutableRawPointer(bitPattern: start), Int(bitPattern: end &- start), MADV_DONTNEED)
            default: break
            }
        }
    }

    /// Returns the lines that are not empty. With a sanitizer, `split` takes so long that the loop counts as suspended.
    private static func lines(of bytes: [UInt8]) -> [ArraySlice<UInt8>] {
        bytes.withUnsafeBytes { buffer in
            guard let base = buffer.baseAddress else { return [] }
            var lines: [ArraySlice<UInt8>] = []
            var start = 0
            while let found = memchr(base + start, Int32(UInt8(ascii: "\n")), buffer.count - start) {
                let end = UnsafeRawPointer(found) - base
                if end > start { lines.append(bytes[start..<end]) }
                start = end + 1
            }
            return lines
        }
    }

    private static func words(of line: ArraySlice<UInt8>) -> [Substring] { String(decoding: line, as: UTF8.self).split(separator: " ") }

    /// Parses `start-end` in hexadecimal digits.
    private static func range(_ text: Substring) -> (start: UInt, end: UInt)? {
        let ends = text.split(separator: "-")
        guard ends.count == 2, let start = UInt(ends[0], radix: 16), let end = UInt(ends[1], radix: 16), start < end else { return nil }
        return (start, end)
    }
}
