//! All nodes and sessions of a snapshot (`SnapshotFormatter`).

use std::path::{Path, absolute};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use proto::Zxid;

use super::json;
use super::znodes::{ROOT, Step, Znode, Znodes};
use crate::toolkit::java_date::DateFormatter;
use crate::toolkit::{Console, Failure, Settings, finish};

const USAGE: &str = "\
USAGE: SnapshotFormatter [-d|-json] snapshot_file
       -d dump the data for each znode
       -json dump znode info in json format";
const CONFLICTING_OPTIONS: &str =
    "Cannot specify both data dump (-d) and json mode (-json) in same call";

/// Runs the tool with its arguments and returns its exit code.
pub fn run(words: &[String], _: Settings, console: &mut Console<'_>) -> u8 {
    let result = show(words, console);
    finish(result, console)
}

fn show(words: &[String], console: &mut Console<'_>) -> Result<(), Failure> {
    let is_option = |word: &&String| matches!(word.as_str(), "-d" | "-json");
    let options = words.iter().take_while(is_option).count();
    let (options, files) = words.split_at(options);
    let [file] = files else { return Err(Failure::invocation(USAGE)) };
    let has = |option: &str| options.iter().any(|word| word == option);
    let path = Path::new(file);
    check_file(path)?;
    match (has("-d"), has("-json")) {
        (true, true) => return Err(Failure::invocation(CONFLICTING_OPTIONS)),
        (_, true) => json::print(&Znodes::load(path, false)?, console),
        (shows_data, false) => {
            let znodes = Znodes::load(path, shows_data)?;
            print(&znodes, shows_data, path, console);
        }
    }
    Ok(())
}

/// `ZKUtil.validateFileInput`.
fn check_file(path: &Path) -> Result<(), Failure> {
    let full = absolute(path).unwrap_or_else(|_| path.to_owned());
    let full = full.display();
    Err(Failure::invocation(match path.metadata() {
        Err(_) => format!("File '{full}' does not exist."),
        Ok(_) if std::fs::File::open(path).is_err() => {
            format!("Read permission is denied on the file '{full}'")
        }
        Ok(file) if file.is_dir() => format!("'{full}' is a directory. it must be a file."),
        Ok(_) => return Ok(()),
    }))
}

fn print(znodes: &Znodes, shows_data: bool, path: &Path, console: &mut Console<'_>) {
    let dates = DateFormatter::system();
    let mut last_zxid = zxid_in_name(path);
    console.line(format_args!("ZNode Details (count={}):", znodes.count()));
    znodes.walk(ROOT, "/", |step| {
        if let Step::Enter { at, path, .. } = step {
            let node = znodes.node(at);
            last_zxid = last_zxid.max(node.stat.mzxid).max(node.stat.pzxid);
            print_node(node, path, shows_data, &dates, console);
        }
    });
    console.line("----");
    console.line("Session Details (sid, timeout, ephemeralCount):");
    for (id, timeout_ms, ephemerals) in znodes.sessions() {
        console.line(format_args!("{:#016x}, {timeout_ms}, {ephemerals}", id.0));
    }
    console.line(format_args!("----\nLast zxid: 0x{:x}", last_zxid.0));
}

fn zxid_in_name(path: &Path) -> Zxid {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    storage::zxid_of(&name, "snapshot").unwrap_or(Zxid(-1))
}

fn print_node(
    node: &Znode,
    path: &str,
    shows_data: bool,
    dates: &DateFormatter,
    console: &mut Console<'_>,
) {
    let stat = &node.stat;
    console.print(format_args!(
        "----\n{path}\n  cZxid = {:#016x}\n  ctime = {}\n  mZxid = {:#016x}\n  mtime = {}\n  \
         pZxid = {:#016x}\n  cversion = {}\n  dataVersion = {}\n  aclVersion = {}\n  \
         ephemeralOwner = {:#016x}\n",
        stat.czxid.0,
        dates.long(stat.ctime_ms),
        stat.mzxid.0,
        dates.long(stat.mtime_ms),
        stat.pzxid.0,
        stat.cversion,
        stat.version,
        stat.aversion,
        stat.ephemeral_owner,
    ));
    if shows_data {
        let data = BASE64_STANDARD.encode(node.data.as_deref().unwrap_or_default());
        console.line(format_args!("  data = {data}"));
    } else {
        console.line(format_args!("  dataLength = {}", node.data_len));
    }
}
