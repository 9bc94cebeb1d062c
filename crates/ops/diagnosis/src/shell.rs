//! The shell commands that findings suggest. They run from any directory, with any file name.

use std::net::IpAddr;
use std::path::{Path, absolute};

pub(crate) use ops::shell_word as quote;

use crate::evidence::{ConfigFile, Installation, Server, User};

/// The absolute path as one word.
pub(crate) fn path(path: &Path) -> String {
    let whole = absolute(path).unwrap_or_else(|_| path.to_owned());
    quote(&whole.to_string_lossy()).into_owned()
}

/// Runs `command` on `host`, which may be this machine.
pub(crate) fn on(host: &str, command: &str) -> String {
    let is_here = host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    if is_here { command.to_owned() } else { format!("ssh -- {} {}", quote(host), quote(command)) }
}

/// Tests a TCP port. Many hosts have no `nc`.
pub(crate) fn probe_port(host: &str, port: u16) -> String {
    let connect = "timeout 3 bash -c ': </dev/tcp/$0/$1'";
    format!("{connect} {} {port} && echo open || echo closed", quote(host))
}

/// Shows which process listens on a port.
pub(crate) fn show_listener(port: u16) -> String {
    format!("ss -ltnp 'sport = :{port}'")
}

/// Shows the address of a host name, or else the file in which it is missing.
pub(crate) fn show_address(host: &str) -> String {
    format!("getent hosts -- {} || cat /etc/hosts", quote(host))
}

/// Shows a file with line numbers.
pub(crate) fn show_file(file: &Path) -> String {
    format!("cat -n {}", path(file))
}

/// Shows these fields of the certificate that a port presents.
pub(crate) fn show_certificate(address: &str, fields: &str) -> String {
    let address = quote(address);
    format!("openssl s_client -connect {address} < /dev/null | openssl x509 -noout {fields}")
}

/// Moves `file` into the directory `to` without overwriting anything.
pub(crate) fn move_into(file: &Path, to: &Path) -> String {
    format!("mkdir -p {to} && mv -n {} {to}/", path(file), to = path(to))
}

impl Installation {
    /// Runs this program; `words` are quoted already.
    pub(crate) fn oxkeeper(&self, words: &str) -> String {
        if self.is_on_path {
            format!("oxkeeper {words}")
        } else {
            format!("{} {words}", path(&self.program))
        }
    }

    /// Sends a four-letter word.
    pub(crate) fn query(&self, server: &Server, word: &str) -> String {
        self.oxkeeper(&server.four_letter_command(word))
    }

    /// One simple command, with `sudo` where that is needed and installed.
    pub(crate) fn as_root(&self, command: &str) -> String {
        if self.user.is_root() || !self.has_sudo {
            command.to_owned()
        } else {
            format!("sudo {command}")
        }
    }

    /// Runs `oxkeeper doctor` with options that change the configuration.
    pub(crate) fn edit(&self, config: &ConfigFile, options: &str, needs_root: bool) -> String {
        let words = format!("doctor {options} {}", path(&config.path));
        if config.is_writable && !needs_root {
            self.oxkeeper(&words)
        } else {
            // sudo has a PATH of its own.
            self.as_root(&format!("{} {words}", path(&self.program)))
        }
    }

    /// Sets a key.
    pub(crate) fn set(&self, config: &ConfigFile, key: &str, value: &str) -> String {
        self.edit(config, &format!("--set {}", quote(&format!("{key}={value}"))), false)
    }

    /// Starts, stops or restarts the server of `config`; `None` without `zkServer.sh`.
    pub(crate) fn control(&self, action: &str, config: &ConfigFile) -> Option<String> {
        if self.is_service {
            return Some(self.as_root(&format!("systemctl {action} zookeeper")));
        }
        let script = self.server_script()?;
        let mut command = format!("{} {action} {}", path(&script), path(&config.path));
        let data = config.directory("dataDir");
        // A server started as root leaves files that its own user cannot write.
        if let Some(owner) = data.and_then(|data| data.owner.as_ref()) {
            command = self.as_user(owner, command);
        }
        Some(match data.and_then(|data| data.start_dir.as_ref()) {
            Some(dir) => format!("(cd {} && {command})", path(dir)),
            None => command,
        })
    }

    /// Stops the server of `config`, if `zkServer.sh` or systemd runs it, before `command`.
    pub(crate) fn stopped(&self, config: &ConfigFile, command: String) -> String {
        match self.control("stop", config).filter(|_| config.process.is_some()) {
            Some(stop) => format!("{stop} && {command}"),
            None => command,
        }
    }

    /// Starts the server of another host, which is assumed to be installed like this one.
    pub(crate) fn start_on(&self, host: &str, config: Option<&ConfigFile>) -> Option<String> {
        let config = config.filter(|_| !self.is_service)?;
        let script = self.server_script()?;
        Some(on(host, &format!("{} start {}", path(&script), path(&config.path))))
    }

    fn as_user(&self, user: &User, command: String) -> String {
        if user.is_root() || *user == self.user {
            return command;
        }
        self.as_root(&match &user.name {
            Some(name) => format!("runuser -u {} -- {command}", quote(name)),
            None => format!("setpriv --reuid {0} --regid {0} --clear-groups {command}", user.uid),
        })
    }
}
