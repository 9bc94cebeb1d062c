//! Settings of authentication and super users.

use super::Style::{Bool, BoolTrue, Class, ExactWord, List, Long, Path, Text, Word};
use super::{JVM_ONLY, KeySpec, STANDALONE, Status, bare, prop};

pub(super) static KEYS: &[KeySpec] = &[
    prop!(
        "DigestAuthenticationProvider.enabled",
        ("true", "-"),
        BoolTrue,
        STANDALONE,
        "Enable the digest authentication scheme"
    ),
    prop!(
        "DigestAuthenticationProvider.superDigest",
        ("", "-"),
        Text,
        STANDALONE,
        "Digest id, super:base64, that bypasses all ACL checks"
    ),
    prop!(
        "DigestAuthenticationProvider.digestAlg",
        ("SHA1", "-"),
        Text,
        STANDALONE,
        "Hash of user:password in digest ids"
    ),
    prop!(
        "X509AuthenticationProvider.superUser",
        ("", "-"),
        Text,
        STANDALONE,
        "Certificate subject that bypasses all ACL checks"
    ),
    prop!(
        "SASLAuthenticationProvider.superPassword",
        ("", "-"),
        Text,
        STANDALONE,
        "DIGEST-MD5 password of the user super"
    ),
    prop!("superUser", ("", "-"), Text, STANDALONE, "SASL id that bypasses all ACL checks"),
    prop!("superUser.*", ("", "-"), Text, STANDALONE, "Additional SASL super users"),
    prop!("letAnySaslUserDoX", ("", "-"), Text, STANDALONE, "ACL id that matches every SASL user"),
    prop!(
        "ensembleAuthName",
        ("", "-"),
        List,
        STANDALONE,
        "Names that the ensemble scheme accepts; all names if unset"
    ),
    prop!(
        "enforce.auth.enabled",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Clients must authenticate before anything else"
    ),
    prop!(
        "enforce.auth.schemes",
        ("", "-"),
        List,
        STANDALONE,
        "Schemes that satisfy enforce.auth.enabled"
    ),
    prop!(
        "sessionRequireClientSASLAuth",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Clients must authenticate with SASL"
    ),
    prop!(
        "allowSaslFailedClients",
        ("false", "-"),
        Bool,
        STANDALONE,
        "Keep the connection open when SASL authentication fails"
    ),
    prop!(
        "authProvider.*",
        ("", "class"),
        Class,
        STANDALONE,
        "Enables another authentication scheme, by the name of its Java class"
    ),
    prop!("sasl.serverconfig", ("Server", "-"), Text, STANDALONE, "JAAS section of this server"),
    bare("java.security.auth.login.config", ("", "path"), Path, STANDALONE, "The JAAS file"),
    bare(
        "java.security.krb5.conf",
        ("/etc/krb5.conf", "path"),
        Path,
        STANDALONE,
        "Kerberos configuration file with the realms and their KDCs",
    ),
    bare(
        "java.security.krb5.realm",
        ("", "-"),
        Text,
        STANDALONE,
        "Default Kerberos realm; overrides krb5.conf",
    ),
    bare(
        "java.security.krb5.kdc",
        ("", "hosts"),
        Text,
        STANDALONE,
        "KDCs of that realm, separated by colons",
    ),
    prop!(
        "kerberos.removeHostFromPrincipal",
        ("false", "-"),
        ExactWord("true"),
        STANDALONE,
        "Remove the host from a principal's SASL id"
    ),
    prop!(
        "kerberos.removeRealmFromPrincipal",
        ("false", "-"),
        ExactWord("true"),
        STANDALONE,
        "Remove the realm from a principal's SASL id"
    ),
    prop!(
        "kerberos.minReLoginTimeMs",
        ("60000", "ms"),
        Long,
        JVM_ONLY,
        "Shortest time between two Kerberos logins"
    ),
    prop!(
        "requireKerberosConfig",
        ("", "-"),
        Word("true"),
        STANDALONE,
        "Refuse to start without a default realm"
    ),
    prop!(
        "security.auth_to_local",
        ("DEFAULT", "-"),
        Text,
        STANDALONE,
        "Rules that turn a principal into a short name"
    ),
    prop!("kinit", ("/usr/bin/kinit", "path"), Path, JVM_ONLY, "Program that renews tickets"),
    bare(
        "sun.security.jgss.native",
        ("false", "-"),
        Bool,
        Status::JvmOnly,
        "The JVM uses the system's GSS library",
    ),
];
