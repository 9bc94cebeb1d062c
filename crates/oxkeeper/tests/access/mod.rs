//! Who may do what on both ports, from the server's own machine and from others. Each test has a
//! network namespace of its own, so it needs root.
#![cfg(target_os = "linux")]

mod admin_port;
mod client_port;
mod command;
mod ended_rights;
mod first_administrator;
mod forwarded;
mod logging;
mod members;
mod site;
mod slots;
mod token;
mod users;

use proto::{Acl, ErrorCode, Id, perms};
use site::{Login, Place, REMOTE_ADDRESS, Setup, Site, own, set_acl};

/// The rule of `docs/reference/security.md#administrators`, for each setup.
fn is_administrator(setup: Setup, login: Login) -> bool {
    let has_secret = matches!(login, Login::Super | Login::Token);
    match setup {
        Setup::OpenRoot | Setup::ClosedRoot | Setup::RequiredSasl => has_secret,
        Setup::TrustedClosedRoot | Setup::Roles => has_secret || login == Login::Named,
        Setup::ImageWithPassword => login == Login::Super,
        Setup::Image => login == Login::Token,
        Setup::TrustedOpenRoot => true,
    }
}

fn check_table(setup: Setup) {
    let Some(site) = Site::start(setup, &[]) else { return };
    client_port::populate(&site);
    let mut faults = Vec::new();
    for login in Login::ALL {
        for place in [Place::Local, Place::Remote, Place::Proxy] {
            let expected = is_administrator(setup, login);
            let mut found = admin_port::check(&site, login, place, expected);
            if place != Place::Proxy {
                found.extend(forwarded::check_client_port(&site, login, place));
                found.extend(client_port::check(&site, login, place, expected));
            }
            faults.extend(found.into_iter().map(|fault| format!("{login:?}, {place:?}: {fault}")));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn with_an_open_root() {
    check_table(Setup::OpenRoot);
}

#[test]
fn with_a_closed_root() {
    check_table(Setup::ClosedRoot);
}

#[test]
fn with_a_closed_root_that_is_trusted() {
    check_table(Setup::TrustedClosedRoot);
}

/// Whatever ACLs a client gives the nodes that are open by default, it gains no capability.
#[test]
fn nothing_that_an_ordinary_client_writes_makes_it_an_administrator() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    client_port::populate(&site);
    let (login, place) = (Login::Ordinary, Place::Remote);
    let all = |scheme, id| Acl { perms: perms::ALL, id: Id::new(scheme, id) };
    for acl in [
        vec![own(), all("world", "anyone")],
        vec![own()],
        vec![all("ip", REMOTE_ADDRESS)],
        vec![all("ip", "0.0.0.0/1"), all("ip", "128.0.0.0/1")],
    ] {
        for path in ["/", "/zookeeper/quota"] {
            set_acl(&mut site.client(login, place), path, &acl);
        }
        let mut faults = admin_port::check(&site, login, place, false);
        faults.extend(client_port::check(&site, login, place, false));
        assert!(faults.is_empty(), "{acl:?}:\n{}", faults.join("\n"));
        let users = rbac::Document::default().encode();
        let created = site.client(login, place).create_with_acl(
            rbac::NODE,
            &users,
            rbac::node_acl().entries(),
            0,
        );
        assert_eq!(created.unwrap_err().code(), Some(ErrorCode::NoAuth), "{acl:?}");
    }
}

#[test]
fn with_users_and_roles() {
    check_table(Setup::Roles);
}

#[test]
fn with_required_sasl() {
    check_table(Setup::RequiredSasl);
}

#[test]
fn with_the_defaults_of_the_image() {
    check_table(Setup::Image);
}

#[test]
fn with_the_image_and_a_super_password() {
    check_table(Setup::ImageWithPassword);
}

#[test]
fn with_an_open_root_that_is_trusted() {
    check_table(Setup::TrustedOpenRoot);
}
