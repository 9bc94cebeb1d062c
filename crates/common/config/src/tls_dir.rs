//! What `oxkeeper.tls.dir` switches on. It only supplies defaults: each of Java's settings that is
//! set keeps its effect. The `tls` crate finds the files.

use crate::settings::Settings;
use crate::static_file::StaticFile;
use crate::{Error, Note, Origin, SystemProperties};

const DIR: &str = "zookeeper.oxkeeper.tls.dir";
const MODE: &str = "zookeeper.oxkeeper.tls.mode";
const UNIFIED: &str = "zookeeper.client.portUnification";

/// `oxkeeper.tls.mode`, in the order of a migration. Servers of neighbouring modes work together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TlsMode {
    /// Ports accept TLS and plain text, and servers connect without TLS.
    Allow,
    /// Ports accept both, and servers connect with TLS.
    Prefer,
    /// Ports accept only TLS.
    Require,
}

/// Fills in the defaults. Without `oxkeeper.tls.dir` it changes nothing.
pub fn apply(
    read: &mut StaticFile,
    properties: &mut SystemProperties,
    notes: &mut Vec<Note>,
) -> Result<(), Error> {
    let Some(mode) = mode(Settings(properties))? else { return Ok(()) };
    let is_required = mode == TlsMode::Require;
    if forbids_second_port(Settings(properties))
        && read.secure_client_port.is_some()
        && read.client_port.is_some()
    {
        let reason = "it requires TLS, but beside secureClientPort, clientPort would accept plain \
                      text. Remove one of the two ports, or allow plain text there with \
                      client.portUnification=true, or everywhere with oxkeeper.tls.mode=prefer";
        return Err(Settings(properties).unusable(DIR, reason));
    }
    read.tls_mode = Some(mode);
    read.ssl_quorum.get_or_insert(mode != TlsMode::Allow);
    read.port_unification.get_or_insert(!is_required);
    read.ssl_quorum_reload.get_or_insert(true);
    set_default(properties, "zookeeper.client.certReload", true);
    if read.secure_client_port.is_none() {
        set_default(properties, UNIFIED, !is_required);
    }
    admin_port(properties, is_required);
    metrics_port(read, is_required);
    if !is_required {
        notes.push(Note::Other(
            "oxkeeper.tls.mode: the ports also accept connections without TLS. Remove the setting \
             when all servers and clients use TLS"
                .to_owned(),
        ));
    }
    Ok(())
}

/// Whether `clientPort` must accept only TLS, which it would not beside a `secureClientPort`.
pub fn forbids_second_port(settings: Settings<'_>) -> bool {
    matches!(mode(settings), Ok(Some(TlsMode::Require))) && !settings.0.is_true(UNIFIED)
}

/// Whether `clientPort` takes the place of `secureClientPort`.
pub fn secures_client_port(read: &StaticFile, settings: Settings<'_>) -> bool {
    read.tls_mode == Some(TlsMode::Require)
        && read.secure_client_port.is_none()
        && !settings.0.is_true(UNIFIED)
}

fn mode(settings: Settings<'_>) -> Result<Option<TlsMode>, Error> {
    let mode = settings.text(MODE).map(|mode| mode.trim().to_ascii_lowercase());
    match (settings.text(DIR).map(str::trim), mode.as_deref()) {
        (None, None) => Ok(None),
        (None, Some(_)) => {
            Err(settings.unusable(MODE, "it needs oxkeeper.tls.dir. Set that, or remove this"))
        }
        // As from a template's variable that is not set, which must not turn TLS off.
        (Some(""), _) => {
            Err(settings.unusable(DIR, "must be the folder with tls.crt, tls.key and ca.crt"))
        }
        (_, Some("allow")) => Ok(Some(TlsMode::Allow)),
        (_, Some("prefer")) => Ok(Some(TlsMode::Prefer)),
        (_, Some("require") | None) => Ok(Some(TlsMode::Require)),
        (_, Some(_)) => Err(settings.unusable(MODE, "must be allow, prefer or require")),
    }
}

fn admin_port(properties: &mut SystemProperties, is_required: bool) {
    const ADMIN_UNIFIED: &str = "zookeeper.admin.portUnification";
    set_default(properties, ADMIN_UNIFIED, !is_required);
    let forces_https = is_required && !properties.is_true(ADMIN_UNIFIED);
    set_default(properties, "zookeeper.admin.forceHttps", forces_https);
    // The admin port serves only those whom the client port would, so it must see their certificates.
    let client_auth = properties.value("zookeeper.ssl.clientAuth").unwrap_or_default();
    let is_optional = ["none", "want"].iter().any(|word| client_auth.eq_ignore_ascii_case(word));
    set_default(properties, "zookeeper.admin.needClientAuth", !is_optional);
}

/// The same number for both settings serves both protocols.
fn metrics_port(read: &mut StaticFile, is_required: bool) {
    if read.metrics.contains_key("httpsPort") {
        return;
    }
    let port = read.metrics.remove("httpPort").filter(|port| port != "-1");
    let port = port.unwrap_or_else(|| "7000".to_owned());
    if !is_required {
        read.metrics.insert("httpPort".to_owned(), port.clone());
    }
    read.metrics.insert("httpsPort".to_owned(), port);
}

fn set_default(properties: &mut SystemProperties, name: &str, value: bool) {
    if properties.value(name).is_none() {
        properties.set(name, value.to_string(), Origin::BuiltIn);
    }
}
