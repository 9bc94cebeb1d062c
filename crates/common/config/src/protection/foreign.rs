//! Keys of ZooKeeper's client and of Kafka that resemble a security setting of the server. Charts and
//! scripts write them into the server's file, where Java ignores them. They are no typing errors.

use super::words::letters;
use crate::keys::{self, Status};

/// Kafka's settings for its ZooKeeper client, which it writes with the prefix `zookeeper.`, and
/// those of its own ports.
const KAFKA: &[&str] = &[
    "advertised.listeners",
    "listeners",
    "sasl.enabled.mechanisms",
    "sasl.jaas.config",
    "sasl.kerberos.service.name",
    "sasl.mechanism",
    "security.inter.broker.protocol",
    "security.protocol",
    "set.acl",
    "ssl.cipher.suites",
    "ssl.client.auth",
    "ssl.client.enable",
    "ssl.crl.enable",
    "ssl.enabled.protocols",
    "ssl.endpoint.identification.algorithm",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.ocsp.enable",
    "ssl.protocol",
    "ssl.provider",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
];

/// The stores in the configuration file of ZooKeeper's client. Were they meant for the server, its
/// TLS port would not start without them.
const CLIENT_STORES: [&str; 3] =
    ["ssl.keyStore.location", "ssl.client.keyStore.location", "ssl.trustStore.location"];

fn all() -> impl Iterator<Item = &'static str> {
    let of_client = keys::all().filter(|spec| spec.status == Status::ClientOnly);
    let of_client = of_client.map(|spec| without_prefix(spec.name()));
    KAFKA.iter().copied().chain(CLIENT_STORES).chain(of_client)
}

fn without_prefix(name: &str) -> &str {
    name.strip_prefix("zookeeper.").unwrap_or(name)
}

/// Whether `name` is spelled exactly as such a key, with or without the prefix `zookeeper.`.
pub fn is_key(name: &str) -> bool {
    all().any(|key| key == without_prefix(name))
}

/// Whether `name` is such a key in the form of Confluent's variables.
pub fn is_variable(name: &str) -> bool {
    name.strip_prefix("ZOOKEEPER_")
        .is_some_and(|name| all().any(|key| letters(key) == letters(name)))
}
