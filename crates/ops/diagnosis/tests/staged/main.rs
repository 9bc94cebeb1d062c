//! Faults made on purpose. Each is staged in a folder of its own, with small fake servers where one
//! is needed, and must be named together with a command that runs and does no harm.

mod certificate_dates;
mod ensembles;
mod fake_server;
mod files;
mod healthy;
mod history;
mod machines;
mod member_certificates;
mod named_pipes;
mod repairs;
mod security;
mod settings;
mod site;
mod tls_ports;

/// Faults that need several hosts or users are staged with the scripts.
#[test]
fn every_check_is_staged() {
    let tests = [
        include_str!("ensembles.rs"),
        include_str!("files.rs"),
        include_str!("machines.rs"),
        include_str!("member_certificates.rs"),
        include_str!("tls_ports.rs"),
        include_str!("security.rs"),
        include_str!("settings.rs"),
        include_str!("../../../../oxkeeper/tests/hosts/workstation.rs"),
        include_str!("../../../../oxkeeper/tests/scripts/guide.rs"),
        include_str!("../../../../oxkeeper/tests/scripts/advice.rs"),
    ]
    .concat();
    let names = diagnosis::CHECKS.iter().map(|check| check.name);
    let missing: Vec<_> = names.filter(|name| !tests.contains(&format!("\"{name}\""))).collect();
    assert_eq!(missing, [""; 0]);
}
