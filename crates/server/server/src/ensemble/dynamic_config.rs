//! Writes the dynamic configuration files of an ensemble with `reconfigEnabled`.
//!
//! ```text
//!  zoo.cfg ── dynamicConfigFile ──► zoo.cfg.dynamic.<version>   committed
//!                                   zoo.cfg.dynamic.next        pending, perhaps committed elsewhere
//! ```
//!
//! Each file is replaced atomically, in this order: the committed list, `zoo.cfg`, the pending list.
//! So after a crash at any point, a restart finds a committed configuration and its successor.
//!
//! Source: `QuorumPeerConfig.writeDynamicConfig`, `editStaticConfig`, `backupOldConfig`.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bounded::Limit;
use config::{Config, Member, ServerId, Source};
use membership::{Configuration, View};
use storage::vfs::{OpenMode, OsVfs, Vfs};
use tracing::{info, warn};

/// The files around one `zoo.cfg`.
#[derive(Debug)]
pub(crate) struct DynamicConfigFiles {
    vfs: Arc<dyn Vfs>,
    main: PathBuf,
    me: ServerId,
    /// The committed version, which `zoo.cfg` names.
    committed_version: i64,
}

impl DynamicConfigFiles {
    /// `None` if reconfiguration is disabled or there is no configuration file.
    pub(crate) fn of(config: &Config) -> Option<Self> {
        let Source::File(main) = &config.source else { return None };
        let ensemble = &config.ensemble;
        let me = ensemble.my_id.filter(|_| ensemble.reconfig_enabled)?;
        let vfs = Arc::new(OsVfs);
        let committed_version = ensemble.configured_version;
        let files = DynamicConfigFiles { vfs, main: main.clone(), me, committed_version };
        if ensemble.dynamic_config_file.is_none() {
            files.back_up();
        }
        Some(files)
    }

    /// Backs up `zoo.cfg` before its server lines move to a dynamic file.
    fn back_up(&self) {
        let copied = self.read(&self.main).and_then(|text| self.replace(".bak", &text));
        if let Err(error) = copied {
            info!("Cannot back up {}: {error}", self.main.display());
        }
    }

    /// Writes the view. A failure is only logged, because the data directory has it too.
    pub(crate) fn update(&mut self, view: &View) {
        if let Err(error) = self.write(view) {
            warn!(
                "Cannot write the dynamic configuration next to {} ({error}). This server keeps the \
                 server list in dataDir; copy it into the configuration before a rollback",
                self.main.display()
            );
        }
    }

    fn write(&mut self, view: &View) -> io::Result<()> {
        let committed = view.committed();
        if committed.version() > self.committed_version {
            let name = format!(".dynamic.{:x}", committed.version());
            self.replace(&name, lines(committed, false).as_bytes())?;
            let own = committed.list().members.get(&self.me);
            let text = self.read(&self.main)?;
            let text = rewrite_main_file(&text, &canonical(&self.beside(&name)), own)?;
            self.replace("", &text)?;
            self.committed_version = committed.version();
            info!("Dynamic configuration version {:x} is committed", committed.version());
        }
        match view.pending() {
            Some(pending) => self.replace(".dynamic.next", lines(pending, true).as_bytes()),
            None => self.remove(".dynamic.next"),
        }
    }

    fn beside(&self, suffix: &str) -> PathBuf {
        let mut name = self.main.clone().into_os_string();
        name.push(suffix);
        name.into()
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = self.vfs.open(path, OpenMode::Read)?;
        let len = file.len()?;
        Limit::Config.check(len)?;
        let mut text = vec![0; len as usize];
        let mut done = 0;
        while done < text.len() {
            match file.read_at(&mut text[done..], done as u64)? {
                0 => text.truncate(done),
                count => done += count,
            }
        }
        Ok(text)
    }

    /// Replaces a file atomically.
    fn replace(&self, suffix: &str, text: &[u8]) -> io::Result<()> {
        let path = self.beside(suffix);
        let tmp = self.beside(&format!("{suffix}.tmp"));
        let mut file = self.vfs.open(&tmp, OpenMode::Create)?;
        // The main file and its backup may hold passwords. Some file systems have no permissions to set.
        if matches!(suffix, "" | ".bak") {
            let _ = self.vfs.copy_permissions(&self.main, &tmp);
        }
        file.write_all_at(text, 0)?;
        file.sync_data()?;
        drop(file);
        self.vfs.rename(&tmp, &path)?;
        self.vfs.sync_dir(folder(&path))
    }

