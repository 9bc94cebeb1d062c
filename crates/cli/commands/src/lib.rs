//! The subcommands of `oxkeeper` that talk to an ensemble, one module each. Those on top of the
//! client and `oxkeeper-recipes` work with any ZooKeeper-compatible server.
//!
//! [`local_ensemble`] and [`fault_proxy`] run servers of their own, for experiments and tests.

mod access;
mod backup;
mod changes;
mod compat;
mod config;
mod console;
mod context;
mod discover;
pub mod doctor;
mod elect;
mod events;
pub mod fault_proxy;
mod guarded;
mod history;
mod id;
mod limit;
pub mod local_ensemble;
mod lock;
mod member;
mod nodes;
mod older_history;
mod process;
mod register;
mod reports;
mod retry;
mod session;
mod settings;
pub mod shutdown;
mod status;
mod subtrees;
mod table;
mod tls;
mod top;

use std::process::ExitCode;

use clap::Subcommand;
use command_line::{Failure, Outcome, Output, exit_code};

pub use member::recover::{RecoverArgs, RunRecover};
pub use process::run_supervisor_if_requested;
pub use table::table;

/// A command with its arguments.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Print the value of a node
    Get(nodes::read::Get),
    /// Change the value of a node
    Set(nodes::write::Set),
    /// Create a node
    Create(nodes::write::Create),
    /// Print the children of a node
    Ls(nodes::read::List),
    /// Delete nodes or subtrees
    Rm(nodes::remove::Args),
    /// Print the versions, times and sizes of a node
    Stat(nodes::read::Stat),
    /// Change the value of a node in your editor
    Edit(nodes::edit::Args),
    /// Print or change the ACL of a node or a subtree
    Acl(nodes::acl::Args),
    /// Draw a subtree, with the sizes of its values
    Tree(subtrees::tree::Args),
    /// Show how many nodes and bytes each child of a node has
    Du(subtrees::usage::Args),
    /// Find nodes by name, value, age or size, and delete them on request
    Find(subtrees::find::Args),
    /// Copy a subtree, also to another ensemble
    Cp(subtrees::copy::Copy),
    /// Move a subtree
    Mv(subtrees::copy::Move),
    /// Write a subtree to a file, one node a line
    Export(subtrees::export::Args),
    /// Create the nodes of an export, or make a subtree equal to it
    Import(subtrees::import::Args),
    /// Compare a subtree with another one, or with an export
    Diff(subtrees::diff::Args),
    /// Print each new value of a node, or run a command for it
    Watch(nodes::watch::Args),
    /// Show the leader, the members, and how many more may fail
    Status(status::Args),
    /// Print a link that signs a browser in to the web console
    Console(console::Args),
    /// Keep the address, login and TLS options of an ensemble under a name
    Context(context::Args),
    /// Create and renew certificates for servers and clients
    Tls(tls::Args),
    /// Run a command while holding a lock, or show who holds it
    Lock(lock::Args),
    /// Run a command while being the leader, or follow an election
    Elect(elect::Args),
    /// Keep an instance of a service registered while it is healthy
    Register(register::Args),
    /// Print the addresses of a service's instances
    Discover(discover::Args),
    /// Copy a directory to a subtree, or a subtree to a directory
    Config(config::Args),
    /// Generate unique, increasing numbers
    Id(id::Args),
    /// Show the busiest clients and paths of an ensemble, slow requests, or an ephemeral's owner
    Top(top::Args),
    /// Print the timeline of an ensemble: elections, lost members, limits, administrators' actions
    Events(events::Args),
    /// Limit the requests, connections, watches and ephemerals of a path, identity or address
    Limit(limit::Args),
    /// List the sessions of an ensemble, or close one
    Session(session::Args),
    /// Add, change or remove users and their passwords
    User(access::UserArgs),
    /// Grant permissions on subtrees, and capabilities, to roles
    Role(access::RoleArgs),
    /// Enable or disable users and roles, or explain what a user may do
    Access(access::AccessArgs),
    /// Print the changes of a subtree, or follow them
    Changes(changes::Args),
    /// Show the versions of a node and their differences
    History(history::Args),
    /// List, add, remove, replace or recover the servers of an ensemble, or move its leader
    Member(member::Args),
    /// Show, compare or reload the settings of running servers
    Settings(settings::Args),
    /// Back up an ensemble to a directory or to S3, once or continuously
    Backup(backup::BackupArgs),
    /// Restore a data directory or a subtree as it was at any moment
    Restore(backup::RestoreArgs),
    /// Bring back a deleted subtree from a server's own history
    Undelete(backup::UndeleteArgs),
}

