use std::process::ExitCode;

use clap::Args;

use crate::version::version;

const EXAMPLES: &str = "\
Examples:
  oxkeeper cli                                  a shell on localhost:2181; start with help
  oxkeeper cli -server zk1:2181,zk2:2181 ls /   one command
  oxkeeper cli --json get -s /a                 JSON output
  oxkeeper cli get --raw /a                     only the data, for $(...)
  oxkeeper cli --fail-fast < script.txt         stop at the first command that fails

Options and commands are those of Apache's zkCli.sh:
  -server host:port[,host:port...][/chroot]   -timeout ms   -r (allow read-only servers)
  -waitforconnection   -client-configuration file

It also takes the options and variables of the other commands; see `oxkeeper get --help`:
  --servers --admin --auth --password-file --tls-dir --cacert --cert --key --tls --context";

/// The shell for any ZooKeeper-compatible server.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Shell {
    /// Options, then a command to run instead of reading standard input
    #[arg(allow_hyphen_values = true, trailing_var_arg = true, value_name = "WORD")]
    words: Vec<String>,
}

impl Shell {
    pub(crate) fn run(self) -> ExitCode {
        apache_tools::shell::main(self.words, &version().full())
    }
}
