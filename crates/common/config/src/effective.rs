//! The value of every setting as the server understands it, for showing and comparing.

use std::collections::BTreeMap;

use crate::keys::{self, KeySpec, Status, Style};
use crate::static_file::is_member_key;
use crate::{Config, Membership, Origin, Property, Quorum, Size, secrets, values};

/// The settings of one server, by their names in `zoo.cfg`.
pub type Effective = BTreeMap<String, Value>;

/// The value of one setting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Value {
    /// In one notation, so that equal values have equal texts. It may be a secret.
    pub text: String,
    /// `None` for a default.
    pub origin: Option<Origin>,
}

impl Value {
    /// The text that may be shown for the setting `key`.
    pub fn shown(&self, key: &str) -> String {
        match (secrets::is_secret(key), self.text.is_empty()) {
            (true, true) => "unset".to_owned(),
            (true, false) => "set".to_owned(),
            (false, _) => secrets::hide_in_text(&self.text).into_owned(),
        }
    }
}

/// A reconfiguration rewrites these keys, besides the server list.
const REWRITTEN: [&str; 3] = ["dynamicConfigFile", "version", "peerType"];

impl Config {
    /// Every setting that the server acts on, with the defaults filled in.
    pub fn effective(&self) -> Effective {
        let is_used = |spec: &KeySpec| matches!(spec.status, Status::Standalone | Status::Member);
        let mut all = Effective::new();
        for spec in keys::all().filter(|spec| is_used(spec)) {
            let name = spec.name();
            if !name.ends_with('*') && !is_member_key(name) && !REWRITTEN.contains(&name) {
                all.insert(name.to_owned(), value_of(spec, self.written(spec)));
            }
        }
        let properties = self.properties.iter();
        let properties =
            properties.filter_map(|(name, it)| Some((name.strip_prefix("zookeeper.")?, it)));
        for (name, property) in
            self.file_entries.iter().map(|(key, it)| (&**key, it)).chain(properties)
        {
            if let Some(spec) =
                keys::by_key(name).filter(|it| is_used(it) && it.name().ends_with('*'))
            {
                all.insert(name.to_owned(), value_of(spec, Some(property)));
            }
        }
        for (key, text) in
            self.derived().into_iter().chain(of_server_list(&self.ensemble.membership))
        {
            all.entry(key.to_owned()).or_insert(Value { text: String::new(), origin: None }).text =
                text;
        }
        // Without reconfiguration, a changed address takes a restart like any other setting.
        let members = self.ensemble.membership.members.values();
        for member in members.filter(|_| !self.ensemble.reconfig_enabled) {
            let key = format!("server.{}", member.id);
            let origin = self.file_entries.get(&key).map(|entry| entry.origin.clone());
            all.insert(key, Value { text: member.to_string(), origin });
        }
        all
    }

    fn written(&self, spec: &KeySpec) -> Option<&Property> {
        // A setting that Java does not have needs no prefix as a property.
        let own = spec.key.filter(|key| key.starts_with("oxkeeper."));
        let mut properties = [spec.property, spec.older_property, own].into_iter().flatten();
        let in_file = spec.key.and_then(|key| self.file_entries.get(key));
        in_file.or_else(|| properties.find_map(|name| self.properties.property(name)))
    }

