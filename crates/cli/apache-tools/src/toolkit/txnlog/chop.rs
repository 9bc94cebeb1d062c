//! Cuts a copy of a transaction log after a zxid.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;

use command_line::private_file::create_like;
use proto::Zxid;

use super::frames::{Damage, Frames, frame};
use super::name;
use super::record::describe;
use crate::toolkit::java_date::DateFormatter;
use crate::toolkit::{Console, Failure, Settings};

const USAGE: &str = "\
Usage: LogChopper zxid_to_chop_to txn_log_to_chop chopped_filename
    this program will read the txn_log_to_chop file and copy all the transactions
    from it up to (and including) the given zxid into chopped_filename.";

/// `LogChopper`: as `-c` of the toolkit, into a file of any name, and with an exit code.
pub fn run(words: &[String], _: Settings, console: &mut Console<'_>) -> u8 {
    let [zxid, log, target] = words else {
        console.line(USAGE);
        console.flush();
        return INVALID;
    };
    let is_done = chop_to(zxid, log.as_ref(), target.as_ref(), console);
    let is_done = is_done.unwrap_or_else(|reason| {
        console.line(format_args!("Got exception: {reason}"));
        false
    });
    console.flush();
    if is_done { 0 } else { INVALID }
}

const INVALID: u8 = 2;

/// The target is there before the zxid is looked at, as in Java.
fn chop_to(
    zxid: &str,
    log: &Path,
    target: &Path,
    console: &mut Console<'_>,
) -> Result<bool, String> {
    let refused = |path: &Path, error: &io::Error| {
        let text = error.to_string();
        let reason = text.split(" (os error").next().unwrap_or_default();
        format!("{} ({reason})", path.display())
    };
    File::open(log).map_err(|error| refused(log, &error))?;
    if target.is_file() && same_file::is_same_file(log, target).unwrap_or(false) {
        return Err(format!("{} is the log itself; name a new file", target.display()));
    }
    File::create(target).map_err(|error| refused(target, &error))?;
    let number = config::decode_long(zxid);
    let zxid = number.map(Zxid).ok_or_else(|| format!("For input string: \"{zxid}\""))?;
    copy(log, target, zxid, console).map_err(|damage| damage.to_string())
}

/// Copies a log up to and including a zxid (`LogChopper`) into a file beside it.
///
/// As in Java a failure is reported on standard output, and a log that ends with the zxid has nothing
/// to chop. Java then exits with 0 and leaves its copy; after an I/O error or with `is_strict`, this
/// does neither.
pub(super) fn chop(
    path: &Path,
    zxid: &str,
    is_strict: bool,
    console: &mut Console<'_>,
) -> Result<(), Failure> {
    let zxid = config::decode_long(zxid).filter(|zxid| *zxid >= 0).map(Zxid).ok_or_else(|| {
        Failure::runtime(format!(
            "{zxid:?} is not a valid zxid; write it as 0x1f or as the decimal 31"
        ))
    })?;
    let target = path.with_file_name(format!("{}.chopped{}", name(path), zxid.0));
    let copied = copy(path, &target, zxid, console);
    match &copied {
        Ok(true) => return Ok(()),
        Ok(false) => console.line(format_args!("Got exception: Failed to chop {}", name(path))),
        Err(damage) => console.line(format_args!("Got exception: {damage}")),
    }
    if !is_strict && !matches!(copied, Err(Damage::Io(_))) {
        return Ok(());
    }
    // It may not exist.
    let _ = fs::remove_file(&target);
    Err(Failure::runtime(format!("{} was not written", target.display())))
}

/// Whether something was left out.
fn copy(path: &Path, target: &Path, zxid: Zxid, console: &mut Console<'_>) -> Result<bool, Damage> {
    let dates = DateFormatter::system();
    let mut frames = Frames::open(path)?;
    let file = match create_like(path, target) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => File::create(target)?,
        created => created?,
    };
    let mut out = BufWriter::with_capacity(256 << 10, file);
    let header = frames.header()?;
    if !header.is_log() {
        console.error("Invalid magic number in txn log file");
        return Ok(false);
    }
    console.line(header.line());
    out.write_all(&header.0)?;
    let mut count = 0;
    let mut last: Option<Zxid> = None;
    let mut is_there = false;
    while frames.advance()? {
        let stored = frames.checksum();
        let right = frames.computed_checksum();
        if stored != right {
            return Err(Damage::Checksum(stored, right));
        }
        let found = describe(frames.payload(), &dates)?.zxid;
        if !frames.has_end_mark()? {
            console.line("Last transaction was partial.");
            return Err(Damage::Partial);
        }
        is_there |= found == zxid;
        if let Some(gap) = last.and_then(|last| gap(last, found)) {
            console.line(gap);
        }
        last = Some(found);
        if found > zxid {
            if !is_there {
                console.line(format_args!("This log does not contain zxid {:x}", zxid.0));
                return Ok(false);
            }
            console.line(format_args!("Chopping at {:x} new log has {count} records", zxid.0));
            out.flush()?;
            if out.get_ref().metadata()?.is_file() {
                out.get_ref().sync_all()?;
            }
            return Ok(true);
        }
        out.write_all(&frame(stored, frames.payload()))?;
        count += 1;
    }
    console.line(format_args!("EOF reached after {count} txns."));
    Ok(false)
}

/// What is missing between two transactions. The counter of a new epoch begins with 1.
fn gap(last: Zxid, next: Zxid) -> Option<String> {
    let is_same_epoch = next.epoch() == last.epoch();
    let follows = if is_same_epoch { next.0 == last.0 + 1 } else { next.counter() == 1 };
    if follows {
        return None;
    }
    let kind = if is_same_epoch { "intra" } else { "inter" };
    Some(format!("There is {kind}-epoch gap between {:x} and {:x}", last.0, next.0))
}
