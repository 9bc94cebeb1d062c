//! The ports of this server, by which a command that knows one of them finds the others.

use std::sync::LazyLock;

use net::{Port, Ports};

use crate::control::ServerHandle;

/// Tells this process from every other one.
pub static PROCESS_ID: LazyLock<Option<u64>> = LazyLock::new(|| getrandom::u64().ok());

impl ServerHandle {
    /// The answer of `GET /ports`, and of `srvr` with the argument that asks for the ports. It
    /// waits for the core. Only a caller on this machine can use the place of the token.
    pub fn ports_line(&self, is_same_machine: bool) -> String {
        let config = self.config();
        let listeners = &self.config().listeners;
        let port = |number: i32, host: Option<&str>| {
            let is_bound = |host: &&str| !net::is_wildcard(host);
            let number = u16::try_from(number).ok().filter(|number| *number > 0)?;
            Some(Port { host: host.filter(is_bound).map(str::to_owned), number })
        };
        let [plain, secure] = [&listeners.plain, &listeners.secure]
            .map(|listener| listener.as_ref().and_then(|listener| listener.host.as_deref()));
        let admin = port(self.admin_port().into(), Some(&config.admin.address));
        let process = PROCESS_ID.unwrap_or_else(|| std::process::id().into());
        let ensemble = if config.is_distributed() {
            self.query_core(|peer| peer.member()?.ensemble_id()).flatten()
        } else {
            Some(process)
        };
        let token = if is_same_machine { self.shared.token.location() } else { None };
        let ports = Ports {
            token: token.map(ToString::to_string),
            process: format!("{process:016x}"),
            ensemble: ensemble.map(|id| format!("{id:016x}")),
            id: config.ensemble.my_id.map(|id| id.0),
            is_observer: config.ensemble.role == config::Role::Observer,
            client: port(self.client_port(), plain),
            secure_client: port(self.secure_client_port(), secure),
            http: admin.clone().filter(|_| !config.admin.force_https),
            has_equal_digest: self
                .status()
                .is_serving()
                .then(|| self.tree().digest_matches())
                .flatten(),
            https: admin.filter(|_| config.admin.has_https()),
        };
        ports.to_string()
    }
}
