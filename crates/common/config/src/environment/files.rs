//! The files that the variables become.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use atomic_file::Readers;
use bounded::Limit;

use super::edits::{self, Edits};
use super::settings::Entries;
use super::{GENERATED, removed};
use crate::preflight::is_disk_full;
use crate::static_file::is_member_key;
use crate::{Error, ServerId, escape_non_ascii, parse_properties, read_members, text};

/// Whether the operator has put a file there, as opposed to an earlier start.
pub(super) fn is_provided(path: &Path) -> bool {
    if !bounded::read(path, Limit::Config)
        .is_ok_and(|bytes| text::decode(&bytes).contains(GENERATED))
    {
        return path.exists();
    }
    // Earlier releases kept no record, but wrote the same file into the data directory.
    let comparable = |path: &Path| {
        let mut settings = edits::settings_of(path).ok()??;
        let is_dynamic =
            settings.get("reconfigEnabled").is_some_and(|it| it.eq_ignore_ascii_case("true"));
        settings.retain(|key, _| !(is_dynamic && edits::is_about_members(key)));
        Some(settings)
    };
    let original = data_dir_of(path).and_then(|dir| comparable(&dir.join("conf/zoo.cfg")));
    !edits::record_of(path).exists() && original != comparable(path)
}

pub(super) fn data_dir_of(file: &Path) -> Option<PathBuf> {
    value_in(file, "dataDir").map(PathBuf::from)
}

pub(super) fn value_in(file: &Path, key: &str) -> Option<String> {
    let entries = parse_properties(&bounded::read(file, Limit::Config).ok()?).ok()?;
    entries.iter().find(|entry| entry.key == key).map(|entry| entry.value.trim().to_owned())
}

/// The id in `myid`. An unreadable one is left for the configuration to report.
pub(super) fn keep_or_write_id(data_dir: &Path, id: i64) -> Result<i64, Error> {
    let path = data_dir.join("myid");
    if !path.exists() {
        write(&path, &format!("{id}\n"), false)?;
    }
    Ok(bounded::read(&path, Limit::Value)
        .ok()
        .and_then(|bytes| text::first_line(&bytes).parse().ok())
        .unwrap_or(id))
}

/// Returns the option that names the file.
pub(super) fn write_jaas(data_dir: &Path, text: &str) -> Result<String, Error> {
    let path = data_dir.join("conf/jaas.conf");
    write(&path, text, true)?;
    Ok(format!("-Djava.security.auth.login.config={}", path.display()))
}

/// Writes `entries`, which have the `edits` applied, and the record of what they are without.
pub(super) fn write_config(path: &Path, entries: &Entries, edits: &Edits) -> Result<(), Error> {
    let escape = |text: &str| {
        escape_non_ascii(&text.replace('\\', "\\\\").replace('\n', "\\n").replace('\r', "\\r"))
    };
    let lines = |entries: &Entries| -> String {
        entries
            .list
            .iter()
            .map(|(key, value)| format!("{}={}\n", escape(key), escape(value)))
            .collect()
    };
    let mut generated = Entries { list: entries.list.clone(), ..Entries::default() };
    edits.undo(&mut generated);
    let comments: String = edits.comments.iter().map(|line| format!("{line}\n")).collect();
    let text = format!("{GENERATED} at each start. Edits are kept.\n{comments}{}", lines(entries));
    write(path, &text, false)?;
    write(&edits::record_of(path), &lines(&generated), false)
}

/// The list that reconfigurations have left wins, unless this server is not in it: then it needs
/// the variables to find the ensemble and join again.
pub(super) fn keep_dynamic_list(
    path: &Path,
    entries: &mut Entries,
    id: i64,
    warnings: &mut Vec<String>,
) -> Result<(), Error> {
    let Some(named) = value_in(path, "dynamicConfigFile") else { return Ok(()) };
    // The volume may have been mounted elsewhere before.
    let list_path = path.with_file_name(Path::new(&named).file_name().unwrap_or_default());
    let unreadable = |source| Error::of_file(&list_path, source);
    let list = read_members(&bounded::read(&list_path, Limit::Config).map_err(unreadable)?)?;
    let Some(own) = list.members.get(&ServerId(id)) else {
        if entries.is_true("oxkeeper.bootstrapNeedsAllVoters") {
            warnings.extend(removed::set_aside(path, entries)?);
        }
        return Ok(());
    };
    let own_line = entries.get(&format!("server.{id}")).unwrap_or_default().to_owned();
    let is_moved = |key: &str| {
        is_member_key(key)
            || key == "peerType"
            || own.client.is_some() && key == "clientPort"
            || own.secure_client.is_some() && key.starts_with("secureClientPort")
    };
    entries.list.retain(|(key, _)| !is_moved(key));
    if !own.has_client_address() {
        let parts = ["clientPort", "secureClientPort"].into_iter().zip(own_line.split(';').skip(1));
        for (key, address) in parts.filter(|(_, address)| !address.is_empty()) {
            entries.set_default(key, address.rsplit(':').next().unwrap_or(address));
        }
    }
    entries.set("dynamicConfigFile", list_path.display());
    Ok(())
}

/// Replaces a file atomically: it may name the only copy of the server list.
fn write(path: &Path, text: &str, is_secret: bool) -> Result<(), Error> {
    let dir = path.parent().unwrap_or(Path::new("."));
    let attempt = || -> io::Result<()> {
        fs::create_dir_all(dir)?;
        let readers = if is_secret { Readers::Owner } else { Readers::Usual };
        atomic_file::replace(path, text.as_bytes(), readers).map(drop)
    };
    // A restart on a full volume has to get as far as the purge.
    let is_needless = |error: &io::Error| {
        is_disk_full(error)
            && bounded::read(path, Limit::Config).is_ok_and(|old| old == text.as_bytes())
    };
    let written = attempt().or_else(|error| if is_needless(&error) { Ok(()) } else { Err(error) });
    written.map_err(|error| Error::Datadir {
        reason: format!(
            "Cannot write {}: {error}. Give this user write permission for the volume, or set \
             ZOO_DATA_DIR and ZOO_DATA_LOG_DIR",
            path.display()
        ),
    })
}
