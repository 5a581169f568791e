import TestSupport
import Testing

@testable import EventLoop

@Suite("The limits of a container", .exclusive) struct ControlGroupTests {
    private static let allCores = ["/proc/self/status": "Name:\tx\nCpus_allowed:\tffffffff,ffffffff\nCpus_allowed_list:\t0-63\n"]

    @Test(
        "the cores are the lesser of quota and affinity",
        arguments: [
            ([:], 64), (["/sys/fs/cgroup/cpu.max": "max 100000\n"], 64), (["/sys/fs/cgroup/cpu.max": "10000 100000\n"], 1),
            (["/sys/fs/cgroup/cpu.max": "250000 100000\n"], 3), (["/sys/fs/cgroup/cpu.max": "1 0\n"], 64),
            (["/proc/self/status": "Cpus_allowed:\t00000000,00000013\n", "/sys/fs/cgroup/cpu.max": "800000 100000\n"], 3),
            (["/sys/fs/cgroup/cpu/cpu.cfs_quota_us": "-1\n", "/sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n"], 64),
            (["/sys/fs/cgroup/cpu/cpu.cfs_quota_us": "200000\n", "/sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n"], 2),
            (["/proc/self/cgroup": "0::/system.slice/a.service\n", "/sys/fs/cgroup/system.slice/cpu.max": "400000 100000\n"], 4),
        ] as [([String: String], Int)])
    func cores(files: [String: String], count: Int) {
        #expect(ControlGroup { files[$0] ?? Self.allCores[$0] ?? "" }.coresMax == count)
    }

    @Test("the memory is the least of all groups") func memory() {
        let files = ["/proc/self/cgroup": "0::/a/b\n", "/sys/fs/cgroup/a/b/memory.max": "max\n", "/sys/fs/cgroup/a/memory.max": "4096\n"]
        #expect(ControlGroup { files[$0] ?? "" }.memoryBytesMax == 4096)
    }
}
