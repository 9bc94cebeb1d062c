//! The variables that ask for authentication or TLS. Each is honoured or stops the start.

use std::path::Path;

use super::settings::Entries;
use super::variables::parse_flag;
use super::{Variables, invalid};
use crate::Error;

const SASL_PROVIDER: &str = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
const NETTY: &str = "org.apache.zookeeper.server.NettyServerCnxnFactory";
const REQUIRE_SASL: &str = "sessionRequireClientSASLAuth";
const ALLOW_ANONYMOUS: &str = "ALLOW_ANONYMOUS_LOGIN";
/// It permits a start without `ZOO_ENABLE_AUTH`, and does not weaken that variable.
const ALLOW_NO_PASSWORD: &str = "ALLOW_EMPTY_PASSWORD";
const LOGIN_MODULE: &str = "org.apache.zookeeper.server.auth.DigestLoginModule required";

/// Adds the settings. Returns the text of a JAAS file, if one is needed.
pub(super) fn read(
    variables: &Variables,
    entries: &mut Entries,
    warnings: &mut Vec<String>,
) -> Result<Option<String>, Error> {
    let secure_port = variables.get("ZOO_TLS_PORT_NUMBER")?;
    if tls(variables, entries, "ZOO_TLS_CLIENT", "ssl")? {
        entries.set_default("secureClientPort", secure_port.as_deref().unwrap_or("3181"));
        entries.set_default("serverCnxnFactory", NETTY);
    }
    if tls(variables, entries, "ZOO_TLS_QUORUM", "ssl.quorum")? {
        entries.set("sslQuorum", true);
    }
    confluent_sasl(variables, entries)?;
    let jaas = client_sasl(variables, entries, warnings)? + &quorum_sasl(variables, entries)?;
    Ok((!jaas.is_empty()).then_some(jaas))
}

/// Whether TLS is enabled for clients, or between servers.
fn tls(variables: &Variables, entries: &mut Entries, name: &str, key: &str) -> Result<bool, Error> {
    let switch = format!("{name}_ENABLE");
    let is_enabled = variables.flag(&switch)? == Some(true);
    let client_auth = if key == "ssl" { "AUTH" } else { "CLIENT_AUTH" };
    for (variable, setting) in [
        (client_auth, "clientAuth"),
        ("KEYSTORE_FILE", "keyStore.location"),
        ("KEYSTORE_PASSWORD", "keyStore.password"),
        ("KEYSTORE_TYPE", "keyStore.type"),
        ("TRUSTSTORE_FILE", "trustStore.location"),
        ("TRUSTSTORE_PASSWORD", "trustStore.password"),
        ("TRUSTSTORE_TYPE", "trustStore.type"),
    ] {
        if let Some(value) = variables.get(&format!("{name}_{variable}"))?.filter(|_| is_enabled) {
            entries.set(&format!("{key}.{setting}"), value);
        }
    }
    if is_enabled && entries.get(&format!("{key}.keyStore.location")).is_none() {
        return Err(invalid(&switch, format!("TLS needs a key store. Set {name}_KEYSTORE_FILE")));
    }
    Ok(is_enabled)
}

/// Bitnami's image closes the plaintext port of a single server with TLS even if it is named.
pub(super) fn plaintext_warning(variables: &Variables, entries: &Entries) -> Option<String> {
    let has_tls = variables.flag("ZOO_TLS_CLIENT_ENABLE").is_ok_and(|it| it == Some(true));
    let port = entries.get("clientPort").filter(|_| has_tls && variables.has("ZOO_PORT_NUMBER"))?;
    Some(format!(
        "Port {port} serves clients without TLS, because ZOO_PORT_NUMBER names it. A single \
         server without that variable serves only TLS"
    ))
}

fn confluent_sasl(variables: &Variables, entries: &mut Entries) -> Result<(), Error> {
    const SCHEME: &str = "ZOOKEEPER_REQUIRE_CLIENT_AUTH_SCHEME";
    const ENABLED: &str = "ZOOKEEPER_SASL_ENABLED";
    match variables.get(SCHEME)? {
        Some(scheme) if scheme.eq_ignore_ascii_case("sasl") => entries.set(REQUIRE_SASL, true),
        Some(_) => return Err(invalid(SCHEME, "only sasl can be required with this variable")),
        None => {}
    }
    let names_jaas = |name| variables.peek(name).is_some_and(|it| it.contains("login.config"));
    let has_jaas = ["KAFKA_OPTS", "EXTRA_ARGS", "JVMFLAGS", "SERVER_JVMFLAGS"].map(names_jaas);
    if variables.flag(ENABLED)? == Some(true) && !has_jaas.contains(&true) {
        let reason = "SASL needs -Djava.security.auth.login.config=FILE in KAFKA_OPTS";
        return Err(invalid(ENABLED, reason));
    }
    Ok(())
}

