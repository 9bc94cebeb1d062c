//! Checks before a start that touch the disk or ask the resolver.

use std::fs::{self, File};
use std::io;
use std::net::{Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};

use crate::{Config, Error, ListenAddress, Note, Origin};

/// Checks that the data directories are usable and that host names resolve. Creates missing
/// directories unless `datadir.autocreate=false`. Non-fatal problems are returned as notes.
pub fn check(config: &Config) -> Result<Vec<Note>, Error> {
    data_directories(config)?;
    let mut notes = my_id(config)?;
    listener(config, &config.listeners.plain, "clientPortAddress")?;
    listener(config, &config.listeners.secure, "secureClientPortAddress")?;
    notes.extend(unresolved_members(config));
    Ok(notes)
}

/// The socket addresses of a listener, in the resolver's order. Without a host that is
/// `[::]` alone; bind it for IPv4 too.
pub fn resolve(address: &ListenAddress) -> io::Result<Vec<SocketAddr>> {
    match address.host.as_deref() {
        None => Ok(vec![SocketAddr::from((Ipv6Addr::UNSPECIFIED, address.port))]),
        Some(host) => Ok(net::lookup(host, address.port)?.collect()),
    }
}

/// Whether a server that is told to listen on `own` may stand in the member list with
/// `listed`: the names lead to one address, or `own` is every address and the ports are
/// alike. Names that do not resolve are compared as they stand.
pub(crate) fn agree(own: &ListenAddress, listed: &ListenAddress) -> bool {
    // No reason to ask the resolver, which may be slow.
    if own == listed {
        return true;
    }
    let (Ok(own_addresses), Ok(listed_addresses)) = (resolve(own), resolve(listed)) else {
        let host = |address: &ListenAddress| address.host.as_deref().map(str::to_lowercase);
        return own.port == listed.port && host(own) == host(listed);
    };
    if own_addresses.iter().any(|address| address.ip().is_unspecified()) {
        return own.port == listed.port;
    }
    own_addresses.iter().any(|address| listed_addresses.contains(address))
}

/// Both `version-2` directories exist, can be written, and do not hold each other's
/// files.
pub fn data_directories(config: &Config) -> Result<(), Error> {
    let log_dir = config.data_log_dir.join("version-2");
    let snap_dir = config.data_dir.join("version-2");
    directory(config, &log_dir, "data")?;
    directory(config, &snap_dir, "snap")?;
    if log_dir != snap_dir && !same_file::is_same_file(&log_dir, &snap_dir).unwrap_or(false) {
        // Java calls this LogDirContentCheck and SnapDirContentCheck (ZOOKEEPER-2967).
        refuse_files(&log_dir, "snapshot.", "Log directory has snapshot files", "dataDir")?;
        refuse_files(&snap_dir, "log.", "Snapshot directory has log files", "dataLogDir")?;
    }
    Ok(())
}

/// The files hold every value, whatever its ACL, so accounts outside the group get no access.
fn create_closed(dir: &Path) -> io::Result<()> {
    dir.parent().map_or(Ok(()), fs::create_dir_all)?;
    let mut builder = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o770);
    builder.recursive(true).create(dir)
}

fn directory(config: &Config, dir: &Path, what: &str) -> Result<(), Error> {
    let refuse = |reason: String| Err(Error::Datadir { reason });
    if !dir.exists() {
        if !config.storage.autocreate_directories {
            return refuse(format!(
                "Missing {what} directory {}, automatic data directory creation is disabled \
                 (zookeeper.datadir.autocreate is false). Please create this directory manually.",
                dir.display()
            ));
        }
        if let Err(source) = create_closed(dir) {
            return refuse(format!(
                "Unable to create {what} directory {}: {source}. Check that its parent exists \
                 and that this user may write there",
                dir.display()
            ));
        }
    }
    match write_probe(dir) {
        Ok(()) => Ok(()),
        Err(source) => refuse(format!(
            "Cannot write to {what} directory {}: {source}. Give this user write permission, or \
             name another directory",
            dir.display()
        )),
    }
}

/// Permissions alone do not tell about read-only mounts. A full disk passes: the server may be able to
/// purge, and a full XFS does not even create an empty file.
fn write_probe(dir: &Path) -> io::Result<()> {
    let probe = dir.join(format!(".write-probe.{}", std::process::id()));
    match File::create(&probe) {
        Ok(_) => fs::remove_file(&probe),
        Err(error) if is_disk_full(&error) => Ok(()),
        Err(error) => Err(error),
    }
}

