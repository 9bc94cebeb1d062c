//! The support bundle: what somebody else needs for a diagnosis, without secrets.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use jiff::Timestamp;
use tar::{Builder, Header};

use crate::evidence::{Evidence, Server};
use crate::system::private_file;
use crate::{Report, secrets};

/// How much of a log file's end goes into the bundle.
const TAIL_BYTES: u64 = 256 << 10;
const LOGS_MAX: usize = 6;

/// Whether a file is empty or an earlier bundle. A tar file begins with the name of its first entry.
fn is_replaceable(path: &Path) -> io::Result<bool> {
    let file = File::open(path)?;
    let is_empty = file.metadata()?.len() == 0;
    let mut name = [0; 100];
    let is_archive = GzDecoder::new(file).read_exact(&mut name).is_ok();
    Ok(is_empty || is_archive && String::from_utf8_lossy(&name).contains("report.txt"))
}

/// Writes the support bundle: configurations and logs with secrets redacted, server responses, file
/// listings, the events and the report. It contains no node data.
pub fn write(path: &Path, evidence: &Evidence, report: &Report, events: &str) -> io::Result<()> {
    if path.is_file() && !is_replaceable(path)? {
        return Err(io::Error::other("it exists and is no support bundle; name another file"));
    }
    let file = private_file().write(true).create(true).truncate(true).open(path)?;
    let mut bundle = Bundle(Builder::new(GzEncoder::new(file, Compression::default())));
    bundle.add("report.txt", &report.to_string())?;
    bundle.add("report.json", &report.to_json())?;
    bundle.add("events.txt", events)?;
    for (at, config) in evidence.configs.iter().enumerate() {
        let text = config::secrets::hide_in_file(&config.text);
        bundle.add(&format!("config/{at}-{}", name(&config.path)), &text)?;
    }
    for server in &evidence.servers {
        bundle.add_server(server)?;
    }
    for (at, data) in evidence.data.iter().enumerate() {
        let mut list = String::new();
        for file in &data.files {
            let time = Timestamp::from_second(file.modified_s).unwrap_or_default();
            let mode = file.mode;
            let owner = file.owner;
            let len = file.len;
            let _ = writeln!(list, "{mode:o} {owner} {len:>12} {time} {}", file.path.display());
        }
        bundle.add(&format!("files/{at}.txt"), &list)?;
    }
    for (at, log) in logs(evidence).iter().enumerate() {
        bundle.add(&format!("logs/{at}-{}", name(log)), &tail(log)?)?;
    }
    bundle.0.into_inner()?.finish()?.flush()
}

struct Bundle(Builder<GzEncoder<File>>);

impl Bundle {
    fn add_server(&mut self, server: &Server) -> io::Result<()> {
        let folder = server.address().replace([':', '[', ']'], "_");
        self.add(&format!("servers/{folder}/reach.txt"), &server.reach.to_string())?;
        for (word, answer) in &server.responses {
            self.add(&format!("servers/{folder}/{word}.txt"), answer)?;
        }
        Ok(())
    }

    fn add(&mut self, name: &str, text: &str) -> io::Result<()> {
        let text = secrets::remove(text);
        let mut header = Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(0o600);
        header.set_mtime(Timestamp::now().as_second().unsigned_abs());
        self.0.append_data(&mut header, format!("oxkeeper-doctor/{name}"), text.as_bytes())
    }
}

/// The newest logs of the servers, where the scripts put them.
fn logs(evidence: &Evidence) -> Vec<PathBuf> {
    let beside = |path: &PathBuf| Some(path.parent()?.parent()?.join("logs"));
    let usual =
        evidence.configs.iter().filter_map(|config| beside(&config.path.canonicalize().ok()?));
    newest_logs(evidence.installation.log_dir.clone().into_iter().chain(usual))
}

/// The newest log files in these directories, oldest first.
pub(crate) fn newest_logs(folders: impl IntoIterator<Item = PathBuf>) -> Vec<PathBuf> {
    let folders: BTreeSet<PathBuf> = folders.into_iter().collect();
    let files = folders.iter().filter_map(|folder| fs::read_dir(folder).ok()).flatten().flatten();
    let is_log = |path: &PathBuf| path.extension().is_some_and(|end| end == "out" || end == "log");
    let mut logs: Vec<PathBuf> = files.map(|file| file.path()).filter(is_log).collect();
    logs.sort_by_key(|path| fs::metadata(path).and_then(|meta| meta.modified()).ok());
    logs.split_off(logs.len().saturating_sub(LOGS_MAX))
}

/// The beginning and the end of a log file.
pub(crate) fn ends(path: &Path) -> io::Result<String> {
    let mut head = Vec::new();
    File::open(path)?.take(TAIL_BYTES).read_to_end(&mut head)?;
    Ok(format!("{}\n{}", String::from_utf8_lossy(&head), tail(path)?))
}

fn tail(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let len = file.metadata()?.len();
    file.seek(SeekFrom::Start(len.saturating_sub(TAIL_BYTES)))?;
    let mut bytes = Vec::new();
    file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