    /// The values that depend on other settings, or that are moved into a range.
    fn derived(&self) -> Vec<(&'static str, String)> {
        let Config { listeners, limits, purge, auth, ensemble, .. } = self;
        let schemes = Vec::from_iter(auth.extra_providers.iter().map(|it| it.scheme()));
        let words = &self.four_letter_words;
        let has_tls_dir = self.properties.value("zookeeper.oxkeeper.tls.dir").is_some();
        let interval_ms = purge.interval.unwrap_or_default().as_millis();
        let mut derived = vec![
            ("dataDir", self.data_dir.display().to_string()),
            ("dataLogDir", self.data_log_dir.display().to_string()),
            ("tickTime", self.tick_time_ms.to_string()),
            ("minSessionTimeout", self.min_session_timeout_ms.to_string()),
            ("maxSessionTimeout", self.max_session_timeout_ms.to_string()),
            ("maxClientCnxns", listeners.max_client_cnxns.unwrap_or(0).to_string()),
            ("maxCnxns", listeners.max_cnxns.unwrap_or(0).to_string()),
            ("jute.maxbuffer.extrasize", limits.jute_extra_bytes.to_string()),
            ("globalOutstandingLimit", limits.global_outstanding.to_string()),
            ("largeRequestMaxBytes", limits.large_request_max_bytes.to_string()),
            (
                "largeRequestThreshold",
                limits.large_request_threshold_bytes.map_or(-1, i64::from).to_string(),
            ),
            ("request.warningthresholdms", optional(limits.slow_request_threshold_ms)),
            ("fsync.warningthresholdms", self.storage.fsync_warning_threshold_ms.to_string()),
            ("autopurge.snapRetainCount", purge.snap_retain_count.to_string()),
            ("autopurge.purgeInterval", in_largest_unit(interval_ms, &TIME_UNITS)),
            ("oxkeeper.memoryLimit", size_text(limits.memory)),
            ("oxkeeper.diskLimit", size_text(purge.disk_limit)),
            ("oxkeeper.console", self.admin.console.mode.name().to_owned()),
            ("oxkeeper.admin.superUserOnly", self.admin.super_user_only.to_string()),
            (
                "4lw.commands.whitelist",
                if words.all { "*".to_owned() } else { words.words.join(",") },
            ),
            ("authProvider.*", schemes.join(",")),
            ("superUser.*", sorted(&auth.sasl_super_users)),
            ("enforce.auth.schemes", sorted(auth.enforced_schemes.as_deref().unwrap_or_default())),
            (
                "DigestAuthenticationProvider.digestAlg",
                format!("{:?}", auth.digest_algorithm).to_uppercase(),
            ),
            ("oxkeeper.linearizableReads", sorted(&self.linearizable_reads)),
            ("sslQuorum", ensemble.tls.enabled.to_string()),
            ("portUnification", ensemble.tls.port_unification.to_string()),
            ("sslQuorumReloadCertFiles", ensemble.tls.reload_cert_files.to_string()),
        ];
        let ports = if listeners.is_client_port_secure {
            [&listeners.secure, &None]
        } else {
            [&listeners.plain, &listeners.secure]
        };
        for (key, listener) in ["clientPort", "secureClientPort"].into_iter().zip(ports) {
            derived.push((key, optional(listener.as_ref().map(|address| address.port))));
        }
        derived.extend((!has_tls_dir).then(|| ("oxkeeper.tls.mode", String::new())));
        derived
    }
}

