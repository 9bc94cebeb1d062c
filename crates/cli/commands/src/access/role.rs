//! `oxkeeper role`

use command_line::{Failure, Outcome, Output, Target, TargetArgs};
use ops::access::store::Stored;
use ops::access::view::RoleView;
use ops::access::{Change, report};

use super::{
    change, note_if_unenforced, or_none, print, print_all, print_removed, read, with_client,
};

const EXAMPLES: &str = "\
Examples:
  oxkeeper role grant app --path /app --permissions cdrw
  oxkeeper role grant backup --capability backup
  oxkeeper role grant admin --capability all              may also change users and roles
  oxkeeper role revoke app --path /app --permissions cd   the path stays protected
  oxkeeper role list

At and below a granted path, grants take the place of world:anyone in ACLs. It needs an administrator.";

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
    /// Add permissions or capabilities to a role, which is created if need be
    #[command(after_help = EXAMPLES)]
    Grant(Rights),
    /// Take permissions, a whole path or capabilities from a role
    #[command(after_help = EXAMPLES)]
    Revoke(Rights),
    /// Print all roles
    #[command(after_help = EXAMPLES, alias = "ls")]
    List,
    /// Print one role
    #[command(after_help = EXAMPLES)]
    Show { name: String },
    /// Delete a role, and take it from its users
    #[command(after_help = EXAMPLES, alias = "rm")]
    Remove {
        name: String,
        /// Do not ask, even if a path is no longer protected then
        #[arg(long, short)]
        yes: bool,
    },
}

#[derive(Debug, clap::Args)]
struct Rights {
    name: String,
    /// A node, with all nodes below it
    #[arg(long, value_parser = command_line::complete_path)]
    path: Option<String>,
    /// Letters of cdrwa (create, delete, read, write, admin), or all, or none
    #[arg(long, requires = "path")]
    permissions: Option<String>,
    /// observe, operate, backup, restore or all; several are separated by commas
    #[arg(long, alias = "capabilities", value_delimiter = ',')]
    capability: Vec<String>,
    /// Do not ask, even if the path is /, or is no longer protected then
    #[arg(long, short)]
    yes: bool,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?;
        let rights = match &self.action {
            Action::List => {
                let roles = read(&target, output).await?.roles();
                return print_all(&roles, line, "no roles", output).map(|()| 0);
            }
            Action::Show { name } => {
                return show(&read(&target, output).await?.role(name)?, output);
            }
            Action::Remove { name, yes } => {
                change(&target, Change::RemoveRole { name: name.clone() }, *yes, output).await?;
                return print_removed("role", name, output).map(|()| 0);
            }
            Action::Grant(rights) | Action::Revoke(rights) => rights,
        };
        let wanted = rights.to_change(&target, matches!(self.action, Action::Grant(_)))?;
        let granted = match &wanted {
            Change::GrantRole { path: Some(path), .. } => Some(path.clone()),
            _ => None,
        };
        let stored = change(&target, wanted, rights.yes, output).await?;
        if let Some(path) = granted {
            note_surprises(&target, &stored, rights, &path, output).await;
        }
        note_if_unenforced(&stored, output);
        show(&stored.role(&rights.name)?, output)
    }
}

/// A mistyped path leaves the real one open, and a grant never narrows an earlier one.
async fn note_surprises(
    target: &Target,
    stored: &Stored,
    rights: &Rights,
    path: &str,
    output: Output,
) {
    let explain =
        async |client: &client::Client| report::explain(client, &stored.document, None, path).await;
    if with_client(target, output, explain).await.is_ok_and(|explanation| explanation.acl.is_none())
    {
        output.note(&format!("there is no node {path:?} yet; check its spelling"));
    }
    let has = stored.document.roles.get(&rights.name).and_then(|role| role.grants.get(path));
    let asked = match rights.permissions.as_deref() {
        Some("none") => 0,
        Some("all") | None => return,
        Some(letters) => letters.len() as u32,
    };
    if has.is_some_and(|bits| bits.count_ones() > asked) {
        output.note("the role keeps its earlier permissions there; role revoke takes them away");
    }
}

impl Rights {
    fn to_change(&self, target: &Target, is_grant: bool) -> Result<Change, Failure> {
        let path = match self.path.as_deref() {
            Some(path) if path.starts_with('/') => Some(format!("{}{path}", target.chroot())),
            other => other.map(str::to_owned),
        };
        if path.is_none() && self.capability.is_empty() {
            return Err(Failure::invalid("name a --path or a --capability"));
        }
        if is_grant && path.is_some() && self.permissions.is_none() {
            return Err(Failure::invalid("--path needs --permissions, such as r or cdrw"));
        }
        let name = self.name.clone();
        let permissions = self.permissions.clone();
        let capabilities = self.capability.clone();
        Ok(if is_grant {
            Change::GrantRole { name, path, permissions, capabilities }
        } else {
            Change::RevokeRole { name, path, permissions, capabilities }
        })
    }
}

fn grants(role: &RoleView) -> Vec<String> {
    role.grants.iter().map(|grant| format!("{} on {}", grant.permissions, grant.path)).collect()
}

fn line(role: &RoleView) -> String {
    let grants = or_none(&grants(role));
    let capabilities = or_none(&role.capabilities);
    format!("{}: grants {grants}; capabilities {capabilities}", role.name)
}

fn show(role: &RoleView, output: Output) -> Outcome {
    let mut lines = vec![format!("Role {}", role.name)];
    lines.extend(grants(role).iter().map(|grant| format!("  grant: {grant}")));
    lines.push(format!("  capabilities: {}", or_none(&role.capabilities)));
    lines.push(format!("  users: {}", or_none(&role.users)));
    print(&lines, role, output).map(|()| 0)
}
