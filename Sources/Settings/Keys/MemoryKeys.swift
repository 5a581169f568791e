extension SettingKey {
    package static let memoryMax = SettingKey(
        "memory.max", .size(0...(1 << 44), isZeroSpecial: true), default: "0", isReloadable: true,
        "Maximum memory for the requests and replies of all clients together; above it, large ones wait or are refused, and the largest clients are disconnected. 0 for 70 % of what the process (16 MB) and its caches leave of the container's memory limit, if there is one"
    )
    package static let memoryUnfinished = SettingKey(
        "memory.unfinished", .size(1 << 20...SettingBounds.sizeMax), default: "160mb", isReloadable: true,
        "Maximum memory for incomplete HTTP bodies and WebSocket messages of all clients together; above it, large ones wait")
    package static let memoryWait = SettingKey(
        "memory.wait", .duration(0...600_000), default: "5s", isReloadable: true, "How long a large request waits for memory before it is refused")

    package static let mirrorBuffer = SettingKey(
        "mirror_buffer", .size(1 << 10...SettingBounds.sizeMax), default: "16mb", isReloadable: true,
        "Maximum memory for the commands that a mirror has not taken, per worker thread and mirror; what does not fit is dropped")

    static let memoryKeys: [SettingKey] = [memoryMax, memoryUnfinished, memoryWait, mirrorBuffer]
}