/// The server list, without the addresses, which each member may write in its own way.
pub fn of_server_list(list: &Membership) -> [(&'static str, String); 2] {
    let role = |member: &crate::Member| format!("{}:{}", member.id, member.role);
    let quorum = match &list.quorum {
        Quorum::Majority { oracle: None } => "majority".to_owned(),
        Quorum::Majority { oracle: Some(_) } => "majority or oracle".to_owned(),
        Quorum::Hierarchical { .. } => list.to_lines().split_off(list.members.len()).join(" "),
    };
    [("server.N", Vec::from_iter(list.members.values().map(role)).join(" ")), ("group.N", quorum)]
}

fn value_of(spec: &KeySpec, written: Option<&Property>) -> Value {
    let text = written.and_then(|property| normalized(spec, &property.value));
    Value {
        text: text.unwrap_or_else(|| spec.default.to_owned()),
        origin: written.map(|property| property.origin.clone()),
    }
}

/// `None` if the text means the default.
fn normalized(spec: &KeySpec, text: &str) -> Option<String> {
    let trimmed = text.trim();
    Some(match spec.style {
        Style::StrictInt | Style::StrictLong | Style::DecimalOrDefault => {
            values::strict_i64(trimmed)?.to_string()
        }
        Style::Int => values::lenient_i32(text)?.to_string(),
        Style::Long => values::lenient_i64(text)?.to_string(),
        Style::Double | Style::StrictDouble => values::double(text)?.to_string(),
        _ if spec.stays_on() => (!trimmed.eq_ignore_ascii_case("false")).to_string(),
        Style::StrictBool | Style::Bool | Style::BoolTrue => {
            values::lenient_bool(trimmed).to_string()
        }
        Style::Word(word) => text.eq_ignore_ascii_case(word).then_some(word)?.to_owned(),
        Style::ExactWord(word) => (text == word).then_some(word)?.to_owned(),
        Style::OneOf(words) => {
            let word = words.iter().find(|word| word.eq_ignore_ascii_case(trimmed));
            (*word.unwrap_or(&trimmed)).to_owned()
        }
        Style::List => values::comma_list(text).join(","),
        _ => text.to_owned(),
    })
}

const TIME_UNITS: [(u128, &str); 4] = [(3_600_000, "h"), (60_000, "m"), (1000, "s"), (1, "ms")];
const SIZE_UNITS: [(u128, &str); 4] = [(1 << 30, "g"), (1 << 20, "m"), (1 << 10, "k"), (1, "")];

fn in_largest_unit(amount: u128, units: &[(u128, &str)]) -> String {
    match units.iter().find(|(size, _)| amount > 0 && amount.is_multiple_of(*size)) {
        Some((size, name)) => format!("{}{name}", amount / size),
        None => "0".to_owned(),
    }
}

fn size_text(size: Option<Size>) -> String {
    match size.unwrap_or(Size::Bytes(0)) {
        Size::Bytes(bytes) => in_largest_unit(bytes.into(), &SIZE_UNITS),
        Size::Percent(percent) => format!("{percent}%"),
    }
}

fn optional(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

fn sorted(items: &[String]) -> String {
    let mut items = items.to_vec();
    items.sort();
    items.join(",")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::SystemProperties;

    fn effective(lines: &str, flags: &[&str]) -> Effective {
        let text = format!("dataDir=/nowhere\nclientPort=2181\n{lines}");
        let properties = SystemProperties::new(None, None, flags.iter().copied());
        Config::from_bytes(Path::new("/zoo.cfg"), text.as_bytes(), &properties).unwrap().effective()
    }

    fn texts(all: Effective) -> BTreeMap<String, String> {
        all.into_iter().map(|(key, value)| (key, value.text)).collect()
    }

    #[test]
    fn one_value_in_two_notations_or_as_a_default_is_equal() {
        let one = effective(
            "tickTime=2000\nmaxSessionTimeout=40000\nenforceQuota=TRUE\nsnapCount=0x10\n\
             oxkeeper.memoryLimit=1024m\nautopurge.purgeInterval=60m\nforceSync=yes\nskipACL=no\n",
            &["-Djute.maxbuffer=1048575"],
        );
        let other = effective(
            "tickTime=2000\nautopurge.purgeInterval=1\n",
            &[
                "-Dzookeeper.enforceQuota=true",
                "-Dzookeeper.snapCount=16",
                "-Doxkeeper.memoryLimit=1g",
            ],
        );
        assert_eq!(one["enforceQuota"].origin.as_ref().unwrap().to_string(), "/zoo.cfg line 5");
        assert_eq!(other["oxkeeper.memoryLimit"].origin, Some(Origin::Argument));
        assert_eq!(other["forceSync"].origin, None);
        assert_eq!(texts(one), texts(other));
    }

    #[test]
    fn a_secret_is_shown_only_as_set_or_unset() {
        let key = "DigestAuthenticationProvider.superDigest";
        let all = effective(&format!("{key}=super:lK75jTNcA+U9vtVEw5vB51mj/w4=\n"), &[]);
        assert_eq!(all[key].shown(key), "set");
        assert_eq!(all["ssl.keyStore.password"].shown("ssl.keyStore.password"), "unset");
    }

    #[test]
    fn each_compared_or_reloadable_key_is_a_setting() {
        let all = effective("", &[]);
        let compared = keys::ALIKE.iter().flat_map(|(_, keys)| *keys);
        for key in compared.chain(&keys::RELOADABLE) {
            assert!(all.contains_key(*key), "{key}");
        }
    }
}
