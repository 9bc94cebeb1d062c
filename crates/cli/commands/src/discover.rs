//! `oxkeeper discover`

use std::collections::BTreeSet;
use std::convert::Infallible;

use client::{Client, ErrorCode};
use command_line::{Connection, Failure, Outcome, Output, TargetArgs, escape_controls, znode_path};
use futures_util::{StreamExt, stream};
use recipes::{Instance, Instances, Registry};
use serde_json::{Value, json};

use crate::process::until_terminated;

pub(crate) const DEFAULT_BASE_PATH: &str = "/services";

/// How many services are read at the same time.
const SERVICES_IN_FLIGHT: usize = 256;

const EXAMPLES: &str = "\
Examples:
  oxkeeper discover web             one HOST:PORT per line
  oxkeeper discover --watch web     the whole list after each change, ended by an empty line
  oxkeeper discover --list          the services, with their numbers of instances";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    /// Keep running and print the list after each change
    #[arg(long, visible_alias = "follow")]
    watch: bool,
    /// The base path of the registry, as in Curator's ServiceDiscovery
    #[arg(long, default_value = DEFAULT_BASE_PATH, value_name = "PATH", value_parser = znode_path)]
    base_path: String,
    /// Print the services that have instances
    #[arg(long, conflicts_with_all = ["watch", "name"])]
    list: bool,
    /// The name of the service
    #[arg(required_unless_present = "list")]
    name: Option<String>,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let connection = self.target.resolve()?.open(output).await?;
        let Some(name) = &self.name else {
            let list =
                connection.run_once(async |client| self.print_services(client, output).await);
            return list.await.map(|()| 0);
        };
        let registry = Registry::new(&connection.source, &self.base_path);
        let path = registry.service_path(name)?;
        let outcome = if self.watch {
            let following = follow(&connection, &registry, name, output);
            until_terminated(connection.while_readable(&path, following)).await
        } else {
            self.print_once(&connection, name, output).await
        };
        connection.close().await;
        outcome
    }

    async fn print_once(&self, connection: &Connection, name: &str, output: Output) -> Outcome {
        let client = connection.connect().await?;
        // Bound to one session, the lookup fails instead of waiting for an ensemble that is down.
        let instances = Registry::new(&client, &self.base_path).discover(name).await?;
        let mut instances = with_endpoints(instances, output);
        if !output.is_json {
            instances.dedup_by(|(a, _), (b, _)| a == b);
        }
        for (endpoint, instance) in &instances {
            output.result(endpoint, &instance_json(endpoint, instance))?;
        }
        Ok(0)
    }

    /// It goes on past a service that it may not read, and fails at the end.
    async fn print_services(&self, client: &Client, output: Output) -> Result<(), Failure> {
        client.sync(&self.base_path).await?;
        let mut names = match client.children(&self.base_path).await {
            Err(error) if error.code() == ErrorCode::NoNode => Vec::new(),
            names => names?,
        };
        names.sort_unstable();
        let registry = Registry::new(client, &self.base_path);
        let mut outcome = Ok(());
        let lookups = stream::iter(&names).map(|name| registry.discover(name));
        let mut services = lookups.buffered(SERVICES_IN_FLIGHT).zip(stream::iter(&names));
        while let Some((instances, name)) = services.next().await {
            let count = match instances {
                Err(error) if error.code() == Some(ErrorCode::NoAuth) => {
                    outcome = Err(error.into());
                    continue;
                }
                instances => instances?.available.len(),
            };
            if count > 0 {
                let text = format!("{} instances={count}", escape_controls(name));
                output.result(text, &json!({ "name": name, "instances": count }))?;
            }
        }
        outcome
    }
}

async fn follow(
    connection: &Connection,
    registry: &Registry,
    name: &str,
    output: Output,
) -> Result<Infallible, Failure> {
    connection.connect().await?;
    let mut service = registry.watch(name).await?;
    let mut printed = None;
    loop {
        let instances = connection.reporting_outages(service.next()).await?;
        let instances = with_endpoints(instances, output);
        let lines: BTreeSet<_> = instances.iter().map(|(endpoint, _)| endpoint).collect();
        let text: String = lines.into_iter().map(|line| format!("{line}\n")).collect();
        if output.is_json || printed.as_ref() != Some(&text) {
            let all: Vec<_> =
                instances.iter().map(|(at, instance)| instance_json(at, instance)).collect();
            output.result(&text, &json!({ "instances": all }))?;
            printed = Some(text);
        }
    }
}

/// Sorts by endpoint, and warns about the nodes that have none.
fn with_endpoints(instances: Instances, output: Output) -> Vec<(String, Instance)> {
    instances.invalid.iter().for_each(|error| output.note(&format!("skipping {error}")));
    let mut usable = Vec::new();
    for instance in instances.available {
        match instance.endpoint() {
            Some(endpoint) => usable.push((endpoint, instance)),
            None => output.note(&format!("skipping {}: no valid address and port", instance.id)),
        }
    }
    usable.sort_by(|(a, _), (b, _)| a.cmp(b));
    usable
}

fn instance_json(endpoint: &str, instance: &Instance) -> Value {
    let mut json = json!(instance);
    json["endpoint"] = json!(endpoint);
    json
}
