//! `oxkeeper user`

use std::time::Duration;

use command_line::{Failure, Outcome, Output, TargetArgs, duration_with_unit, time_text};
use ops::access::view::{PasswordView, UserView};
use ops::access::{Change, UserItems, subject};

use super::{change, note_if_unenforced, or_none, password, print, print_all, print_removed, read};

const EXAMPLES: &str = "\
Examples:
  oxkeeper user add alice --role app --password-stdin < password.txt
  oxkeeper user add kafka --role kafka --sasl kafka
  oxkeeper user grant kafka --certificate CN=kafka --address 10.1.0.0/16
  oxkeeper user password alice --keep-old 1h --password-stdin < new.txt
  oxkeeper user grant alice --role backup
  oxkeeper user revoke alice --role backup
  oxkeeper user list

A client logs in with `addauth digest USER:PASSWORD`, SASL or its certificate. It needs an administrator.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
    /// Do not ask, even if every address becomes this user
    #[arg(long, short, global = true)]
    yes: bool,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Create a user
    #[command(after_help = EXAMPLES)]
    Add {
        name: String,
        /// Read a password from standard input [default: ask, unless there is another login]
        #[arg(long)]
        password_stdin: bool,
        /// How long the password lasts, such as 90d
        #[arg(long, value_name = "DURATION", value_parser = duration_with_unit)]
        expires: Option<Duration>,
        #[command(flatten)]
        items: Items,
    },
    /// Set a new password
    #[command(after_help = EXAMPLES, alias = "passwd")]
    Password {
        name: String,
        /// Read it from standard input [default: ask in the terminal]
        #[arg(long)]
        password_stdin: bool,
        /// How long it lasts, such as 90d
        #[arg(long, value_name = "DURATION", value_parser = duration_with_unit)]
        expires: Option<Duration>,
        /// How long the earlier passwords go on working [default: they end at once]
        #[arg(long, value_name = "DURATION", value_parser = duration_with_unit)]
        keep_old: Option<Duration>,
    },
    /// Give a user further roles or ways to log in
    #[command(after_help = EXAMPLES)]
    Grant {
        name: String,
        #[command(flatten)]
        items: Items,
    },
    /// Take roles or ways to log in from a user
    #[command(after_help = EXAMPLES)]
    Revoke {
        name: String,
        #[command(flatten)]
        items: Items,
        /// All passwords
        #[arg(long)]
        passwords: bool,
        /// All passwords but the newest
        #[arg(long, conflicts_with = "passwords")]
        old_passwords: bool,
    },
    /// Print all users
    #[command(after_help = EXAMPLES, alias = "ls")]
    List,
    /// Print one user
    #[command(after_help = EXAMPLES)]
    Show { name: String },
    /// Delete a user
    #[command(after_help = EXAMPLES, alias = "rm")]
    Remove { name: String },
}

impl Action {
    fn items(&self) -> Option<&Items> {
        match self {
            Action::Add { items, .. }
            | Action::Grant { items, .. }
            | Action::Revoke { items, .. } => Some(items),
            _ => None,
        }
    }
}

#[derive(Debug, clap::Args)]
struct Items {
    /// A role; several are separated by commas
    #[arg(long, value_name = "ROLE", value_delimiter = ',')]
    role: Vec<String>,
    /// A SASL user or Kerberos principal, as in a sasl ACL
    #[arg(long, value_name = "PRINCIPAL")]
    sasl: Vec<String>,
    /// The subject of a client certificate: the line of openssl or keytool, or as in an x509 ACL
    #[arg(long, value_name = "SUBJECT")]
    certificate: Vec<String>,
    /// An IP address or a network
    #[arg(long, value_name = "NETWORK", value_delimiter = ',')]
    address: Vec<String>,
}

impl Items {
    fn to_change(&self) -> UserItems {
        UserItems {
            roles: self.role.clone(),
            sasl: self.sasl.clone(),
            certificates: self.certificate.clone(),
            addresses: self.address.clone(),
        }
    }

