//! Who may do what on both ports, from the server's own machine and from others. Each test has a
//! network namespace of its own, so it needs root.
#![cfg(target_os = "linux")]

mod admin_port;
mod client_port;
mod command;
mod logging;
mod members;
#[path = "../common/namespaces.rs"]
mod namespaces;
mod site;
mod slots;
mod users;

use site::{Login, Place, Setup, Site};

/// The rule of `docs/security.md#administrators`, for each setup.
fn is_administrator(setup: Setup, login: Login, place: Place) -> bool {
    let is_super = login == Login::Super;
    match setup {
        Setup::OpenRoot => is_super || (place == Place::Local && login != Login::WrongPassword),
        Setup::ClosedRoot | Setup::Roles => is_super || login == Login::Named,
        Setup::RequiredSasl | Setup::ImageWithPassword => is_super,
        Setup::Image => place == Place::Local,
        Setup::TrustedOpenRoot => true,
    }
}

fn check_table(setup: Setup) {
    let Some(site) = Site::start(setup, &[]) else { return };
    client_port::populate(&site);
    let mut faults = Vec::new();
    for login in Login::ALL {
        for place in [Place::Local, Place::Remote, Place::Proxy] {
            let expected = is_administrator(setup, login, place);
            let mut found = admin_port::check(&site, login, place, expected);
            if place != Place::Proxy {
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
