//! The admin commands that show the configuration, with secrets hidden.

use std::sync::atomic::Ordering::Relaxed;

use config::keys;

use super::context::CommandRequest;
use super::environment;
use super::json::{Fields, Json, fields};

/// Replaces secrets, which Java shows to every caller.
const HIDDEN: &str = "(hidden)";

pub(super) fn configuration(request: &CommandRequest<'_>) -> Fields {
    let server = request.server;
    let (config, listeners) = (server.config(), &server.config().listeners);
    // A standalone server reports 0, whatever its myid says.
    let server_id = config.ensemble.my_id.filter(|_| config.is_distributed()).map_or(0, |id| id.0);
    fields([
        ("client_port", i64::from(server.client_port()).into()),
        ("data_dir", server.snap_dir().display().to_string().into()),
        ("data_log_dir", server.log_dir().display().to_string().into()),
        ("tick_time", config.tick_time_ms.into()),
        ("max_client_cnxns", i64::from(listeners.max_client_cnxns.unwrap_or(0)).into()),
        ("min_session_timeout", config.min_session_timeout_ms.into()),
        ("max_session_timeout", config.max_session_timeout_ms.into()),
        ("server_id", server_id.into()),
        ("client_port_listen_backlog", listeners.backlog.map_or(-1, i64::from).into()),
    ])
}

pub(super) fn environment(request: &CommandRequest<'_>) -> Fields {
    let entry = |(name, value): (&str, String)| (name.to_owned(), value.into());
    environment::list(request.server).into_iter().map(entry).collect()
}

pub(super) fn initial_configuration(request: &CommandRequest<'_>) -> Fields {
    let text = &request.server.config().file_text;
    let lines: String = text.split_inclusive('\n').map(without_secret).collect();
    fields([("initial_configuration", lines.into())])
}

fn without_secret(line: &str) -> String {
    match line.split_once('=') {
        Some((key, _)) if is_secret(key.trim()) => {
            let end = if line.ends_with('\n') { "\n" } else { "" };
            format!("{key}={HIDDEN}{end}")
        }
        _ => line.to_owned(),
    }
}

pub(super) fn system_properties(request: &CommandRequest<'_>) -> Fields {
    let server = request.server;
    // The JVM's standard properties that apply to a native server.
    let mut properties: Fields = environment::list(server)
        .into_iter()
        .filter(|(name, value)| {
            let is_property = ["java.", "os.", "user."].iter().any(|start| name.starts_with(start));
            is_property && !name.starts_with("os.memory") && value != environment::ABSENT
        })
        .map(|(name, value)| (name.to_owned(), value.into()))
        .collect();
    properties.extend(server.config().properties.iter().map(|(name, property)| {
        let value = if is_secret(name) { HIDDEN } else { &property.value };
        (name.to_owned(), Json::from(value))
    }));
    properties.sort_by(|a, b| a.0.cmp(&b.0));
    properties
}

fn is_secret(name: &str) -> bool {
    let known = keys::by_property(name).or_else(|| keys::by_key(name));
    let lower = name.to_ascii_lowercase();
    known.is_some_and(keys::KeySpec::is_secret)
        || ["password", "passwd", "secret", "superdigest"].iter().any(|end| lower.ends_with(end))
}

pub(super) fn trace_mask(request: &CommandRequest<'_>) -> Fields {
    fields([("tracemask", request.server.trace_mask().load(Relaxed).into())])
}

pub(super) fn set_trace_mask(request: &CommandRequest<'_>) -> Fields {
    const WANTED: &str = "setTraceMask requires long traceMask argument";
    let Some(text) = request.query.get("traceMask") else {
        return fields([("error", WANTED.into())]);
    };
    match text.parse::<i64>() {
        Ok(mask) => {
            request.server.trace_mask().store(mask, Relaxed);
            fields([("tracemask", mask.into())])
        }
        Err(_) => fields([("error", format!("{WANTED}, got {text}").into())]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_not_shown() {
        assert_eq!(
            without_secret("ssl.keyStore.password=abc\n"),
            "ssl.keyStore.password=(hidden)\n"
        );
        assert_eq!(without_secret("dataDir=/a"), "dataDir=/a");
        assert_eq!(without_secret("# a=b"), "# a=b");
        assert!(is_secret("zookeeper.DigestAuthenticationProvider.superDigest"));
        assert!(!is_secret("zookeeper.ssl.keyStore.passwordPath"));
        assert!(!is_secret("zookeeper.admin.serverPort"));
    }
}