    fn has_login(&self) -> bool {
        !self.sasl.is_empty() || !self.certificate.is_empty() || !self.address.is_empty()
    }

    fn required(&self) -> Result<UserItems, Failure> {
        let missing = || Failure::invalid("name a --role, --sasl, --certificate or --address");
        Some(self.to_change()).filter(|items| *items != UserItems::default()).ok_or_else(missing)
    }
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?.asking_beside_input()?;
        let ms = |duration: &Option<Duration>| duration.map(|duration| duration.as_millis() as u64);
        let (name, wanted) = match &self.action {
            Action::List => {
                let users = read(&target, output).await?.users();
                return print_all(&users, line, "no users", output).map(|()| 0);
            }
            Action::Show { name } => {
                return show(&read(&target, output).await?.user(name)?, output);
            }
            Action::Remove { name } => {
                change(&target, Change::RemoveUser { name: name.clone() }, self.yes, output)
                    .await?;
                return print_removed("user", name, output).map(|()| 0);
            }
            Action::Add { name, password_stdin, expires, items } => {
                let has_password = *password_stdin || expires.is_some() || !items.has_login();
                let password =
                    has_password.then(|| password::read(name, *password_stdin)).transpose()?;
                let expires_in_ms = ms(expires);
                let items = items.to_change();
                (name, Change::AddUser { name: name.clone(), password, expires_in_ms, items })
            }
            Action::Password { name, password_stdin, expires, keep_old } => {
                let password = password::read(name, *password_stdin)?;
                let expires_in_ms = ms(expires);
                let keep_old_ms = ms(keep_old);
                (
                    name,
                    Change::SetPassword {
                        name: name.clone(),
                        password,
                        expires_in_ms,
                        keep_old_ms,
                    },
                )
            }
            Action::Grant { name, items } => {
                (name, Change::GrantUser { name: name.clone(), items: items.required()? })
            }
            &Action::Revoke { ref name, ref items, passwords, old_passwords } => {
                let items = if passwords || old_passwords {
                    items.to_change()
                } else {
                    items.required()?
                };
                (name, Change::RevokeUser { name: name.clone(), items, passwords, old_passwords })
            }
        };
        let stored = change(&target, wanted, self.yes, output).await?;
        if let Action::Add { items, .. } | Action::Grant { items, .. } = &self.action {
            for doubt in items.certificate.iter().filter_map(|text| subject::doubt(text)) {
                output.note(&doubt);
            }
        }
        let user = stored.user(name)?;
        // Granting and revoking this role, and the logins of its users, take effect at once.
        let mut roles =
            user.roles.iter().chain(self.action.items().into_iter().flat_map(|items| &items.role));
        if !stored.status.accepts_admin_role || !roles.any(|role| role == rbac::ADMIN_ROLE) {
            note_if_unenforced(&stored, output);
        }
        show(&user, output)
    }
}

fn logins(user: &UserView) -> Vec<String> {
    let password = |password: &PasswordView| match password.expires_ms.map(time_text) {
        None => "password".to_owned(),
        Some(time) if password.is_expired => format!("password expired at {time}"),
        Some(time) => format!("password until {time}"),
    };
    let kinds =
        [("sasl", &user.sasl), ("certificate", &user.certificates), ("address", &user.addresses)];
    let others = kinds
        .into_iter()
        .flat_map(|(kind, all)| all.iter().map(move |alias| format!("{kind} {alias}")));
    user.passwords.iter().map(password).chain(others).collect()
}

fn line(user: &UserView) -> String {
    format!("{}: roles {}; logins {}", user.name, or_none(&user.roles), or_none(&logins(user)))
}

fn show(user: &UserView, output: Output) -> Outcome {
    let mut lines =
        vec![format!("User {}", user.name), format!("  roles: {}", or_none(&user.roles))];
    lines.extend(logins(user).iter().map(|login| format!("  login: {login}")));
    print(&lines, user, output).map(|()| 0)
}
