mod perf_data;

use rustix::process::{Pid, test_kill_process};

pub(crate) use ::bench as load;
pub(crate) use ::migrate;
pub(crate) use perf_data::PerfData;

/// Whether a process of this user exists.
pub(crate) fn is_running(pid: u32) -> bool {
    pid.try_into().ok().and_then(Pid::from_raw).is_some_and(|pid| test_kill_process(pid).is_ok())
}
