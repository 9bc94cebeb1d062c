//! The admin commands that show the configuration, with secrets hidden.

use config::secrets;
use server::control::ABSENT;

use super::json::{Fields, Json, fields};
use crate::context::CommandRequest;

pub(super) fn configuration(request: &CommandRequest<'_>) -> Fields {
    let server = request.server;
    let config = server.config();
    let listeners = &server.config().listeners;
    // A standalone server reports 0, whatever its myid says.
    let server_id = config.ensemble.my_id.filter(|_| config.is_distributed()).map_or(0, |id| id.0);
    fields([
        ("client_port", i64::from(server.client_port()).into()),
        ("data_dir", server.snap_dir().display().to_string().into()),
        ("data_log_dir", server.log_dir().display().to_string().into()),
        ("tick_time", config.tick_time_ms.into()),
        ("max_client_cnxns", i64::from(server.reloadable().max_client_cnxns.unwrap_or(0)).into()),
        ("min_session_timeout", config.min_session_timeout_ms.into()),
        ("max_session_timeout", config.max_session_timeout_ms.into()),
        ("server_id", server_id.into()),
        ("client_port_listen_backlog", listeners.backlog.map_or(-1, i64::from).into()),
    ])
}

pub(super) fn environment(request: &CommandRequest<'_>) -> Fields {
    let entry = |(name, value): (&str, String)| (name.to_owned(), value.into());
    request.server.environment().into_iter().map(entry).collect()
}

pub(super) fn initial_configuration(request: &CommandRequest<'_>) -> Fields {
    let config = request.server.config();
    // In an ensemble Java tells nobody, and a comment may hold a secret.
    let is_shown = !config.is_distributed() || request.access.require_administrator().is_ok();
    let text = if is_shown { secrets::hide_in_file(&config.file_text).into() } else { Json::Null };
    fields([("initial_configuration", text)])
}

pub(super) fn system_properties(request: &CommandRequest<'_>) -> Fields {
    let server = request.server;
    // The JVM's standard properties that apply to a native server.
    let mut properties: Fields = server
        .environment()
        .into_iter()
        .filter(|(name, value)| {
            let is_property = ["java.", "os.", "user."].iter().any(|start| name.starts_with(start));
            is_property && !name.starts_with("os.memory") && value != ABSENT
        })
        .map(|(name, value)| (name.to_owned(), value.into()))
        .collect();
    properties.extend(server.config().properties.iter().map(|(name, property)| {
        (name.to_owned(), Json::from(&*secrets::hide_value(name, &property.value)))
    }));
    properties.sort_by(|a, b| a.0.cmp(&b.0));
    properties
}

pub(super) fn trace_mask(request: &CommandRequest<'_>) -> Fields {
    fields([("tracemask", request.server.trace_mask().into())])
}

pub(super) fn set_trace_mask(request: &CommandRequest<'_>) -> Fields {
    const WANTED: &str = "setTraceMask requires long traceMask argument";
    let Some(text) = request.query.get("traceMask") else {
        return fields([("error", WANTED.into())]);
    };
    match text.parse::<i64>() {
        Ok(mask) => {
            request.server.set_trace_mask(mask);
            fields([("tracemask", mask.into())])
        }
        Err(_) => fields([("error", format!("{WANTED}, got {text}").into())]),
    }
}