pub(crate) fn is_disk_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

fn refuse_files(dir: &Path, prefix: &str, sentence: &str, key: &str) -> Result<(), Error> {
    match first_file(dir, prefix) {
        None => Ok(()),
        Some(file) => Err(Error::Datadir {
            reason: format!(
                "{sentence}. Check if dataLogDir and dataDir configuration is correct: {} belongs \
                 under {key}",
                file.display()
            ),
        }),
    }
}

/// A file whose name is the prefix and a hexadecimal number, and perhaps more.
fn first_file(dir: &Path, prefix: &str) -> Option<PathBuf> {
    let fits = |name: &str| {
        let number = name.strip_prefix(prefix)?.split('.').next()?;
        u64::from_str_radix(number, 16).ok()
    };
    // A directory that cannot be listed fails later, by name.
    let entries = fs::read_dir(dir).ok()?;
    let mut files: Vec<PathBuf> = entries
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|path| path.file_name().and_then(|name| fits(name.to_str()?)).is_some())
        .collect();
    files.sort();
    files.into_iter().next()
}

/// Whether `myid` fits the list of servers.
pub fn my_id(config: &Config) -> Result<Vec<Note>, Error> {
    let Some(id) = config.ensemble.my_id else { return Ok(Vec::new()) };
    let file = config.data_dir.join("myid");
    let members = &config.ensemble.membership.members;
    let known = config.ensemble.own_member().is_some();
    if config.is_distributed() && !known {
        let listed: Vec<String> = members.keys().map(|id| format!("server.{id}")).collect();
        return Err(Error::Unusable {
            origin: Origin::File { path: file, line: 1 },
            key: "myid".to_owned(),
            value: id.to_string(),
            reason: format!(
                "My id {id} not in the peer list. It must be one of {}",
                listed.join(", ")
            ),
        });
    }
    let mut notes = Vec::new();
    if !known && !members.is_empty() {
        notes.push(Note::Ensemble(format!(
            "{} holds the id {id}, but the configuration lists no server.{id}. A standalone \
             server does not need it",
            file.display()
        )));
    }
    if !(1..=255).contains(&id.0) {
        notes.push(Note::Ensemble(format!(
            "{} holds the id {id}, but a server id should be from 1 to 255: session ids hold its \
             low 8 bits only",
            file.display()
        )));
    }
    Ok(notes)
}

/// Whether `host` is the name in this member's own `server.N` line. The server waits for that name
/// to resolve; any other unknown name to listen on is an error.
pub fn is_own_host(config: &Config, host: &str) -> bool {
    let own = config.ensemble.own_member().filter(|_| config.is_distributed());
    own.is_some_and(|own| own.addresses.iter().any(|own| own.host.eq_ignore_ascii_case(host)))
}

fn listener(config: &Config, address: &Option<ListenAddress>, key: &str) -> Result<(), Error> {
    let Some(address) = address else { return Ok(()) };
    let host = address.host.as_deref().unwrap_or_default();
    if is_own_host(config, host) {
        return Ok(());
    }
    let unknown = |why: String| Error::Whole {
        path: "the configuration".to_owned(),
        reason: format!(
            "{key}={host}: the host does not resolve ({why}). Use a name that resolves on this \
             machine, or an IP address"
        ),
    };
    match resolve(address) {
        Ok(addresses) if addresses.is_empty() => Err(unknown("no address".to_owned())),
        Ok(_) => Ok(()),
        Err(source) => Err(unknown(source.to_string())),
    }
}

/// Only a warning, as in Java: the name may resolve later.
fn unresolved_members(config: &Config) -> Vec<Note> {
    let mut notes = Vec::new();
    if !config.is_distributed() {
        return notes;
    }
    for member in config.ensemble.membership.members.values() {
        for address in &member.addresses {
            if let Err(source) = net::lookup(address.host.as_str(), address.quorum_port) {
                notes.push(Note::Ensemble(format!(
                    "server.{}: the host {} does not resolve ({source}). The lookup is retried at \
                     each connection attempt",
                    member.id, address.host
                )));
            }
        }
    }
    notes
}
