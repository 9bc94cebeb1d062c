use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Args;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use storage::vfs::{OsVfs, OverlayVfs, Vfs};
use storage::{DataDirs, purge};

/// The minimum number of snapshots that Java keeps.
const COUNT_MIN: i32 = 3;
const USAGE: &str = "Usage:
PurgeTxnLog dataLogDir [snapDir] -n count
\tdataLogDir -- path to the txn log directory
\tsnapDir -- path to the snapshot directory
\tcount -- the number of old snaps/logs you want to keep, value should be greater than or equal to 3";

/// Removes old snapshots and logs (`PurgeTxnLog`).
#[derive(Debug, Args)]
pub(crate) struct Purge {
    /// dataLogDir [snapDir] -n count, and --dry-run to only list the files
    #[arg(allow_hyphen_values = true, trailing_var_arg = true, value_name = "ARG")]
    pub(crate) args: Vec<String>,
}

impl Purge {
    pub(crate) fn run(&self) -> ExitCode {
        let (dry_runs, args): (Vec<_>, Vec<_>) =
            self.args.iter().map(String::as_str).partition(|arg| *arg == "--dry-run");
        let is_dry_run = !dry_runs.is_empty();
        let Some((dirs, retain)) = parse(&args) else {
            println!("{USAGE}");
            return ExitCode::FAILURE;
        };
        for dir in [dirs.snap_dir(), dirs.log_dir()] {
            let Err(error) = dir.read_dir() else { continue };
            let dir = dir.display();
            match error.kind() {
                io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => {
                    eprintln!("{dir} does not exist; name the dataLogDir and dataDir of zoo.cfg");
                }
                _ => eprintln!("cannot read {dir}: {error}; run this as the server's user"),
            }
            return ExitCode::FAILURE;
        }
        let vfs: &dyn Vfs = if is_dry_run { &OverlayVfs::default() } else { &OsVfs };
        match purge(vfs, &dirs, retain) {
            Ok(removed) if is_dry_run => {
                let lines =
                    removed.iter().map(|it| format!("Would remove {}\n", it.path.display()));
                let text = lines.collect::<String>() + "Nothing was changed (--dry-run).\n";
                ExitCode::from(u8::from(command_line::write_stdout(text).is_err()))
            }
            Ok(removed) => {
                for file in &removed {
                    // The files are the result, whoever reads the report.
                    let _ = writeln!(io::stdout(), "{}", file.line(utc_offset_s(file.modified_ms)));
                    if file.failure.is_some() {
                        eprintln!("Failed to remove {}", file.path.display());
                    }
                }
                ExitCode::from(u8::from(removed.iter().any(|file| file.failure.is_some())))
            }
            Err(error) => {
                eprintln!("{error}");
                ExitCode::FAILURE
            }
        }
    }
}

/// The directories and the count; `None` if they are invalid, after printing the reason.
fn parse(args: &[&str]) -> Option<(DataDirs, usize)> {
    let (log_dir, snap_dir, option, count) = match *args {
        [log_dir, option, count] => (log_dir, log_dir, option, count),
        [log_dir, snap_dir, option, count] => (log_dir, snap_dir, option, count),
        _ => return None,
    };
    let (data_log_dir, data_dir) = (existing(log_dir)?, existing(snap_dir)?);
    let count = parse_count(count)?;
    (option == "-n").then_some((DataDirs { data_dir, data_log_dir }, count))
}

fn existing(path: &str) -> Option<PathBuf> {
    let path = Path::new(path);
    // The caller reports any other error.
    if path.try_exists().unwrap_or(true) {
        return Some(path.to_owned());
    }
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    eprintln!("Path '{}' does not exist. ", absolute.display());
    None
}

fn parse_count(text: &str) -> Option<usize> {
    match text.parse::<i32>() {
        Ok(count) if count < COUNT_MIN => {
            eprintln!("count should be greater than or equal to 3");
            None
        }
        Ok(count) => usize::try_from(count).ok(),
        Err(_) => {
            eprintln!("'{text}' can not be parsed to integer.");
            None
        }
    }
}

fn utc_offset_s(wall_ms: i64) -> i32 {
    let time = Timestamp::from_millisecond(wall_ms).unwrap_or_default();
    TimeZone::system().to_offset(time).seconds()
}
