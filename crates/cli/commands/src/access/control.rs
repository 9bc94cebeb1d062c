//! `oxkeeper access`

use std::path::PathBuf;
use std::time::Duration;

use command_line::{Failure, Outcome, Output, Target, TargetArgs, duration, znode_path};
use ops::access::Change;
use ops::access::report::{self, Explanation};
use ops::access::store::{self, Stored};
use rbac::{ADMIN_ROLE, Mode};
use serde_json::json;

use super::refusals::Refusals;
use super::{change, init, or_none, print, read, with_client};

const EXAMPLES: &str = "\
Examples:
  oxkeeper access init admin                    on a server's machine: the first administrator
  oxkeeper access enable --dry-run --for 1m     refuse nothing, and report who would be refused
  oxkeeper access enable --yes
  oxkeeper access status                        the mode, and what the servers have refused
  oxkeeper access explain --user alice /app/db
  oxkeeper access disable

`oxkeeper role` and `oxkeeper user` say who may do what. It needs an administrator.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Create an administrator who can log in from any machine; it enables no access control
    #[command(after_help = EXAMPLES)]
    Init {
        /// A user name that no application logs in with
        name: String,
        /// Read the password from standard input [default: ask in the terminal]
        #[arg(long)]
        password_stdin: bool,
        /// The server's dataDir, if it is mounted here at another path than in the server
        #[arg(long, value_name = "DIR", value_parser = command_line::local_dir())]
        data_dir: Option<PathBuf>,
    },
    /// Enforce users and roles
    #[command(after_help = EXAMPLES)]
    Enable {
        /// Refuse nothing, but record who would be refused, until enable or disable
        #[arg(long)]
        dry_run: bool,
        /// How long a dry run records before the first report [default: 5s]
        #[arg(long = "for", value_name = "DURATION", value_parser = duration, requires = "dry_run")]
        wait: Option<Duration>,
        /// Do not ask
        #[arg(long, short)]
        yes: bool,
    },
    /// Go back to node ACLs alone; users and roles stay stored
    #[command(after_help = EXAMPLES)]
    Disable {
        /// Do not ask
        #[arg(long, short)]
        yes: bool,
    },
    /// Print the mode, the administrators, and what the servers have refused
    #[command(after_help = EXAMPLES, alias = "show")]
    Status,
    /// Print what a user may do on a node, and why
    #[command(after_help = EXAMPLES)]
    Explain {
        /// [default: a client that has not logged in]
        #[arg(long)]
        user: Option<String>,
        #[arg(value_parser = znode_path)]
        path: String,
    },
}

const DRY_RUN_WAIT: Duration = Duration::from_secs(5);

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?;
        let (wanted, yes) = match &self.action {
            Action::Init { name, password_stdin, data_dir } => {
                let target = target.asking_beside_input()?;
                return init::run(target, name, *password_stdin, data_dir.as_deref(), output).await;
            }
            Action::Status => return status(&target, &read(&target, output).await?, output).await,
            Action::Explain { user, path } => {
                return explain(&target, user.as_deref(), &target.full_path(path)?, output).await;
            }
            Action::Enable { dry_run: true, wait, .. } => {
                let stored = change(&target, Change::DryRun {}, true, output).await?;
                let wait = wait.unwrap_or(DRY_RUN_WAIT);
                output.note(&format!(
                    "recording for {}. The dry run goes on until access enable or disable, and \
                     oxkeeper access status repeats this report",
                    humantime::format_duration(wait)
                ));
                tokio::time::sleep(wait).await;
                return status(&target, &stored, output).await;
            }
            Action::Enable { yes, .. } => (Change::Enable {}, yes),
            Action::Disable { yes } => (Change::Disable {}, yes),
        };
        let summary = change(&target, wanted, *yes, output).await?.summary();
        print(&[format!("Access control is {}", summary.mode)], &summary, output).map(|()| 0)
    }
}

/// Fails after the report unless every member has answered.
async fn status(target: &Target, stored: &Stored, output: Output) -> Outcome {
    let summary = stored.summary();
    let mut administrators = summary.administrators.clone();
    administrators.extend(summary.has_super_user.then(|| "the super user".to_owned()));
    let mut lines = vec![
        format!("Access control: {}", summary.mode),
        format!("Granted paths: {}", or_none(&summary.protected_paths)),
        format!("Administrators while enabled: {}", or_none(&administrators)),
    ];
    let users = stored.document.users.iter().filter(|(_, user)| user.roles.contains(ADMIN_ROLE));
    let names = Vec::from_iter(users.map(|(name, _)| name));
    if !names.is_empty() && stored.status.accepts_admin_role && !stored.status.skips_acls {
        lines.push(format!("Administrators in any mode: {}", or_none(&names)));
    }
    let refusals = match stored.document.mode {
        Mode::Disabled => Refusals::default(),
        mode => {
            let refusals = Refusals::gather(target, output).await?;
            lines.extend(refusals.lines(mode));
            refusals
        }
    };
    let mut value = json!(summary);
    value["servers"] = json!(refusals.servers);
    print(&lines, &value, output)?;
    refusals.require_all().map(|()| 0)
}

async fn explain(target: &Target, user: Option<&str>, path: &str, output: Output) -> Outcome {
    let ask = async |client: &client::Client| -> Result<Explanation, Failure> {
        report::explain(client, &store::read(client).await?.document, user, path).await
    };
    let it = with_client(target, output, ask).await?;
    let who = user.unwrap_or("a client that has not logged in");
    let mut lines = vec![format!("Permissions of {who} on {path}: {}", it.permissions)];
    lines.push(match &it.protected_by {
        Some(top) => format!("  {top} is granted, so grants take the place of world:anyone"),
        None => "  no role has a grant at or above it, so its ACL alone decides".to_owned(),
    });
    let grants = it.grants.iter();
    lines.extend(grants.map(|grant| {
        format!("  role {} grants {} on {}", grant.role, grant.permissions, grant.path)
    }));
    if it.protected_by.is_some() && it.grants.is_empty() {
        lines.push("  no role grants it anything there".to_owned());
    }
    lines.push(match &it.acl {
        Some(acl) => format!("  the node's ACL is {}", acl.join(", ")),
        None => "  the node does not exist, and is taken to be open to all".to_owned(),
    });
    if !it.can_log_in {
        lines.push("  the user cannot log in: it has no valid password or other login".to_owned());
    }
    if !it.is_enabled {
        lines.push("  access control is not enabled, so this is not enforced yet".to_owned());
    }
    print(&lines, &it, output).map(|()| 0)
}
