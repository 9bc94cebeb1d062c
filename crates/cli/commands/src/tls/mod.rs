//! `oxkeeper tls`

mod authority;
mod files;
mod holder;
mod names;
mod plan;

use std::fs;
use std::path::{self, Path, PathBuf};
use std::time::Duration;

use clap::{ArgGroup, Subcommand};
use command_line::{
    Failure, FailureKind, Outcome, Output, closest_name, duration_with_unit, prompt, time_text,
};
use serde_json::json;
use tls::folder::{AUTHORITY, CERTIFICATE};

use self::authority::{AUTHORITY_KEY, Authority, from_now};
use self::holder::Holder;
use self::names::Host;
use self::plan::Step;

const EXAMPLES: &str = "\
Examples:
  oxkeeper tls init --hosts zk1,zk2,zk3 certs       an authority, three servers and a client
  oxkeeper tls issue --hosts zk4 --also 10.0.0.4 certs
  oxkeeper tls issue --clients kafka certs          a client with the identity x509:CN=kafka
  oxkeeper tls renew --yes certs                    new dates for all certificates

Each server and client gets a folder with tls.crt, tls.key and ca.crt. Copy it to that machine, and
name it in oxkeeper.tls.dir or --tls-dir. ca.key signs certificates; no server needs it.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
    /// How long the certificates are valid, such as 90d or 2y
    #[arg(long, global = true, value_name = "DURATION", default_value = "1y")]
    #[arg(value_parser = validity)]
    valid: Duration,
    /// Print one JSON value per line
    #[arg(long, global = true)]
    pub(crate) json: bool,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Create an authority, and certificates for the servers and a client
    #[command(after_help = EXAMPLES, mut_arg("hosts", |hosts| hosts.required(true)))]
    Init {
        #[command(flatten)]
        holders: Holders,
        /// The directory; it is created if needed
        #[arg(value_parser = command_line::local_dir())]
        dir: PathBuf,
    },
    /// Add certificates, or replace them with ones for other names
    #[command(after_help = EXAMPLES)]
    #[command(group = ArgGroup::new("whom").args(["hosts", "clients"]).required(true).multiple(true))]
    Issue {
        #[command(flatten)]
        holders: Holders,
        #[command(flatten)]
        consent: Consent,
        /// The directory of `tls init`
        #[arg(value_parser = command_line::local_dir())]
        dir: PathBuf,
    },
    /// Replace certificates with ones that have the same names and keys, and new dates
    #[command(after_help = EXAMPLES)]
    Renew {
        #[command(flatten)]
        consent: Consent,
        /// The directory of `tls init`
        #[arg(value_parser = command_line::local_dir())]
        dir: PathBuf,
        /// Hosts and clients [default: all]
        names: Vec<String>,
    },
}

#[derive(Debug, clap::Args)]
struct Holders {
    /// Host names or IP addresses as the server list has them, separated by commas
    #[arg(long, value_delimiter = ',', value_parser = Host::parse)]
    hosts: Vec<Host>,
    /// More names or addresses for each of these hosts, such as that of a load balancer
    #[arg(long, value_name = "HOSTS", value_delimiter = ',', value_parser = Host::parse)]
    #[arg(requires = "hosts")]
    also: Vec<Host>,
    /// Names of clients, separated by commas [default for init: client]
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = names::client)]
    clients: Vec<String>,
}

#[derive(Debug, Default, clap::Args)]
struct Consent {
    /// Replace certificates without asking
    #[arg(long, short)]
    yes: bool,
    /// Only print what would be written
    #[arg(long)]
    dry_run: bool,
}

impl Args {
    pub(crate) async fn run(mut self, output: Output) -> Outcome {
        let (Action::Init { dir, .. } | Action::Issue { dir, .. } | Action::Renew { dir, .. }) =
            &self.action;
        // The lines for zoo.cfg must hold in any working directory.
        let dir = path::absolute(dir).map_err(|error| Failure::file("use", dir, &error))?;
        let (authority, steps, consent) = match &mut self.action {
            Action::Init { holders, .. } => {
                if holders.clients.is_empty() {
                    holders.clients.push("client".to_owned());
                }
                let holders = holders.list()?;
                let authority = init(&dir, &holders, self.valid)?;
                let steps = issue(&authority, holders)?;
                (authority, steps, &Consent::default())
            }
            Action::Issue { holders, consent, .. } => {
                let authority = Authority::open(&dir)?;
                let steps = issue(&authority, holders.list()?)?;
                (authority, steps, &*consent)
            }
            Action::Renew { names, consent, .. } => {
                let authority = Authority::open(&dir)?;
                let steps = renew(&authority, names)?;
                (authority, steps, &*consent)
            }
        };
        let expiry_s = from_now(self.valid).min(authority.expiry_s);
        if expiry_s + 60 < from_now(self.valid) {
            let end = time_text(expiry_s * 1000);
            output.note(&format!("the certificates end with their authority, at {end}"));
        }
        if !consent.dry_run {
            consent.ask(&steps, &dir).await?;
            self.write(&authority, &steps, expiry_s)?;
        }
        // Only now, since a closed pipe ends the command.
        if matches!(self.action, Action::Init { .. }) {
            report_authority(&authority, output)?;
        }
        steps.iter().try_for_each(|step| step.report(expiry_s, self.is_dry_run(), output))?;
        Ok(0)
    }

