import Glibc
import TestSupport
import Testing

@testable import EventLoop

@Suite("The system's TLS authorities", .exclusive) struct SystemAuthoritiesTests {
    @Test("contexts share one store until its file changes, and tls_ca has a store of its own") func sharing() throws {
        let pair = try SecurePair()
        let (certificate, bundle) = ("\(pair.folder.path)/crt", "\(pair.folder.path)/bundle")
        let former = getenv("SSL_CERT_FILE").map { String(cString: $0) }
        setenv("SSL_CERT_FILE", bundle, 1)
        defer { _ = former.map { setenv("SSL_CERT_FILE", $0, 1) } ?? unsetenv("SSL_CERT_FILE") }
        let (first, second) = (try TLSClientContext(authorityFile: nil), try TLSClientContext(authorityFile: nil))
        #expect(first.authorities == second.authorities)
        #expect(pair.clientContext.authorities != first.authorities)
        #expect(link(certificate, bundle) == 0)
        let renewed = try TLSClientContext(authorityFile: nil)
        #expect(renewed.authorities != first.authorities)
        withExtendedLifetime((first, second)) {}
    }
}
