//! Reads the history from a server's admin port, and writes to its client port.

use std::time::Duration;

use command_line::{ClientPort, Connection, Moment, Output, TargetArgs, prompt};
use ops::runtime::wait_for;
use proto::Zxid;
use serde_json::{Value, json};

use super::{full_path, history_port, with_session};
use crate::admin::{Admin, Status};
use crate::deletion::Deletion;
use crate::error::{Error, Result, refuse};
use crate::source::Server;
use crate::undelete::{Search, Selection, Target, deletion_id};
use crate::write_back::{self, WriteOptions};

const SESSION_TIMEOUT: Duration = Duration::from_secs(15);

/// Undoes a deletion on a running ensemble. The fields are the options of `oxkeeper undelete`.
#[derive(Debug)]
pub struct RemoteUndelete {
    pub path: String,
    pub list: bool,
    pub deletion: Option<Zxid>,
    pub at: Option<Moment>,
    pub write: WriteOptions,
    pub target: TargetArgs,
}

impl RemoteUndelete {
    pub fn run(self, output: Output) -> Result<()> {
        if self.write.prune && self.at.is_none() {
            refuse!("--prune needs --at; --list shows the zxid before each deletion");
        }
        let mut target = self.target.resolve()?.for_history();
        target.session_timeout.get_or_insert(SESSION_TIMEOUT);
        let path = full_path(&target, &self.path)?;
        let (admin, status) = history_port::choose(&target, output)?;
        // An earlier release, which sends no clock, names its client port only in the status.
        let is_unchecked = !target.has_servers() && status.clock.is_none();
        let port = match is_unchecked {
            true => target.client_port_at(&client_port(&admin, &status), false)?,
            false => wait_for(target.client_port_beside(&admin.url, output))?,
        };
        // Behind a proxy or a port mapping, that port may be another ensemble's.
        if is_unchecked && !history_port::sees_sessions(&admin, &port, output)? {
            return Err(other_server(&admin, &port));
        }
        with_session(&port, output, |connection| {
            let status = connect(&admin, connection, is_unchecked)?;
            let server = Server::new(admin.clone(), &status);
            match self.undelete(&server, &path, connection, output) {
                // The logs of old snapshots may be gone. To know that, the server reads all logs.
                Err(Error::Admin(_)) => {
                    let status = admin.status(&[("gapless", true.to_string())])?;
                    self.undelete(&Server::new(admin.clone(), &status), &path, connection, output)
                }
                result => result,
            }
        })
    }

    fn undelete(
        &self,
        source: &Server,
        path: &str,
        connection: &Connection,
        output: Output,
    ) -> Result<()> {
        let search = Search { source, path, shows_paths: true, output };
        if self.list {
            return print_list(&search.all()?, output);
        }
        let named = self.at.map(Target::At).or(self.deletion.map(Target::Deletion));
        let mut target = named.unwrap_or(Target::ByRule);
        loop {
            match search.select(target)? {
                Selection::One(subtree, origin) => {
                    return write_back::restore(
                        &subtree,
                        &origin,
                        connection,
                        &self.write,
                        true,
                        output,
                    );
                }
                Selection::Several(deletions) => {
                    target = Target::Deletion(self.pick(&deletions, output)?);
                }
            }
        }
    }

    fn pick(&self, deletions: &[Deletion], output: Output) -> Result<Zxid> {
        let is_listed = print_list(deletions, output).is_ok();
        let answer = match is_listed && !self.write.yes && !output.is_json {
            true => prompt::ask("Which deletion (its id, such as 0x1a2b)?"),
            false => None,
        };
        let Some(Ok(id)) = answer.as_deref().map(deletion_id) else {
            refuse!(
                "nothing was changed: {} deletions may be meant. Pick one with --deletion ID, or a \
                 moment with --at",
                deletions.len()
            )
        };
        Ok(id)
    }
}

/// Returns the status once the server has caught up with its leader.
fn connect(admin: &Admin, connection: &Connection, is_unchecked: bool) -> Result<Status> {
    let client = wait_for(connection.connect())?;
    wait_for(client.sync("/")).map_err(command_line::Failure::from)?;
    let status = admin.status(&[("session", client.session().id.0.to_string())])?;
    // The port may have two addresses, and the one that was checked need not be the one in use.
    if is_unchecked && !status.has_session {
        return Err(other_server(admin, &connection.port));
    }
    Ok(status)
}

fn other_server(admin: &Admin, port: &ClientPort) -> Error {
    let (servers, admin) = (&port.servers, admin.name());
    Error::Refused(format!("{servers} is not the client port of {admin}; name that with --servers"))
}

fn print_list(deletions: &[Deletion], output: Output) -> Result<()> {
    let lines: Vec<_> = deletions.iter().map(Deletion::line).collect();
    let text = if lines.is_empty() { "No deletions.".to_owned() } else { lines.join("\n") };
    let listed: Value = deletions.iter().map(Deletion::to_json).collect();
    Ok(output.result(text, &json!({ "total": deletions.len(), "deletions": listed }))?)
}

/// The port on the admin port's host, and at its own address if it is bound to one.
fn client_port(admin: &Admin, status: &Status) -> String {
    let is_elsewhere = |host: &&str| {
        let is_local = |ip: std::net::IpAddr| ip.is_loopback() || ip.is_unspecified();
        *host != "localhost" && !host.parse().is_ok_and(is_local)
    };
    let own = status.client_address.as_deref().filter(is_elsewhere);
    let own =
        own.map(|host| if host.contains(':') { format!("[{host}]") } else { host.to_owned() });
    let hosts = admin.url.host_str().map(str::to_owned).into_iter().chain(own);
    hosts.map(|host| format!("{host}:{}", status.client_port)).collect::<Vec<_>>().join(",")
}
