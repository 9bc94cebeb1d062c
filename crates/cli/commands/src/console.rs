//! `oxkeeper console`

use std::net::SocketAddr;

use admin_types::routes::{CONSOLE_LINK, ConsoleLink};
use client::Server;
use command_line::{Failure, Outcome, Output, TargetArgs};
use net::is_loopback;
use ops::admin_port::{self, AdminClient, Method, Url, is_client_port, server_name};
use serde_json::json;

const EXAMPLES: &str = "\
Examples:
  oxkeeper console                                                on a server's host
  oxkeeper console --servers zk1:2181 --auth digest:super:secret  from anywhere";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let client = self.target.resolve()?.admin().await?;
        let url = &client.urls()[0];
        let response =
            AdminClient::send(url, client.request(Method::POST, url, CONSOLE_LINK)).await?;
        let address = console_address(&client, url, response.remote_addr(), output).await?;
        let ConsoleLink { target, expires_in_s } = admin_port::json(response).await?;
        let link = format!("{address}{target}");
        output
            .note(&format!("this link signs one browser in, within {} minutes", expires_in_s / 60));
        output.result(&link, &json!({ "url": link, "expires_in_s": expires_in_s }))?;
        Ok(0)
    }
}

/// The URL of the admin port of the server at `url`, which has answered from `answered`. It has no
/// slash at its end.
async fn console_address(
    client: &AdminClient,
    url: &Url,
    answered: Option<SocketAddr>,
    output: Output,
) -> Result<String, Failure> {
    if !is_client_port(url) {
        let origin = match answered {
            // A browser may choose the other address of that name, where any account can listen.
            Some(address) if url.scheme() == "http" && url.domain() == Some("localhost") => {
                format!("http://{address}")
            }
            _ => url.origin().ascii_serialization(),
        };
        return Ok(origin + url.path().trim_end_matches('/'));
    }
    let ports = client.ports(url).await?.unwrap_or_default();
    let (scheme, port) = match (ports.https, ports.http) {
        (Some(port), _) => ("https", port),
        (None, Some(port)) => ("http", port),
        (None, None) => {
            return Err(Failure::new(format!("{} has no admin port open", server_name(url))));
        }
    };
    let named = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    let server = Server { host: port.host.unwrap_or_else(|| named.to_owned()), port: port.number };
    if is_loopback(&server.host) && !is_loopback(named) {
        output.note(&format!(
            "the console listens only on the server's own host. From another one, forward its port \
             first: ssh -L {}:{server} {named}",
            server.port
        ));
    }
    Ok(format!("{scheme}://{server}"))
}
