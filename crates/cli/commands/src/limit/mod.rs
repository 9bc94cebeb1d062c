//! `oxkeeper limit`

mod options;

use admin_types::Tenant;
use admin_types::limits::Limits;
use admin_types::query::Query;
use client::{Client, ErrorCode};
use command_line::prompt::confirm;
use command_line::{Connection, Failure, Outcome, Output, TargetArgs};
use ops::limits as store;
use serde_json::json;

use self::options::{LimitArgs, TenantArgs};

const EXAMPLES: &str = "\
Examples:
  oxkeeper limit set --path /app --writes 200 --bytes 5m
  oxkeeper limit set --identity digest:alice --watches 10000 --ephemerals 500
  oxkeeper limit set --address 10.1.0.0/16 --connections 100
  oxkeeper limit set --path /app --bytes off          lifts one limit and keeps the others
  oxkeeper limit list
  oxkeeper limit remove --path /app

Above a rate, requests are delayed. Above a count, they are refused. Each server counts for itself,
except that the ephemerals of a path count for the ensemble. Changes need an administrator.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
    /// Do not ask before changing the limits of /
    #[arg(long, short, global = true)]
    yes: bool,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Set limits of a tenant; those that are not named stay
    #[command(after_help = EXAMPLES)]
    Set {
        #[command(flatten)]
        tenant: TenantArgs,
        #[command(flatten)]
        limits: LimitArgs,
    },
    /// Print all limits
    #[command(after_help = EXAMPLES, alias = "ls")]
    List,
    /// Remove all limits of a tenant
    #[command(after_help = EXAMPLES, alias = "rm")]
    Remove {
        #[command(flatten)]
        tenant: TenantArgs,
    },
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?;
        let tenant = match &self.action {
            Action::Set { tenant, .. } | Action::Remove { tenant } => {
                Some(tenant.parse(target.chroot())?)
            }
            Action::List => None,
        };
        if let Action::Set { tenant, .. } | Action::Remove { tenant } = &self.action
            && tenant.is_root()
            && !self.yes
        {
            let servers = target.name();
            confirm(&format!("on {servers}, this changes the limits of /, and so of every client"))
                .await?;
        }
        let port = target.ensemble_port(output).await?.without_chroot();
        let connection = port.preferring_own_server().await?.open_for_administration(output)?;
        let done = self.execute(&connection, tenant, output).await;
        connection.close().await;
        done.map(|()| 0)
    }

    async fn execute(
        &self,
        connection: &Connection,
        tenant: Option<Tenant>,
        output: Output,
    ) -> Result<(), Failure> {
        let client = connection.connect().await?;
        match (&self.action, tenant) {
            (Action::Set { limits, .. }, Some(tenant)) => {
                set(&client, tenant, limits, output).await
            }
            (_, Some(tenant)) => remove(&client, &tenant, output).await,
            (_, None) => list(&client, output).await,
        }
    }
}

async fn set(
    client: &Client,
    tenant: Tenant,
    changes: &LimitArgs,
    output: Output,
) -> Result<(), Failure> {
    let limits = store::replace(client, &tenant, |limits| changes.apply_to(limits)).await?;
    let probe = Query { owner: Some("/".to_owned()), ..Query::default() };
    if client.get(&probe.to_node()).await.is_err_and(|error| error.code() == ErrorCode::NoNode) {
        output.note(
            "the limits are stored, but the connected server does not enforce them: it is Apache \
             ZooKeeper",
        );
    }
    // Only an administrator can see the users.
    if let Tenant::Identity(identity) = &tenant
        && let Some(name) = identity.strip_prefix("user:")
        && let Ok(Err(missing)) =
            ops::access::store::read(client).await.map(|stored| stored.user(name))
    {
        output.note(&format!("the limits are stored, but {}", missing.message));
    }
    print(&tenant, limits, output)
}

async fn remove(client: &Client, tenant: &Tenant, output: Output) -> Result<(), Failure> {
    let missing = || Failure::new(format!("{tenant} has no limits; see oxkeeper limit list"));
    let removed =
        store::update(client, |document| document.tenants.remove(tenant).ok_or_else(missing));
    output.note(&format!("removed {}", removed.await?));
    print(tenant, Limits::default(), output)
}

async fn list(client: &Client, output: Output) -> Result<(), Failure> {
    let (document, _) = store::read(client).await?;
    document.ignored.iter().for_each(|ignored| output.note(&format!("servers ignore {ignored}")));
    if document.tenants.is_empty() && !output.is_json {
        return output.result("no limits", &json!(null));
    }
    document.tenants.iter().try_for_each(|(tenant, limits)| print(tenant, *limits, output))
}

fn print(tenant: &Tenant, limits: Limits, output: Output) -> Result<(), Failure> {
    let text =
        if limits == Limits::default() { "no limits".to_owned() } else { limits.to_string() };
    output.result(format!("{tenant}: {text}"), &limits.to_json(tenant))
}
