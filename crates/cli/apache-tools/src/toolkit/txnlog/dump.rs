//! Prints the records of a transaction log.

use std::path::Path;

use super::frames::{Damage, Frames};
use super::name;
use super::record::describe;
use super::repair::Repair;
use crate::toolkit::java_date::DateFormatter;
use crate::toolkit::{Console, Failure, Settings};

/// What is done with the records.
#[derive(Debug, Clone, Copy)]
pub(super) struct Mode {
    /// Copy them to a new file, with right checksums.
    pub(super) recovers: bool,
    /// Ask before a checksum is fixed.
    pub(super) asks: bool,
    /// Print the good ones too when recovering.
    pub(super) is_verbose: bool,
}

/// Prints a log, and repairs it if that is wanted.
pub(super) fn dump(
    path: &Path,
    mode: Mode,
    settings: Settings,
    console: &mut Console<'_>,
) -> Result<(), Failure> {
    let target = mode.recovers.then(|| Repair::target_of(path)).transpose()?;
    let unreadable = |damage: Damage| {
        Failure::runtime(format!("{} cannot be read further: {}", path.display(), damage.reason()))
    };
    let mut frames = Frames::open(path).map_err(|error| unreadable(error.into()))?;
    let header = frames.header().map_err(unreadable)?;
    if !header.is_log() {
        return Err(Failure::invocation(format!("Invalid magic number for {}", name(path))));
    }
    console.line(header.line());
    let mut repair = target
        .map(|target| Repair::begin(path, target, header, settings.preallocate_bytes))
        .transpose()?;
    let printer = Printer { dates: DateFormatter::system() };
    let mut count = 0;
    while frames.advance().map_err(unreadable)? {
        let mut checksum = frames.checksum();
        if checksum != frames.computed_checksum() {
            let note = if mode.recovers && !mode.asks { "CRC FIXED - " } else { "CRC ERROR - " };
            printer.print(note, &frames, console).map_err(unreadable)?;
            if let Some(repair) = &mut repair
                && (!mode.asks || is_fix_wanted(console)?)
            {
                checksum = frames.computed_checksum();
                repair.fixed += 1;
            }
        }
        if !mode.recovers || mode.is_verbose {
            printer.print("", &frames, console).map_err(unreadable)?;
        }
        if !frames.has_end_mark().map_err(unreadable)? {
            return Err(Failure::runtime("Last transaction was partial."));
        }
        match &mut repair {
            Some(repair) => repair.add(checksum, frames.payload())?,
            None if console.is_closed() => return Ok(()),
            None => {}
        }
        count += 1;
    }
    console.line(format_args!("EOF reached after {count} txns."));
    repair.map_or(Ok(()), |repair| repair.finish(console))
}

struct Printer {
    dates: DateFormatter,
}

impl Printer {
    fn print(&self, note: &str, frames: &Frames, console: &mut Console<'_>) -> Result<(), Damage> {
        let line = describe(frames.payload(), &self.dates)?;
        let end = if line.text.ends_with('\n') { "" } else { "\n" };
        console.print(format_args!("{note}{}{end}", line.text));
        Ok(())
    }
}

/// Asks until there is an answer.
fn is_fix_wanted(console: &mut Console<'_>) -> Result<bool, Failure> {
    loop {
        console.print(format_args!("Would you like to fix it (Yes/No/Abort) ? "));
        let answer = console.next_word();
        match answer.as_deref().and_then(|word| word.chars().next()) {
            Some('y' | 'Y') => return Ok(true),
            Some('n' | 'N') => return Ok(false),
            Some('a' | 'A') => {
                return Err(Failure { code: 0, message: "Recovery aborted.".to_owned() });
            }
            Some(_) => {}
            None => {
                return Err(Failure::runtime(
                    "There is no answer on standard input; -y repairs without asking.",
                ));
            }
        }
    }
}
