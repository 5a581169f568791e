/// What keeps a client's requests from going straight to the shared link.
extension ClientSession {
    /// All of it in one word: most clients have none of it, and few have more than one part.
    enum Detour {
        case none
        case partial(PartialRequest)
        case pinned(PinnedBox)
        indirect case several(PartialRequest?, PinnedBox?, Aftermath?)

        init(_ partial: PartialRequest?, _ pinBox: PinnedBox?, _ aftermath: Aftermath?) {
            self =
                switch (partial, pinBox, aftermath) {
                case (nil, nil, nil): .none
                case (let partial?, nil, nil): .partial(partial)
                case (nil, let pinBox?, nil): .pinned(pinBox)
                default: .several(partial, pinBox, aftermath)
                }
        }

        var isNone: Bool { if case .none = self { true } else { false } }
    }

    /// The scan of an incomplete request.
    var partial: PartialRequest? {
        get {
            switch detour {
            case .partial(let partial): partial
            case .several(let partial, _, _): partial
            case .none, .pinned: nil
            }
        }
        set { if newValue !== partial { detour = Detour(newValue, pinBox, aftermath) } }
    }

    var pinBox: PinnedBox? {
        @inline(__always) get {
            switch detour {
            case .pinned(let box): box
            case .several(_, let box, _): box
            case .none, .partial: nil
            }
        }
        set { if newValue !== pinBox { detour = Detour(partial, newValue, aftermath) } }
    }

    var aftermath: Aftermath? {
        get { if case .several(_, _, let aftermath) = detour { aftermath } else { nil } }
        set { if newValue !== aftermath { detour = Detour(partial, pinBox, newValue) } }
    }
}
