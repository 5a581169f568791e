import Bytes
import Testing

@Suite("ByteBuffer") struct ByteBufferTests {
    private func text(_ buffer: borrowing ByteBuffer) -> String { buffer.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }

    @Test("a buffer that was never written to takes one word and holds no memory")
    func empty() {
        let buffer = ByteBuffer()
        #expect(MemoryLayout<ByteBuffer>.size == MemoryLayout<UnsafeRawPointer>.size)
        let (isEmpty, capacity, waiting) = (buffer.isEmpty, buffer.capacity, buffer.withSpan { $0.count })
        #expect(isEmpty)
        #expect(capacity == 0)
        #expect(waiting == 0)
    }

    @Test("bytes are read in the order in which they were appended, whatever the steps", arguments: [1, 3, 7, 64])
    func order(step: Int) {
        var buffer = ByteBuffer()
        var written: [UInt8] = []
        var read: [UInt8] = []
        var generator = UInt64(step)
        for round in 0..<2000 {
            generator = generator &* 6_364_136_223_846_793_005 &+ 1
            let bytes = (0..<Int(generator >> 58)).map { UInt8(truncatingIfNeeded: round &+ $0) }
            written += bytes
            buffer.append(bytes)
            let count = min(buffer.count, step * (round % 5))
            read += buffer.withUnsafeBytes { Array($0.prefix(count)) }
            buffer.consume(count)
            let left = buffer.count
            #expect(left == written.count - read.count)
        }
        read += buffer.withUnsafeBytes { Array($0) }
        #expect(read == written)
    }

    @Test("an empty buffer releases its memory if it is large, and keeps it if it is small")
    func memory() {
        var buffer = ByteBuffer()
        buffer.append([UInt8](repeating: 1, count: 100))
        buffer.consume(100)
        var capacity = buffer.capacity
        #expect(capacity >= 100)
        buffer.append([UInt8](repeating: 1, count: 100_000))
        buffer.consume(100_000)
        capacity = buffer.capacity
        #expect(capacity == 0)
    }

    @Test("bytes are written in place only if there is room")
    func room() {
        var buffer = ByteBuffer()
        let word = Array("word".utf8)
        var isTaken = word.withUnsafeBytes { buffer.appendIfRoom($0) }
        #expect(!isTaken)
        buffer.append(word)
        isTaken = word.withUnsafeBytes { buffer.appendIfRoom($0) }
        #expect(isTaken)
        let long = [UInt8](repeating: 0, count: buffer.capacity)
        isTaken = long.withUnsafeBytes { buffer.appendIfRoom($0) }
        #expect(!isTaken)
        let held = text(buffer)
        #expect(held == "wordword")
    }

    @Test("the rest of a buffer that was taken out comes before what was appended meanwhile")
    func putBack() {
        var buffer = ByteBuffer()
        buffer.append(Array("read first".utf8))
        var taken = buffer.takeAll()
        taken.consume(5)
        buffer.append(Array(" second".utf8))
        buffer.putBack(taken)
        let held = text(buffer)
        #expect(held == "first second")
    }

    #if DEBUG
        @Test("a debug build traps if a buffer changes while its bytes are lent")
        func changeWhileLent() async {
            await #expect(processExitsWith: .failure) {
                final class Connection {
                    var input = ByteBuffer()
                    func close() { input.removeAll() }
                }
                let connection = Connection()
                connection.input.append([1])
                connection.input.withUnsafeBytes { _ in connection.close() }
            }
        }
    #endif

    @Test("an empty buffer returns its memory to a reserve, from which the next one takes it, unless the address sanitizer must see it freed")
    func reserve() {
        var reserve = ByteBufferReserve()
        var first = ByteBuffer()
        first.append(Array("abc".utf8))
        first.consume(3)
        first.returnMemory(to: &reserve)
        var (capacity, spares) = (first.capacity, reserve.count)
        #expect(capacity == 0)
        #expect(spares == (AddressSanitizer.isActive ? 0 : 1))
        var second = ByteBuffer()
        Array("xyz".utf8).withUnsafeBytes { second.append($0, &reserve) }
        let held = text(second)
        (capacity, spares) = (second.capacity, reserve.count)
        #expect(capacity >= 3)
        #expect(spares == 0)
        #expect(held == "xyz")
    }

    @Test("a buffer that outgrows a small block changes it for a large spare one, however many small ones there are")
    func largeSpare() {
        var reserve = ByteBufferReserve()
        for size in [8000] + Array(repeating: 1, count: 100) {
            var buffer = ByteBuffer()
            _ = buffer.place(for: size)
            buffer.returnMemory(to: &reserve)
        }
        var buffer = ByteBuffer()
        for piece in ["abc", String(repeating: "x", count: 600)] { Array(piece.utf8).withUnsafeBytes { buffer.append($0, &reserve) } }
        let (held, capacity, spares) = (text(buffer), buffer.capacity, reserve.count)
        #expect(held == "abc" + String(repeating: "x", count: 600))
        // The address sanitizer must see each block freed, so the reserve keeps none.
        #expect(spares == (AddressSanitizer.isActive ? 0 : 100))
        #expect(capacity == (AddressSanitizer.isActive ? 1024 : 8192))
    }
}
