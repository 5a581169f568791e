import EventLoop
import Observability
import Watch

extension MetricsPage {
    static func appendFailovers(_ control: ControlPlane, to page: inout PrometheusText) {
        let pools = control.pools.current.compactMap { pool in pool.finder?.recorder.map { (pool.name, $0) } }
        func each(_ name: String, _ kind: PrometheusText.Kind, _ help: String, _ value: (FailoverRecorder) -> Int?) {
            page.add(name, kind, help, pools.compactMap { pool, recorder in value(recorder).map { ([("name", pool)], $0) } })
        }
        each("mastergate_master_changes_total", .counter, "Switches to another master.") { $0.durations.count }
        each("mastergate_last_failover_timestamp_seconds", .gauge, "When the last switch to another master began.") {
            $0.lastBeganAtMilliseconds.map { $0 / 1000 }
        }
        appendLeads(pools.filter(\.1.leads), to: &page)
        var durations = DurationCounts()
        for (_, recorder) in pools { durations.add(recorder.durations) }
        page.histogram(
            "mastergate_failover_duration_seconds", "Time from the first sign of trouble to the adoption of the new master, for all masters.",
            durations)
        page.add("mastergate_ready", .gauge, "Whether /readyz reports that the process is ready.", Readiness.problem(control) == nil ? 1 : 0)
    }

    private static func appendLeads(_ pools: [(String, FailoverRecorder)], to page: inout PrometheusText) {
        let (led, unled) = ("mastergate_failovers_led_total", "mastergate_failovers_not_led_total")
        page.metric(led, .counter, "Switches to another master that this instance has led (failover.leader).")
        for (pool, recorder) in pools { page.sample(led, labels: [("name", pool)], recorder.ledCount) }
        page.metric(unled, .counter, "Switches that this instance has left to others in spite of failover.leader, by reason.")
        for (pool, recorder) in pools {
            for (reason, count) in recorder.unledCounts.sorted(by: <) { page.sample(unled, labels: [("name", pool), ("reason", reason)], count) }
        }
    }

    static func appendProcess(_ control: ControlPlane, to page: inout PrometheusText) {
        let versions = [("version", control.version), ("libevent", String(cString: LibraryVersions.libevent))]
        page.add("mastergate_build_info", .gauge, "Always 1.", [(versions, 1)])
        let isReloadGood = control.configuration.isLastReadingGood != false
        page.add("mastergate_config_reload_success", .gauge, "Whether the configuration was applied when it was last read.", isReloadGood ? 1 : 0)
        page.metric("mastergate_log_lines_dropped_total", .counter, "Log lines dropped because the log was written too slowly.")
        page.sample("mastergate_log_lines_dropped_total", control.configuration.logWriter.droppedCount)
        let figures = ProcessFigures.now()
        page.metric("process_cpu_seconds_total", .counter, "Processor time, user and system.")
        page.sample("process_cpu_seconds_total", seconds: figures.cpuMicroseconds)
        page.add("process_resident_memory_bytes", .gauge, "Resident memory.", figures.residentBytes)
        page.add("process_open_fds", .gauge, "Open file descriptors.", figures.openFiles)
        page.add("process_max_fds", .gauge, "Maximum number of open file descriptors.", figures.openFilesMax)
        page.metric("process_start_time_seconds", .gauge, "When the process started, in seconds since 1970.")
        page.sample("process_start_time_seconds", seconds: control.startedAtMilliseconds * 1000)
    }
}
