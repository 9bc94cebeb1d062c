use std::ffi::OsStr;
use std::io;

/// Only `zkServer.sh` needs this, and it does not run on Windows.
pub(crate) fn is_running(_: u32) -> bool {
    false
}

/// Only systemd needs this.
pub(crate) fn send_datagram(_: &OsStr, _: &[u8]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// The file that makes a server known to `jps`.
#[derive(Debug)]
pub(crate) struct PerfData;

impl PerfData {
    pub(crate) fn publish() -> io::Result<Self> {
        Err(io::Error::other("oxkeeper.jps has an effect on Linux only"))
    }
}

/// Replaces the load generator, which does not build on Windows.
pub(crate) mod load {
    /// Put load on a server and measure it: on Linux only
    #[derive(Debug, clap::Args)]
    #[command(disable_help_flag = true)]
    pub(crate) struct Command {
        #[arg(allow_hyphen_values = true, trailing_var_arg = true, hide = true)]
        _words: Vec<String>,
    }

    impl Command {
        pub(crate) fn run(self) -> u8 {
            eprintln!(
                "oxkeeper bench: it runs on Linux only; from there it can measure a server on \
                 Windows, with --servers"
            );
            1
        }
    }
}

pub(crate) mod migrate {
    /// Replace this host's Apache ZooKeeper server: on Linux only
    #[derive(Debug, clap::Args)]
    #[command(disable_help_flag = true)]
    pub(crate) struct Command {
        #[arg(allow_hyphen_values = true, trailing_var_arg = true, hide = true)]
        _words: Vec<String>,
    }

    impl Command {
        pub(crate) fn run(self) -> std::process::ExitCode {
            eprintln!(
                "oxkeeper migrate: it runs on Linux only; see docs/guide/migrate.md for the steps"
            );
            std::process::ExitCode::FAILURE
        }
    }
}
