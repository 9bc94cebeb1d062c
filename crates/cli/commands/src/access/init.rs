//! `oxkeeper access init`

use std::path::Path;

use admin_types::token::{FILE_NAME, Token};
use command_line::{Failure, FailureKind, Outcome, Output, Target};
use ops::access::Change;
use serde_json::json;

use super::{change, password, print, read};

const NO_ADMINISTRATOR: &str = "you are no administrator yet. Run this on a server's host, as root \
    or as the server's account, and name that server's own port. With \
    oxkeeper.admin.superUserOnly, pass --auth for the super user";

pub(super) async fn run(
    mut target: Target,
    name: &str,
    password_stdin: bool,
    data_dir: Option<&Path>,
    output: Output,
) -> Outcome {
    if let Some(data_dir) = data_dir {
        let dir = data_dir.join("version-2");
        Token::read(&dir).map_err(|error| {
            Failure::new(format!(
                "cannot read {}: {error}. Name the dataDir of a running server, and run this as root \
                 or as the server's account",
                dir.join(FILE_NAME).display()
            ))
        })?;
        target.token_dir = Some(dir);
    }
    // A refusal comes before the question for the password.
    let stored = read(&target, output).await.map_err(|mut failure| {
        if failure.kind == Some(FailureKind::NoPermission) {
            failure.message = NO_ADMINISTRATOR.to_owned();
        }
        failure
    })?;
    stored.status.require_admin_role(target.name())?;
    let password = password::read(name, password_stdin)?;
    let wanted = Change::AddAdministrator { name: name.to_owned(), password };
    let user = json!(change(&target, wanted, true, output).await?.user(name)?);
    if user["needs_sasl"] == true {
        output.note(
            "this server requires SASL. The password is enough for its HTTP routes; commands that \
             open a session, such as user list and get, need a SASL login too",
        );
    }
    let line = format!("Created administrator {name}. Log in with --auth digest:{name}:PASSWORD");
    print(&[line], &user, output).map(|()| 0)
}
