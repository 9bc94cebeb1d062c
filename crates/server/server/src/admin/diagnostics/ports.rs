//! `GET /ports`, and the same line for `srvr`.

use std::sync::{Arc, LazyLock};

use axum::extract::State;
use net::{Port, Ports};

use crate::admin::context::Admin;
use crate::admin::handle::ServerHandle;

/// Tells this process from every other one.
pub(in crate::admin) static PROCESS_ID: LazyLock<Option<u64>> =
    LazyLock::new(|| getrandom::u64().ok());

pub(in crate::admin) async fn get(State(admin): State<Arc<Admin>>) -> String {
    line(&admin.server)
}

pub(in crate::admin) fn line(server: &ServerHandle) -> String {
    let (config, listeners) = (server.config(), &server.config().listeners);
    let port = |number: i32, host: Option<&str>| {
        let is_bound = |host: &&str| !net::is_wildcard(host);
        let number = u16::try_from(number).ok().filter(|number| *number > 0)?;
        Some(Port { host: host.filter(is_bound).map(str::to_owned), number })
    };
    let [plain, secure] = [&listeners.plain, &listeners.secure]
        .map(|listener| listener.as_ref().and_then(|listener| listener.host.as_deref()));
    let admin = server.admin_port().get().copied().unwrap_or_default();
    let admin = port(admin.into(), Some(&config.admin.address));
    let ports = Ports {
        process: format!("{:016x}", PROCESS_ID.unwrap_or_else(|| std::process::id().into())),
        id: config.ensemble.my_id.map(|id| id.0),
        is_observer: config.ensemble.role == config::Role::Observer,
        client: port(server.client_port(), plain),
        secure_client: port(server.secure_client_port(), secure),
        http: admin.clone().filter(|_| !config.admin.force_https),
        has_equal_digest: server
            .status()
            .is_serving()
            .then(|| server.tree().digest_matches())
            .flatten(),
        https: admin.filter(|_| config.admin.has_https()),
    };
    ports.to_string()
}
