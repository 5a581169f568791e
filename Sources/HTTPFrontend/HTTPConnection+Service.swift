import Gateway
import Upstream

extension HTTPConnection {
    /// Serves the next request by the service that it names. Returns false while earlier ones are unanswered.
    func moveToService(_ number: Int?) -> Bool {
        guard isQuiet, unfinished?.long == nil else { return false }
        guard let index = context.service(chosen: number) else {
            endReading()
            begunWork.backlog.append(.respond(.closedService, ResponseFraming().closing))
            return true
        }
        dropLink()
        let former = pool
        (serviceNumber, pool, isServedWithoutPassword) = (UInt16(clamping: index), context.services[index].pool, false)
        if front != nil { context.moveClient(from: former, to: pool) }
        return true
    }
}
