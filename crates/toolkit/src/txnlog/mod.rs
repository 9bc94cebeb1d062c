//! Prints, repairs and cuts transaction logs (`TxnLogToolkit`).

mod chop;
mod dump;
mod frames;
pub(crate) mod record;
mod repair;

pub use chop::run as chopper;

use std::fs::File;
use std::path::Path;

use commons_cli::{Grammar, flag, value};

use crate::{Console, Failure, Settings, finish};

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
    let path = Path::new(file);
    let result = check_readable(path).and_then(|()| match args.value("z") {
        Some(zxid) if args.has("c") => chop::chop(path, zxid, settings, console),
        _ => {
            let mode = dump::Mode {
                recovers: args.has("r"),
                asks: !args.has("y"),
                is_verbose: args.has("v"),
            };
            dump::dump(path, mode, settings, console)
        }
    });
    finish(result, console)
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