    fn remove(&self, suffix: &str) -> io::Result<()> {
        let path = self.beside(suffix);
        // A read-only file system refuses to remove even a missing file.
        match self.vfs.metadata(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            _ => self.vfs.remove(&path).and_then(|()| self.vfs.sync_dir(folder(&path))),
        }
    }
}

fn folder(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// The canonical path, as in Java; with forward slashes, which need no escaping.
fn canonical(path: &Path) -> String {
    let path = path.canonicalize().or_else(|_| std::path::absolute(path));
    path.map(|path| path.display().to_string().replace('\\', "/")).unwrap_or_default()
}

/// The content of a dynamic file: sorted lines without a trailing newline.
fn lines(configuration: &Configuration, with_version: bool) -> String {
    let text = configuration.text().as_str();
    let mut lines: Vec<&str> =
        text.lines().filter(|line| with_version || !line.starts_with("version=")).collect();
    lines.sort_unstable();
    lines.join("\n")
}

/// Rewrites the main file to name the dynamic file instead of listing servers. Unlike Java, this
/// keeps all other lines and comments.
fn rewrite_main_file(text: &[u8], list: &str, own: Option<&Member>) -> io::Result<Vec<u8>> {
    let has_client = own.is_some_and(|own| own.client.is_some());
    let has_secure_client = own.is_some_and(|own| own.secure_client.is_some());
    let entries = config::parse_properties(text).map_err(io::Error::other)?;
    let is_moved = |key: &str| {
        let moved = ["server.", "group", "weight", "dynamicConfigFile", "peerType"];
        moved.iter().any(|start| key.starts_with(start))
            || has_client && key.starts_with("clientPort")
            || has_secure_client && key.starts_with("secureClientPort")
    };
    let gone = entries.iter().chain(entries.overwritten()).filter(|entry| is_moved(&entry.key));
    let gone: Vec<usize> = gone.map(|entry| entry.line as usize).collect();
    let mut kept = Vec::with_capacity(text.len() + list.len());
    let mut is_dropped = false;
    let mut is_continued = false;
    for (at, line) in config::text::lines(text).iter().enumerate() {
        is_dropped = gone.contains(&(at + 1)) || is_continued && is_dropped;
        let backslashes = line.iter().rev().take_while(|byte| **byte == b'\\').count();
        is_continued = backslashes % 2 == 1;
        if !is_dropped {
            kept.extend_from_slice(line);
            kept.push(b'\n');
        }
    }
    if kept.ends_with(b"\\\n") {
        // The last line would continue into the new one.
        kept.push(b'\n');
    }
    let list = config::escape_non_ascii(list);
    kept.extend_from_slice(format!("dynamicConfigFile={list}\n").as_bytes());
    Ok(kept)
}

#[cfg(test)]
mod tests {
    use storage::vfs::{Crash, MemVfs};
    use zab::wire::ConfigText;

    use super::*;

    const MAIN: &str = "# ours\ntickTime=2000\nclientPort=2181\nserver.1=a:1:2\nserver.2=\\\n  b:1:2\n\
                        initLimit=10\npeerType=participant";

    fn configuration(server: &str, version: i64) -> Configuration {
        let text = format!("server.2=b:1:2\nserver.1={server}\nversion={version:x}");
        Configuration::read(&ConfigText::new(&text)).expect("a list")
    }

    fn files(vfs: &MemVfs, committed_version: i64) -> DynamicConfigFiles {
        let vfs = Arc::new(vfs.clone());
        let main = "/conf/zoo.cfg".into();
        DynamicConfigFiles { vfs, main, me: ServerId(1), committed_version }
    }

    fn text(vfs: &MemVfs, name: &str) -> Option<String> {
        vfs.read(format!("/conf/{name}")).ok().map(|text| String::from_utf8(text).expect("text"))
    }

    fn start() -> MemVfs {
        let vfs = MemVfs::new();
        vfs.create_dir_all(Path::new("/conf")).expect("a folder");
        vfs.put("/conf/zoo.cfg", MAIN.as_bytes());
        vfs.sync_dir(Path::new("/conf")).expect("a folder");
        vfs
    }

    #[test]
    fn a_list_moves_to_its_own_file() {
        let vfs = start();
        let mut files = files(&vfs, 0);
        let old = configuration("a:1:2", 0);
        let new = configuration("a:1:2;2181", 0x1_0000_0000);
        let proposed = View::new(old, Some(new.clone()));
        files.write(&proposed).expect("written");
        let next = "server.1=a:1:2:participant;0.0.0.0:2181\nserver.2=b:1:2:participant\n\
                    version=100000000";
        assert_eq!(text(&vfs, "zoo.cfg.dynamic.next").as_deref(), Some(next));
        assert_eq!(text(&vfs, "zoo.cfg").as_deref(), Some(MAIN));
        files.write(&View::new(new, None)).expect("written");
        let list = next.trim_end_matches("\nversion=100000000");
        assert_eq!(text(&vfs, "zoo.cfg.dynamic.100000000").as_deref(), Some(list));
        assert_eq!(text(&vfs, "zoo.cfg.dynamic.next"), None);
        let main = "# ours\ntickTime=2000\ninitLimit=10\n\
                    dynamicConfigFile=/conf/zoo.cfg.dynamic.100000000\n";
        assert_eq!(text(&vfs, "zoo.cfg").as_deref(), Some(main));
    }

    #[test]
    fn an_untidy_main_file_keeps_its_other_settings() {
        for ending in ["\r\n", "\r"] {
            let main = ["\u{feff}server.1=a:1:2", "tickTime=2000", "initLimit=10\\"].join(ending);
            let written = rewrite_main_file(main.as_bytes(), "/数/list", None).expect("rewritten");
            let want = "tickTime=2000\ninitLimit=10\\\n\ndynamicConfigFile=/\\u6570/list\n";
            assert_eq!(String::from_utf8(written).expect("text"), want);
        }
    }

    /// The committed and pending versions that a restart would find.
    fn found(vfs: &MemVfs) -> (i64, Option<i64>) {
        let main = text(vfs, "zoo.cfg").expect("a main file");
        let named = main.lines().find_map(|line| line.strip_prefix("dynamicConfigFile="));
        let committed_version = match named {
            None => {
                assert_eq!(main, MAIN);
                0
            }
            Some(path) => {
                assert!(vfs.read(path).expect("its list").starts_with(b"server.1="));
                config::config_version_of_name(Path::new(path)).expect("a version")
            }
        };
        let next = text(vfs, "zoo.cfg.dynamic.next").map(|next| {
            let version = next.lines().last().and_then(|line| line.strip_prefix("version="));
            i64::from_str_radix(version.expect("a whole file"), 16).expect("a version")
        });
        (committed_version, next.filter(|next| *next > committed_version))
    }

    #[test]
    fn a_tls_port_in_the_list_leaves_the_main_file() {
        let list = configuration("a:1:2;;2282", 9);
        let own = list.list().members.get(&ServerId(1));
        let written = rewrite_main_file(b"clientPort=2181\nsecureClientPort=2281", "list", own);
        assert_eq!(written.expect("rewritten"), b"clientPort=2181\ndynamicConfigFile=list\n");
    }

    #[test]
    fn a_crash_anywhere_leaves_a_list_and_its_successor() {
        let first = configuration("a:1:2", 5);
        let second = configuration("a:3:4", 9);
        let steps = [
            View::new(configuration("a:1:2", 0), Some(first.clone())),
            View::new(first.clone(), None),
            View::new(first, Some(second.clone())),
            View::new(second, None),
        ];
        let allowed = [(0, None), (0, Some(5)), (5, None), (5, Some(9)), (9, None)];
        for call in 0.. {
            let vfs = start();
            let before = vfs.calls();
            vfs.stop_at(before + call);
            let mut files = files(&vfs, 0);
            let done = steps.iter().take_while(|view| files.write(view).is_ok()).count();
            for how in [Crash::KeepAll, Crash::LoseUnsynced, Crash::Torn(call)] {
                let left = vfs.crash(how);
                let got = found(&left);
                let at = allowed.iter().position(|state| *state == got);
                assert!(
                    at.is_some_and(|at| at >= done && at <= done + 1),
                    "{call}: {got:?} {done}"
                );
            }
            if done == steps.len() {
                return assert!(call > 20);
            }
        }
    }
}
