//! The four-letter word `conf`.

use std::fmt::Write as _;

use config::{Config, Membership, PeerAddress, Role};
use storage::directory_size;
use storage::vfs::OsVfs;

use crate::control::ServerHandle;

/// The answer of `conf` (`ZooKeeperServerConf`, `QuorumZooKeeperServer.dumpConf`).
pub(super) fn text(server: &ServerHandle) -> String {
    let config = server.config();
    let listeners = &server.config().listeners;
    let backlog = listeners.backlog.map_or(-1, i64::from);
    let server_id = config.ensemble.my_id.filter(|_| config.is_distributed()).map_or(0, |id| id.0);
    let mut out = format!(
        "clientPort={}\nsecureClientPort={}\ndataDir={}\ndataDirSize={}\ndataLogDir={}\n\
         dataLogSize={}\ntickTime={}\nmaxClientCnxns={}\nminSessionTimeout={}\n\
         maxSessionTimeout={}\nclientPortListenBacklog={backlog}\nserverId={server_id}\n",
        server.client_port(),
        server.secure_client_port(),
        server.snap_dir().display(),
        directory_size(&OsVfs, server.snap_dir()),
        server.log_dir().display(),
        directory_size(&OsVfs, server.log_dir()),
        config.tick_time_ms,
        server.reloadable().max_client_cnxns.unwrap_or(0),
        config.min_session_timeout_ms,
        config.max_session_timeout_ms,
    );
    if config.is_distributed() {
        let members = server.status().members();
        put_member(config, &members, &mut out);
        if !server.status().is_read_only() {
            // No trailing newline, as in Java.
            let _ = write!(out, "membership: \n{}", members.to_text());
        }
    }
    out
}

fn put_member(config: &Config, members: &Membership, out: &mut String) {
    let ensemble = &config.ensemble;
    let me = ensemble.my_id.and_then(|id| members.members.get(&id));
    let addresses = me.map_or(&[][..], |member| &member.addresses);
    let observes = me.map_or(ensemble.role, |member| member.role) == Role::Observer;
    let ports = |port: fn(&PeerAddress) -> u16| {
        addresses.iter().map(|address| port(address).to_string()).collect::<Vec<_>>().join("|")
    };
    let _ = write!(
        out,
        "initLimit={}\nsyncLimit={}\nelectionAlg=3\nelectionPort={}\nquorumPort={}\npeerType={}\n",
        ensemble.init_limit_ticks,
        ensemble.sync_limit_ticks,
        ports(|address| address.election_port),
        ports(|address| address.quorum_port),
        i32::from(observes),
    );
}
