//! `oxkeeper access init`

use std::path::Path;

use command_line::{Failure, FailureKind, Outcome, Output, Target};
use ops::access::Change;
use ops::access::proof::{INIT_ROUTE, InitRequest, Proof};
use ops::admin_port::{self, AdminClient, Method};
use serde_json::{Value, json};

use super::{change, password, print, read};

pub(super) async fn run(
    target: &Target,
    name: &str,
    password_stdin: bool,
    data_dir: Option<&Path>,
    output: Output,
) -> Outcome {
    let user = match data_dir {
        Some(data_dir) => with_proof(target, name, password_stdin, data_dir, output).await?,
        None => as_administrator(target, name, password_stdin, output).await?,
    };
    if user["needs_sasl"] == true {
        output.note(
            "this server requires SASL. The password is enough for its HTTP routes; commands that \
             open a session, such as user list and get, need a SASL login too",
        );
    }
    let line = format!("Created administrator {name}. Log in with --auth digest:{name}:PASSWORD");
    print(&[line], &user, output).map(|()| 0)
}

async fn as_administrator(
    target: &Target,
    name: &str,
    password_stdin: bool,
    output: Output,
) -> Result<Value, Failure> {
    // A refusal comes before the question for the password.
    let stored = read(target, output).await.map_err(|mut failure| {
        if failure.kind == Some(FailureKind::NoPermission) {
            failure.message =
                "you are no administrator yet. Run this on a server's host, as root or as \
                               the server's user, and pass --data-dir with that server's dataDir"
                    .to_owned();
        }
        failure
    })?;
    stored.status.require_admin_role(target.name())?;
    let password = password::read(name, password_stdin)?;
    let wanted = Change::AddAdministrator { name: name.to_owned(), password };
    Ok(json!(change(target, wanted, true, output).await?.user(name)?))
}

async fn with_proof(
    target: &Target,
    name: &str,
    password_stdin: bool,
    data_dir: &Path,
    output: Output,
) -> Result<Value, Failure> {
    let client = target.routes_of_one_client_port(output).await?;
    let password = password::read(name, password_stdin)?;
    let proof = Proof::create(data_dir)?;
    let body = json!(InitRequest { name: name.to_owned(), password, proof: proof.secret.clone() });
    let url = &client.urls()[0];
    let request = client.request(Method::POST, url, INIT_ROUTE).body(body.to_string());
    Ok(admin_port::json(AdminClient::send(url, request).await?).await?)
}
