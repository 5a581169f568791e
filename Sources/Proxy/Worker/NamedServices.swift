import Gateway
import Settings

extension LoopPlan.NamedServices {
    /// Stands for a service that nobody may choose: it would be open to everyone, or is gone.
    private static let closed = -1

    /// - Parameters:
    ///   - former: names of services since the start. Requests for one that is gone are nobody else's.
    ///   - planned: returns what the loops must know of a service.
    init(_ settings: Settings, former: Set<String>, _ planned: (Settings.Service) -> LoopPlan.Service) {
        var (http, resp): ([(String, Int)], [(String, Int)]) = ([], [])
        for (index, service) in settings.services.enumerated() {
            for name in service.names where index > 0 {
                http.append((name, settings.http.mayChoose(service) ? all.count : Self.closed))
                resp.append((name, settings.listen.mayChoose(service) ? all.count : Self.closed))
            }
            // A port without a name leads to the first service anyway.
            if index > 0 { all.append((service.name, planned(service))) }
        }
        let gone = former.subtracting(settings.services.flatMap(\.names)).map { ($0, Self.closed) }
        (ofHTTP, ofRESP) = (ServiceNames(http + gone), ServiceNames(resp + gone))
    }
}
