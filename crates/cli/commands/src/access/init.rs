//! `oxkeeper access init`

use command_line::{Failure, FailureKind, Outcome, Output, Target};
use ops::access::Change;

use super::{change, password, print, read};

pub(super) async fn run(
    target: &Target,
    name: &str,
    password_stdin: bool,
    output: Output,
) -> Outcome {
    // A refusal comes before the question for the password.
    if !read(target, output).await?.status.accepts_admin_role {
        let text = format!(
            "nothing was changed: {} would not accept this administrator. It sets \
             oxkeeper.admin.superUserOnly, has digest logins disabled, or is an older Oxkeeper; \
             change that, or use the super user",
            target.name()
        );
        return Err(Failure::new(text).with_kind(FailureKind::Unsupported));
    }
    let password = password::read(name, password_stdin)?;
    let wanted = Change::AddAdministrator { name: name.to_owned(), password };
    let user = change(target, wanted, true, output).await?.user(name)?;
    let line = format!("Created administrator {name}. Log in with --auth digest:{name}:PASSWORD");
    print(&[line], &user, output).map(|()| 0)
}
