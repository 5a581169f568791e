import Access
import Forwarding
import RESP
import Settings

extension SessionRules {
    /// Creates the rules from the settings.
    ///
    /// - Parameter credentials: those that clients need; nil for the ones in `settings`.
    package convenience init(
        _ settings: Settings, credentials: Credentials?, _ kinds: CommandKinds, _ tally: CommandTally, _ knownLinkIDs: KnownLinkIDs,
        _ newcomers: NewcomerWindow, _ transactions: TransactionTrust, _ scripts: ShortScripts, run: RequestRun
    ) {
        let limits = RESPLimits(
            bulkBytesMax: settings.listen.maxBulkBytes, argumentCountMax: settings.listen.maxArguments,
            inlineBytesMax: settings.listen.maxInlineBytes,
            unauthenticatedBulkBytesMax: settings.listen.maxRequestBeforeAuthBytes)
        self.init(
            kinds: kinds, tally: tally, knownLinkIDs: knownLinkIDs, newcomers: newcomers,
            limits: limits,
            authentication: (credentials ?? settings.listen.credentials).map(ClientAuthentication.init),
            inFlightMax: settings.listen.maxPipeline,
            keepsClients: settings.failover.keepsConnections,
            clientMemoryBytes: settings.failover.clientMemoryBytes, rerunAgeMax: settings.failover.holdMilliseconds,
            transactions: transactions, scripts: scripts, run: run)
    }
}
