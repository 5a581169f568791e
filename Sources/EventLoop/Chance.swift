/// Random numbers: the system's, or those that follow from the seed of a simulation.
public enum Chance {
    public static func number() -> UInt64 { Simulation.current?.random() ?? UInt64.random(in: .min ... .max) }
}
