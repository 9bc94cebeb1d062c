//! Settings of TLS towards clients and between servers.

use super::Style::{Bool, BoolTrue, Class, Int, List, OneOf, Path, Text};
use super::{JVM_INSIDE, KeySpec, MEMBER, STANDALONE, Status, bare, prop};

pub(super) static KEYS: &[KeySpec] = &[
    prop!(
        "fips-mode",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "false has names checked, see ssl.quorum.hostnameVerification; if it is set to true, nobody \
         logs in with DIGEST-MD5"
    ),
    prop!(
        "client.portUnification",
        ("false", "-"),
        Bool,
        STANDALONE,
        "clientPort takes TLS too, with the Netty factory"
    ),
    prop!(
        "client.certReload",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Changed client stores are read again"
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
        "File with that password; it wins"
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
        "File with the trust store's password; it wins"
    ),
    prop!(
        "ssl.trustStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        STANDALONE,
        "Format of the trust store"
    ),
    prop!(
        "ssl.context.supplier.class",
        ("", "class"),
        Class,
        STANDALONE,
        "Java class that builds the TLS context; refused here, name stores instead"
    ),
    prop!(
        "ssl.hostnameVerification",
        ("true", "-"),
        BoolTrue,
        Status::ClientOnly,
        "A connecting side checks the server's name"
    ),
    prop!(
        "ssl.clientHostnameVerification",
        ("false", "-"),
        Bool,
        STANDALONE,
        "A client's certificate has to name its address, with fips-mode=false"
    ),
    prop!(
        "ssl.allowReverseDnsLookup",
        ("false", "-"),
        Bool,
        JVM_INSIDE,
        "A name that does not fit is tried again after a reverse look-up; Oxkeeper trusts none"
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
        "Revocation is asked for online; refused here, ssl.crl does it with lists"
    ),
    prop!(
        "ssl.clientAuth",
        ("need", "-"),
        OneOf(&["none", "want", "need"]),
        STANDALONE,
        "Whether clients show a certificate"
    ),
    prop!(
        "ssl.handshakeDetectionTimeoutMillis",
        ("5000", "ms"),
        Int,
        Status::JvmOnly,
        "How long to wait for the bytes that tell TLS from plain text"
    ),
    prop!(
        "ssl.authProvider",
        ("x509", "-"),
        Text,
        STANDALONE,
        "Scheme that TLS connections log in with"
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
        MEMBER,
        "TLS versions accepted between servers"
    ),
    prop!(
        "ssl.quorum.ciphersuites",
        ("built-in list", "-"),
        List,
        STANDALONE,
        "Cipher suites between servers"
    ),
    prop!(
        "ssl.quorum.keyStore.location",
        ("", "path"),
        Path,
        STANDALONE,
        "Key and certificate of the admin server, and towards servers"
    ),
    prop!(
        "ssl.quorum.keyStore.password",
        ("", "-"),
        Text,
        STANDALONE,
        "Password of that key store"
    ),
    prop!(
        "ssl.quorum.keyStore.passwordPath",
        ("", "path"),
        Path,
        STANDALONE,
        "File with that key store's password; it wins"
    ),
    prop!(
        "ssl.quorum.keyStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        STANDALONE,
        "Format of that key store"
    ),
    prop!(
        "ssl.quorum.trustStore.location",
        ("", "path"),
        Path,
        STANDALONE,
        "Certificates of servers to trust"
    ),
    prop!(
        "ssl.quorum.trustStore.password",
        ("", "-"),
        Text,
        STANDALONE,
        "Password of that trust store"
    ),
    prop!(
        "ssl.quorum.trustStore.passwordPath",
        ("", "path"),
        Path,
        STANDALONE,
        "File with that trust store's password; it wins"
    ),
    prop!(
        "ssl.quorum.trustStore.type",
        ("by extension", "-"),
        OneOf(STORES),
        STANDALONE,
        "Format of that trust store"
    ),
    prop!(
        "ssl.quorum.context.supplier.class",
        ("", "class"),
        Class,
        MEMBER,
        "Java class that builds the TLS context between servers; refused here"
    ),
    prop!(
        "ssl.quorum.hostnameVerification",
        ("true", "-"),
        BoolTrue,
        MEMBER,
        "A connecting server checks the other one's name, with fips-mode=false"
    ),
    prop!(
        "ssl.quorum.clientHostnameVerification",
        ("true", "-"),
        BoolTrue,
        MEMBER,
        "The accepting server checks the connecting one's name, with fips-mode=false"
    ),
    prop!(
        "ssl.quorum.allowReverseDnsLookup",
        ("true", "-"),
        BoolTrue,
        MEMBER,
        "A certificate may also name a host that has the connecting server's address"
    ),
    prop!("ssl.quorum.crl", ("false", "-"), Bool, STANDALONE, "Revocation lists between servers"),
    prop!(
        "ssl.quorum.ocsp",
        ("false", "-"),
        Bool,
        MEMBER,
        "Online revocation between servers; refused here"
    ),
    prop!(
        "ssl.quorum.clientAuth",
        ("need", "-"),
        OneOf(&["none", "want", "need"]),
        MEMBER,
        "Whether connecting servers show a certificate"
    ),
    prop!(
        "ssl.quorum.handshakeDetectionTimeoutMillis",
        ("5000", "ms"),
        Int,
        MEMBER,
        "The wait that tells TLS from plain text, between servers"
    ),
    prop!(
        "oxkeeper.ssl.allowLegacyCertificates",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "false refuses SHA-1 signatures and RSA keys below 2048 bits. Not a setting of Java's"
    )
    .older("oxkeeper.ssl.allowLegacyCertificates"),
    bare(
        "javax.net.ssl.trustStore",
        ("", "path"),
        Path,
        MEMBER,
        "Trust store of the shell and between servers when they have no other",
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