    /// A failed `init` leaves nothing, so that it can be run again.
    fn write(&self, authority: &Authority, steps: &[Step], expiry_s: i64) -> Result<(), Failure> {
        for (done, step) in steps.iter().enumerate() {
            let Err(failure) = step.apply(authority, expiry_s) else { continue };
            let progress = if matches!(self.action, Action::Init { .. }) {
                let folders = steps[..done].iter().map(|step| &*step.holder.folder);
                for name in folders.chain([AUTHORITY, AUTHORITY_KEY]) {
                    files::discard(&authority.dir.join(name));
                }
                "nothing was created".to_owned()
            } else {
                format!("{done} of {} certificates are written", steps.len())
            };
            return Err(Failure { message: format!("{}; {progress}", failure.message), ..failure });
        }
        Ok(())
    }

    fn is_dry_run(&self) -> bool {
        match &self.action {
            Action::Init { .. } => false,
            Action::Issue { consent, .. } | Action::Renew { consent, .. } => consent.dry_run,
        }
    }
}

impl Holders {
    fn list(&self) -> Result<Vec<Holder>, Failure> {
        let servers = self.hosts.iter().map(|host| Holder::server(host, &self.also));
        let all: Vec<_> =
            servers.chain(self.clients.iter().map(|name| Holder::client(name))).collect();
        for (at, Holder { folder, .. }) in all.iter().enumerate() {
            // Some file systems ignore case.
            if all[..at].iter().any(|other| other.folder.eq_ignore_ascii_case(folder)) {
                return Err(Failure::invalid(format!(
                    "{folder} is named twice in --hosts and --clients; servers on one host share \
                     a certificate"
                )));
            }
        }
        Ok(all)
    }
}

impl Consent {
    async fn ask(&self, steps: &[Step], dir: &Path) -> Result<(), Failure> {
        let replaced = steps.iter().filter(|step| step.kept_key.is_some());
        let replaced: Vec<&str> = replaced.map(|step| &*step.holder.folder).collect();
        if self.yes || replaced.is_empty() {
            return Ok(());
        }
        let names = replaced.join(", ");
        let dir = dir.display();
        prompt::confirm(&format!("This replaces the certificates of {names} in {dir}")).await
    }
}

fn init(dir: &Path, holders: &[Holder], valid: Duration) -> Result<Authority, Failure> {
    let folders = holders.iter().map(|holder| &*holder.folder);
    let mut paths =
        [AUTHORITY_KEY, AUTHORITY].into_iter().chain(folders).map(|name| dir.join(name));
    if let Some(path) = paths.find(|path| fs::symlink_metadata(path).is_ok()) {
        let text = format!(
            "{} exists, and init replaces nothing. Add certificates with `oxkeeper tls issue`, or \
             name another directory",
            path.display()
        );
        return Err(Failure::new(text).with_kind(FailureKind::Conflict));
    }
    fs::create_dir_all(dir).map_err(|error| Failure::file("create", dir, &error))?;
    Authority::create(dir, valid)
}

fn report_authority(authority: &Authority, output: Output) -> Result<(), Failure> {
    let key = authority.dir.join(AUTHORITY_KEY);
    let expires = time_text(authority.expiry_s * 1000);
    let text = format!(
        "Created an authority, valid until {}\n  keep it secret, and off the servers: {}",
        &expires[..10],
        key.display()
    );
    let dir = authority.dir.to_string_lossy();
    output.result(text, &json!({ "kind": "authority", "dir": dir, "expires": expires }))
}

fn issue(authority: &Authority, holders: Vec<Holder>) -> Result<Vec<Step>, Failure> {
    holders.into_iter().map(|holder| Step::issue(authority, holder)).collect()
}

fn renew(authority: &Authority, names: &[String]) -> Result<Vec<Step>, Failure> {
    let dir = &authority.dir;
    let unreadable = |error| Failure::file("read", dir, &error);
    let mut folders = Vec::new();
    for entry in fs::read_dir(dir).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        // A folder that cannot be read is reported, not skipped.
        let has_certificate = || !matches!(path.join(CERTIFICATE).try_exists(), Ok(false));
        if !name.starts_with('.') && path.is_dir() && has_certificate() {
            folders.push(name);
        }
    }
    folders.sort();
    let missing = |whom: &str, advice: String| {
        Failure::invalid(format!("{} has no certificate{whom}; {advice}", dir.display()))
    };
    let add = || "add one with `oxkeeper tls issue`".to_owned();
    let mut chosen = Vec::new();
    for name in names.iter().flat_map(|names| names.split(',')) {
        let as_host = Host::parse(name).map(|host| host.folder()).unwrap_or_default();
        let Some(folder) = folders.iter().find(|folder| **folder == name || **folder == as_host)
        else {
            let similar = closest_name(name, folders.iter().map(String::as_str));
            let advice = similar.map_or_else(add, |similar| format!("did you mean {similar}?"));
            return Err(missing(&format!(" for {name}"), advice));
        };
        chosen.push(folder.clone());
    }
    folders.retain(|folder| names.is_empty() || chosen.contains(folder));
    if folders.is_empty() {
        return Err(missing("", add()));
    }
    folders.iter().map(|folder| Step::renew(authority, folder)).collect()
}

/// Other tools count days and the other commands seconds, so a bare number is refused. So is `6m`,
/// which is minutes.
fn validity(text: &str) -> Result<Duration, String> {
    let valid = duration_with_unit(text).ok().filter(|valid| valid.as_secs() >= 3600);
    valid.ok_or_else(|| "expected one hour to 136 years, with a unit, such as 90d or 2y".to_owned())
}