impl Command {
    /// Runs the command to its end.
    pub fn run(self, recover: RunRecover) -> ExitCode {
        use exit_code::{FAILURE, WRAPPER_FAILURE};
        // A command that exits with the status of its child has another code for its own failures.
        let code = |has_child| if has_child { WRAPPER_FAILURE } else { FAILURE };
        macro_rules! run {
            ($name:literal, $args:ident, $code:expr) => {
                execute($name, $args.target.json, $code, async |output| $args.run(output).await)
            };
        }
        match self {
            Command::Get(args) => run!("get", args, FAILURE),
            Command::Set(args) => run!("set", args, FAILURE),
            Command::Create(args) => run!("create", args, FAILURE),
            Command::Ls(args) => run!("ls", args, FAILURE),
            Command::Rm(args) => run!("rm", args, FAILURE),
            Command::Stat(args) => run!("stat", args, FAILURE),
            Command::Edit(args) => run!("edit", args, FAILURE),
            Command::Acl(args) => run!("acl", args, FAILURE),
            Command::Tree(args) => run!("tree", args, FAILURE),
            Command::Du(args) => run!("du", args, FAILURE),
            Command::Find(args) => run!("find", args, FAILURE),
            Command::Cp(args) => run!("cp", args, FAILURE),
            Command::Mv(args) => run!("mv", args, FAILURE),
            Command::Export(args) => run!("export", args, FAILURE),
            Command::Import(args) => run!("import", args, FAILURE),
            Command::Diff(args) => run!("diff", args, FAILURE),
            Command::Watch(args) => run!("watch", args, FAILURE),
            Command::Status(args) => run!("status", args, FAILURE),
            Command::Console(args) => run!("console", args, FAILURE),
            Command::Lock(args) => run!("lock", args, code(args.runs_command())),
            Command::Elect(args) => run!("elect", args, code(!args.observe)),
            Command::Register(args) => run!("register", args, code(!args.command.is_empty())),
            Command::Discover(args) => run!("discover", args, FAILURE),
            Command::Config(args) => run!("config", args, FAILURE),
            Command::Id(args) => run!("id", args, FAILURE),
            Command::Top(args) => run!("top", args, FAILURE),
            Command::Events(args) => run!("events", args, FAILURE),
            Command::Limit(args) => run!("limit", args, FAILURE),
            Command::Session(args) => run!("session", args, FAILURE),
            Command::Settings(args) => run!("settings", args, FAILURE),
            Command::User(args) => run!("user", args, FAILURE),
            Command::Role(args) => run!("role", args, FAILURE),
            Command::Access(args) => run!("access", args, FAILURE),
            Command::Changes(args) => {
                execute_blocking("changes", args.target.json, |out| args.run(out))
            }
            Command::History(args) => {
                execute_blocking("history", args.target.json, |out| args.run(out))
            }
            Command::Member(args) => {
                let output = Output { name: "member", is_json: args.target.json, is_quiet: false };
                report(args.run(recover, output), FAILURE, output)
            }
            Command::Tls(args) => {
                execute("tls", args.json, FAILURE, async |output| args.run(output).await)
            }
            Command::Context(args) => {
                execute_blocking("context", args.target.json, |out| args.run(out))
            }
            Command::Backup(args) => {
                execute_blocking("backup", args.target.json, |out| args.run(out))
            }
            Command::Restore(args) => {
                execute_blocking("restore", args.target.json, |out| args.run(out))
            }
            Command::Undelete(args) => {
                execute_blocking("undelete", args.target.json, |out| Ok(args.run(out)?))
            }
        }
    }
}

/// Runs a command and reports its failure. `default_code` is for failures without an exit code.
fn execute(
    name: &'static str,
    is_json: bool,
    default_code: u8,
    command: impl AsyncFnOnce(Output) -> Outcome,
) -> ExitCode {
    let output = Output { name, is_json, is_quiet: false };
    report(command_line::block_on(command(output)), default_code, output)
}

/// Runs a command that needs no runtime, or has its own.
fn execute_blocking(
    name: &'static str,
    is_json: bool,
    command: impl FnOnce(Output) -> Result<(), Failure>,
) -> ExitCode {
    let output = Output { name, is_json, is_quiet: false };
    report(command(output).map(|()| 0), exit_code::FAILURE, output)
}

fn report(outcome: Outcome, default_code: u8, output: Output) -> ExitCode {
    ExitCode::from(outcome.unwrap_or_else(|failure| {
        output.failure(&failure);
        failure.exit_code.unwrap_or(default_code)
    }))
}
