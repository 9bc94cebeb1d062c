//! Settings of TLS towards clients and between servers.

use super::Style::{Bool, BoolTrue, Class, Int, List, OneOf, Path, Text};
use super::{JVM_ONLY, KeySpec, MEMBER, STANDALONE, Status, bare, prop};

pub(super) static KEYS: &[KeySpec] = &[
    prop!(
        "oxkeeper.tls.dir",
        ("", "path"),
        Path,
        STANDALONE,
        "Folder with tls.crt, tls.key and ca.crt; turns on TLS for all ports. Not a Java setting"
    ),
    prop!(
        "oxkeeper.tls.mode",
        ("require", "-"),
        OneOf(&["require", "prefer", "allow"]),
        STANDALONE,
        "With allow and prefer, the ports also accept plain text; with allow, servers connect \
         without TLS. Not a Java setting"
    ),
    prop!(
        "fips-mode",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "false lets a server's certificate name its address or its host, whichever the server \
         list has; an explicit true disables DIGEST-MD5"
    ),
    prop!(
        "client.portUnification",
        ("false", "-"),
        Bool,
        STANDALONE,
        "clientPort also accepts TLS; requires the Netty factory, secureClientPort or oxkeeper.tls.dir"
    ),
    prop!(
        "client.certReload",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Reload the client-facing key and trust stores when they change"
    ),
    prop!(
        "ssl.protocol",
        ("TLSv1.3 and TLSv1.2", "-"),
        Text,
        STANDALONE,
        "TLS version towards clients"
    ),
    prop!("ssl.enabledProtocols", ("ssl.protocol", "-"), List, STANDALONE, "TLS versions accepted"),
    prop!("ssl.ciphersuites", ("built-in list", "-"), List, STANDALONE, "Cipher suites accepted"),
    prop!(
        "ssl.keyStore.location",
        ("", "path"),
        Path,
        STANDALONE,
        "This server's key and certificate"
    ),
    prop!("ssl.keyStore.password", ("", "-"), Text, STANDALONE, "Password of the key store"),
    prop!(
        "ssl.keyStore.passwordPath",
        ("", "path"),
        Path,
        STANDALONE,
        "File with the key store's password; overrides the password setting"
    ),
    prop!(
        "ssl.keyStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        STANDALONE,
        "Format of the key store"
    ),
    prop!("ssl.trustStore.location", ("", "path"), Path, STANDALONE, "Certificates to trust"),
    prop!("ssl.trustStore.password", ("", "-"), Text, STANDALONE, "Password of the trust store"),
    prop!(
        "ssl.trustStore.passwordPath",
        ("", "path"),
        Path,
        STANDALONE,
        "File with the trust store's password; overrides the password setting"
    ),
    prop!(
        "ssl.trustStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        STANDALONE,
        "Format of the trust store"
    ),
    prop!(
        "ssl.client.keyStore.location",
        ("ssl.keyStore", "path"),
        Path,
        STANDALONE,
        "Key and certificate for connecting to a client port (3.10)"
    ),
    prop!(
        "ssl.client.keyStore.password",
        ("", "-"),
        Text,
        STANDALONE,
        "Password of that key store"
    ),
    prop!(
        "ssl.client.keyStore.passwordPath",
        ("", "path"),
        Path,
        STANDALONE,
        "File with that password; overrides the password setting"
    ),
    prop!(
        "ssl.client.keyStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        STANDALONE,
        "Format of that key store"
    ),
    prop!(
        "ssl.server.trustStore.location",
        ("ssl.trustStore", "path"),
        Path,
        STANDALONE,
        "Certificates to trust when a client connects (3.10)"
    ),
    prop!(
        "ssl.server.trustStore.password",
        ("", "-"),
        Text,
        STANDALONE,
        "Password of that trust store"
    ),
    prop!(
        "ssl.server.trustStore.passwordPath",
        ("", "path"),
        Path,
        STANDALONE,
        "File with that password; overrides the password setting"
    ),
    prop!(
        "ssl.server.trustStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        STANDALONE,
        "Format of that trust store"
    ),
    prop!(
        "ssl.context.supplier.class",
        ("", "class"),
        Class,
        STANDALONE,
        "Java class that builds the TLS context; not supported, configure stores instead"
    ),
    prop!(
        "ssl.hostnameVerification",
        ("true", "-"),
        BoolTrue,
        Status::ClientOnly,
        "A client verifies the server's host name"
    ),
    prop!(
        "ssl.clientHostnameVerification",
        ("false", "-"),
        Bool,
        STANDALONE,
        "A client's certificate must match its address"
    ),
    prop!(
        "ssl.allowReverseDnsLookup",
        ("false", "-"),
        Bool,
        JVM_ONLY,
        "Fall back to reverse DNS in hostname verification; Oxkeeper never does"
    ),
    prop!(
        "ssl.crl",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Revocation lists in the trust store (PEM) are checked"
    ),
    prop!(
        "ssl.ocsp",
        ("false", "-"),
        Bool,
        STANDALONE,
        "OCSP revocation checking; not supported, use ssl.crl"
    ),
    prop!(
        "ssl.clientAuth",
        ("need", "-"),
        OneOf(&["none", "want", "need"]),
        STANDALONE,
        "Whether clients must present a certificate"
    ),
    prop!(
        "ssl.handshakeDetectionTimeoutMillis",
        ("5000", "ms"),
        Int,
        Status::JvmOnly,
        "Timeout for detecting TLS or plaintext on a unified port"
    ),
    prop!(
        "ssl.authProvider",
        ("x509", "-"),
        Text,
        STANDALONE,
        "Authentication scheme of TLS clients"
    ),
    prop!(
        "ssl.sslProvider",
        ("JDK", "-"),
        OneOf(&["JDK", "OPENSSL", "OPENSSL_REFCNT"]),
        Status::JvmOnly,
        "TLS engine of the Netty factory"
    ),
    prop!(
        "ssl.quorum.protocol",
        ("TLSv1.3 and TLSv1.2", "-"),
        Text,
        MEMBER,
        "TLS version between servers"
    ),
    prop!(
        "ssl.quorum.enabledProtocols",
        ("ssl.quorum.protocol", "-"),
        List,
        STANDALONE,
        "TLS versions accepted between servers and by the admin server"
    ),
    prop!(
        "ssl.quorum.ciphersuites",
        ("built-in list", "-"),
        List,
        STANDALONE,
        "Cipher suites between servers and of the admin server"
    ),
    prop!(
        "ssl.quorum.keyStore.location",
        ("", "path"),
        Path,
        STANDALONE,
        "Key store for quorum connections and the admin server"
    ),
    prop!(
        "ssl.quorum.keyStore.password",
        ("", "-"),
        Text,
        STANDALONE,
        "Password of the quorum key store"
    ),
    prop!(
        "ssl.quorum.keyStore.passwordPath",
        ("", "path"),
        Path,
        STANDALONE,
        "File with the key store's password; overrides the password setting"
    ),
    prop!(
        "ssl.quorum.keyStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        STANDALONE,
        "Format of the quorum key store"
    ),
    prop!(
        "ssl.quorum.trustStore.location",
        ("", "path"),
        Path,
        STANDALONE,
        "Trust store for quorum connections"
    ),
    prop!(
        "ssl.quorum.trustStore.password",
        ("", "-"),
        Text,
        STANDALONE,
        "Password of the quorum trust store"
    ),
    prop!(
        "ssl.quorum.trustStore.passwordPath",
        ("", "path"),
        Path,
        STANDALONE,
        "File with the trust store's password; overrides the password setting"
    ),
    prop!(
        "ssl.quorum.trustStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        STANDALONE,
        "Format of the quorum trust store"
    ),
    prop!(
        "ssl.quorum.client.keyStore.location",
        ("ssl.quorum.keyStore", "path"),
        Path,
        MEMBER,
        "Key and certificate for connecting to other servers (3.10)"
    ),
    prop!(
        "ssl.quorum.client.keyStore.password",
        ("", "-"),
        Text,
        MEMBER,
        "Password of that key store"
    ),
    prop!(
        "ssl.quorum.client.keyStore.passwordPath",
        ("", "path"),
        Path,
        MEMBER,
        "File with that password; overrides the password setting"
    ),
    prop!(
        "ssl.quorum.client.keyStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        MEMBER,
        "Format of that key store"
    ),
    prop!(
        "ssl.quorum.server.trustStore.location",
        ("ssl.quorum.trustStore", "path"),
        Path,
        MEMBER,
        "Certificates to trust when another server connects (3.10)"
    ),
    prop!(
        "ssl.quorum.server.trustStore.password",
        ("", "-"),
        Text,
        MEMBER,
        "Password of that trust store"
    ),
    prop!(
        "ssl.quorum.server.trustStore.passwordPath",
        ("", "path"),
        Path,
        MEMBER,
        "File with that password; overrides the password setting"
    ),
    prop!(
        "ssl.quorum.server.trustStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        MEMBER,
        "Format of that trust store"
    ),
    prop!(
        "ssl.quorum.context.supplier.class",
        ("", "class"),
        Class,
        MEMBER,
        "Java class that builds the quorum TLS context; not supported"
    ),
    prop!(
        "ssl.quorum.hostnameVerification",
        ("true", "-"),
        BoolTrue,
        MEMBER,
        "A connecting server verifies the peer's host name"
    ),
    prop!(
        "ssl.quorum.clientHostnameVerification",
        ("true", "-"),
        BoolTrue,
        MEMBER,
        "An accepting server verifies the peer's host name"
    ),
    prop!(
        "ssl.quorum.allowReverseDnsLookup",
        ("true", "-"),
        BoolTrue,
        MEMBER,
        "A certificate may also name a host that resolves to the connecting server's address"
    ),
    prop!(
        "oxkeeper.ssl.quorum.sharedCertificate",
        ("false", "-"),
        Bool,
        MEMBER,
        "A peer whose certificate has the subject and names of this server's own passes hostname \
         verification. Not a Java setting"
    ),
    prop!(
        "ssl.quorum.crl",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Check revocation lists on quorum connections"
    ),
    prop!(
        "ssl.quorum.ocsp",
        ("false", "-"),
        Bool,
        MEMBER,
        "OCSP revocation checking on quorum connections; not supported"
    ),
    prop!(
        "ssl.quorum.clientAuth",
        ("need", "-"),
        OneOf(&["none", "want", "need"]),
        MEMBER,
        "Whether connecting servers must present a certificate"
    ),
    prop!(
        "ssl.quorum.handshakeDetectionTimeoutMillis",
        ("5000", "ms"),
        Int,
        MEMBER,
        "Timeout for detecting TLS or plaintext on quorum connections"
    ),
    prop!(
        "oxkeeper.ssl.allowLegacyCertificates",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "false rejects SHA-1 signatures and RSA keys below 2048 bits. Not a Java setting"
    )
    .older("oxkeeper.ssl.allowLegacyCertificates"),
    bare(
        "javax.net.ssl.trustStore",
        ("", "path"),
        Path,
        MEMBER,
        "Fallback trust store of the shell and of quorum connections",
    ),
    bare("javax.net.ssl.trustStorePassword", ("", "-"), Text, MEMBER, "Password of that store"),
    bare(
        "jdk.tls.rejectClientInitiatedRenegotiation",
        ("true", "-"),
        Bool,
        Status::JvmOnly,
        "TLS renegotiation is refused",
    ),
];

const STORES: &[&str] = &["JKS", "PEM", "PKCS12", "BCFKS"];
