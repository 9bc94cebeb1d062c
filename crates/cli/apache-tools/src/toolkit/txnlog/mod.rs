//! Prints, repairs and cuts transaction logs (`TxnLogToolkit`).

mod chop;
mod dump;
mod frames;
pub(crate) mod record;
mod repair;

pub use chop::run as chopper;

use std::fs::File;
use std::path::Path;

use crate::commons_cli::{Grammar, flag, value};
use crate::toolkit::{Console, Failure, Settings, finish};

const GRAMMAR: Grammar = Grammar::new(&[
    flag("h", "").long("help"),
    flag("r", "").long("recover"),
    flag("v", "").long("verbose"),
    flag("d", "").long("dump"),
    flag("y", "").long("yes"),
    flag("c", "").long("chop"),
    value("z", "").long("zxid"),
]);

const USAGE: &str = "\
usage: TxnLogToolkit [-dhrvc] <txn_log_file_name> (-z <zxid>)
 -c,--chop         Chop mode. Chop txn file to a zxid.
 -d,--dump         Dump mode. Dump all entries of the log file with printing the content of a nodepath (default)
 -h,--help         Print help message
 -r,--recover      Recovery mode. Re-calculate CRC for broken entries.
 -v,--verbose      Be verbose in recovery mode: print all entries, not just fixed ones.
 -y,--yes          Non-interactive mode: repair all CRC errors without asking
 -z,--zxid <arg>   Used with chop. Zxid to which to chop.";

/// Runs the tool with its arguments and returns its exit code.
pub fn run(words: &[String], settings: Settings, console: &mut Console<'_>) -> u8 {
    run_as(false, words, settings, console)
}

/// Like [`run`], but fails where Apache's tool exits with 0 without having done what was asked.
pub fn run_strict(words: &[String], settings: Settings, console: &mut Console<'_>) -> u8 {
    run_as(true, words, settings, console)
}

fn run_as(is_strict: bool, words: &[String], settings: Settings, console: &mut Console<'_>) -> u8 {
    let args = match GRAMMAR.parse(words) {
        Ok(args) => args,
        Err(error) => {
            console.error(format_args!("{error}\n"));
            return usage(1, console);
        }
    };
    let Some(file) = args.words.first().filter(|_| !args.has("h")) else {
        return usage(u8::from(!args.has("h")), console);
    };
    let ambiguity = match (args.has("c"), args.has("z"), args.has("r")) {
        (true, false, _) | (false, true, _) => Some("-c and -z belong together: -c -z ZXID FILE"),
        (true, true, true) => Some("pass either -r, to repair, or -c -z ZXID, to truncate"),
        _ => (args.words.len() > 1).then_some("pass one log file at a time"),
    };
    if let Some(reason) = ambiguity.filter(|_| is_strict) {
        return finish(Err(Failure::invocation(reason)), console);
    }
    let path = Path::new(file);
    let result = check_readable(path).and_then(|()| match args.value("z") {
        Some(zxid) if args.has("c") => chop::chop(path, zxid, is_strict, console),
        _ => {
            let mode = dump::Mode {
                recovers: args.has("r"),
                asks: !args.has("y"),
                is_verbose: args.has("v"),
            };
            dump::dump(path, mode, settings, console)
        }
    });
    // An aborted repair has code 0.
    let code_min = u8::from(is_strict && result.is_err());
    finish(result, console).max(code_min)
}

fn usage(code: u8, console: &mut Console<'_>) -> u8 {
    console.line(USAGE);
    console.flush();
    code
}

fn check_readable(path: &Path) -> Result<(), Failure> {
    let refuse =
        |_| Failure::runtime(format!("File doesn't exist or not readable: {}", path.display()));
    File::open(path).map(drop).map_err(refuse)
}

/// The last part of a path.
fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
