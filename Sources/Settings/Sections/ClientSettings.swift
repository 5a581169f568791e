extension Settings {
    /// Settings for the clients of both front ends.
    package struct Client: Sendable, Equatable {
        package var largeReplyBytes: Int
        package var outputLimitBytes: Int
        package var outputGraceMilliseconds: Int
        /// How long a Redis client may take to authenticate.
        package var loginTimeoutMilliseconds: Int
        /// Most commands a second of one address, and of one user or token; 0 for any number.
        package var ratePerAddress: Int
        package var ratePerUser: Int
        package var limitsRates: Bool { ratePerAddress > 0 || ratePerUser > 0 }
        /// How long a client may be ahead of these rates.
        package var rateBurstMilliseconds: Int
        /// The guards that are missing on purpose.
        package var acceptedGaps: [String]
    }
}
