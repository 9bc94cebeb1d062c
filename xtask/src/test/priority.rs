//! Background work that only takes the processor time that tests with timeouts leave over.

use std::ffi::OsStr;
use std::process::Command;
use std::sync::LazyLock;

/// Runs `program` and its children in the idle scheduling class, which any other thread preempts
/// at once; with the lowest nice value where that class is not available.
pub fn idle(program: impl AsRef<OsStr>) -> Command {
    static HAS_IDLE_CLASS: LazyLock<bool> = LazyLock::new(|| {
        let probe = Command::new("chrt").args(["--idle", "0", "true"]).output();
        probe.is_ok_and(|output| output.status.success())
    });
    let (launcher, args) =
        if *HAS_IDLE_CLASS { ("chrt", ["--idle", "0"]) } else { ("nice", ["-n", "19"]) };
    let mut command = Command::new(launcher);
    command.args(args).arg(program);
    command
}