/// Bitnami's image also protects the root node with an ACL. Here anonymous sessions are only refused.
fn client_sasl(
    variables: &Variables,
    entries: &mut Entries,
    warnings: &mut Vec<String>,
) -> Result<String, Error> {
    let users = users(variables, "ZOO_SERVER_USERS", "ZOO_SERVER_PASSWORDS")?;
    let allows_anonymous = variables.flag(ALLOW_ANONYMOUS)?;
    let allows_no_password = variables.flag(ALLOW_NO_PASSWORD)?;
    if variables.flag("ZOO_ENABLE_AUTH")? != Some(true) {
        let reason = "anonymous clients would be served. Set ZOO_ENABLE_AUTH=yes, or allow them";
        return match (allows_anonymous, allows_no_password) {
            (Some(false), _) => Err(invalid(ALLOW_ANONYMOUS, reason)),
            (_, Some(false)) => Err(invalid(ALLOW_NO_PASSWORD, reason)),
            _ => Ok(String::new()),
        };
    }
    if users.is_empty() {
        return Err(invalid("ZOO_ENABLE_AUTH", "set ZOO_SERVER_USERS and ZOO_SERVER_PASSWORDS"));
    }
    entries.set_default("authProvider.1", SASL_PROVIDER);
    if allows_anonymous == Some(true) && allows_no_password != Some(false) {
        let warning = "ALLOW_ANONYMOUS_LOGIN lets clients in without SASL, and only ACLs restrict \
                       them. The root node gets no ACL automatically: set one with setAcl";
        warnings.push(warning.to_owned());
    } else {
        entries.set(REQUIRE_SASL, true);
    }
    Ok(format!("Server {{\n  {LOGIN_MODULE}{users};\n}};\n"))
}

fn quorum_sasl(variables: &Variables, entries: &mut Entries) -> Result<String, Error> {
    const SWITCH: &str = "ZOO_ENABLE_QUORUM_AUTH";
    let users = users(variables, "ZOO_QUORUM_SERVER_USERS", "ZOO_QUORUM_SERVER_PASSWORDS")?;
    let user = variables.get("ZOO_QUORUM_LEARNER_USER")?;
    let learner = user.zip(variables.get("ZOO_QUORUM_LEARNER_PASSWORD")?);
    if variables.flag(SWITCH)? != Some(true) {
        return Ok(String::new());
    }
    let Some((user, password)) = learner.filter(|_| !users.is_empty()) else {
        let reason = "set ZOO_QUORUM_LEARNER_USER, ZOO_QUORUM_LEARNER_PASSWORD, \
                      ZOO_QUORUM_SERVER_USERS and ZOO_QUORUM_SERVER_PASSWORDS";
        return Err(invalid(SWITCH, reason));
    };
    for key in ["enableSasl", "learnerRequireSasl", "serverRequireSasl"] {
        entries.set(&format!("quorum.auth.{key}"), true);
    }
    let (user, password) = (quoted(&user), quoted(&password));
    Ok(format!(
        "QuorumServer {{\n  {LOGIN_MODULE}{users};\n}};\n\
         QuorumLearner {{\n  {LOGIN_MODULE}\n  username={user}\n  password={password};\n}};\n"
    ))
}

/// The options of a JAAS section for two parallel lists.
fn users(variables: &Variables, names: &str, passwords: &str) -> Result<String, Error> {
    let items = |name| -> Result<Vec<String>, Error> {
        let text = variables.get(name)?.unwrap_or_default();
        Ok(text.split([',', ';', ' ']).filter(|it| !it.is_empty()).map(str::to_owned).collect())
    };
    let (users, secrets) = (items(names)?, items(passwords)?);
    if users.len() != secrets.len() {
        return Err(invalid(passwords, format!("it must have one item for each in {names}")));
    }
    let option = |(user, secret): (&String, &String)| format!("\n  user_{user}={}", quoted(secret));
    Ok(users.iter().zip(&secrets).map(option).collect())
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

fn is_protective(variables: &Variables, name: &str) -> bool {
    let is_about_security = |word: &str| {
        ["SSL", "TLS", "SASL", "SECURE", "KERBEROS", "JAAS"].contains(&word)
            || word.starts_with("AUTH")
    };
    name.split('_').any(is_about_security)
        && variables.peek(name).and_then(parse_flag) != Some(false)
}

/// Whether the kind of protection that a name speaks of is in force anyway.
fn is_in_force(name: &str, entries: &Entries) -> bool {
    let has = |words: &[&str]| name.split('_').any(|word| words.contains(&word));
    let (is_tls, is_quorum) = (has(&["SSL", "TLS", "SECURE"]), has(&["QUORUM"]));
    // These may ask for more than what is in force.
    let is_stricter = name.contains("AUTH") && is_tls
        || ["VERIF", "CRL", "OCSP", "ONLY", "ADMIN", "PROTOCOL", "CIPHER"]
            .iter()
            .any(|it| name.contains(it));
    !is_stricter
        && match (is_tls, is_quorum) {
            (true, true) => entries.is_true("sslQuorum"),
            (true, false) => entries.get("secureClientPort").is_some(),
            (false, true) => entries.is_true("quorum.auth.serverRequireSasl"),
            (false, false) => entries.is_true(REQUIRE_SASL),
        }
}

pub(super) fn refuse_if_protective(
    variables: &Variables,
    entries: &Entries,
    name: &str,
) -> Result<(), Error> {
    let reason = "it is unknown and seems to ask for authentication or TLS, so it is not ignored. \
                  Correct its name, or remove it";
    if is_protective(variables, name) && !is_in_force(name, entries) {
        Err(invalid(name, reason))
    } else {
        Ok(())
    }
}

/// A mounted file wins over the variables, which must not turn protection off unnoticed.
pub(super) fn refuse_if_overridden(variables: &Variables, file: &Path) -> Result<(), Error> {
    let is_switch = |name: &&str| {
        ["_ENABLE", "_AUTH", "_SCHEME", "_SECURE_CLIENT_PORT", "_SSL_QUORUM"]
            .iter()
            .any(|end| name.starts_with("ZOO") && name.ends_with(end))
            && !name.ends_with("CLIENT_AUTH")
    };
    match variables.names().filter(is_switch).find(|name| is_protective(variables, name)) {
        Some(name) => {
            let file = file.display();
            Err(invalid(name, format!("{file} wins over it. Move the setting there, and unset it")))
        }
        None => Ok(()),
    }
}
