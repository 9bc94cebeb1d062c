//! Users and roles in an ensemble, also beside Java.

use proto::ErrorCode;
use testkit::client::Hello;
use testkit::ensemble::{Ensemble, EnsembleOptions, MyId};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::java::{java_class_path, skip};
use testkit::poll::wait_until;

use super::command::{assert_fails, try_as_super};
use super::site::SUPER_DIGEST;

fn options<const N: usize>(voters: [ServerKind; N]) -> EnsembleOptions {
    let options = EnsembleOptions::voters(voters).config("maxSessionTimeout", 600_000);
    options.config("DigestAuthenticationProvider.superDigest", SUPER_DIGEST)
}

fn at(ensemble: &Ensemble, id: MyId, line: &str) -> Result<String, String> {
    try_as_super(&format!("--servers {} {line}", ensemble.addr(id)))
}

fn is_protected(ensemble: &Ensemble, id: MyId) -> bool {
    let mut stranger = ensemble.connect(id, &Hello::default()).unwrap();
    stranger.get_data("/app", false).err().and_then(|it| it.code()) == Some(ErrorCode::NoAuth)
}

#[test]
fn java_members_block_access_control_and_are_refused_under_it() {
    if java_class_path().map_err(|why| skip("java_members_block_access_control", &why)).is_err() {
        return;
    }
    let options = options([Ox, Ox, Java]);
    let mut ensemble = options.create().unwrap();
    ensemble.start(1).unwrap();
    ensemble.start(2).unwrap();
    ensemble.wait_for_leader().unwrap();
    at(&ensemble, 1, "role grant app --path /app --permissions cdrw").unwrap();
    assert_fails(at(&ensemble, 1, "access enable --yes"), "is down");
    ensemble.start(3).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    assert_fails(at(&ensemble, 1, "access enable --yes"), "Apache ZooKeeper");
    assert_fails(at(&ensemble, 3, "user list"), "has no users and roles");
    let mut at_java = ensemble.connect(3, &Hello::default()).unwrap();
    at_java.create("/app", b"", 0).unwrap();
    assert_eq!(at_java.get_data(rbac::NODE, false).unwrap_err().code(), Some(ErrorCode::NoAuth));
}

#[test]
fn a_node_that_was_made_under_java_does_not_count() {
    if java_class_path().map_err(|why| skip("a_node_that_was_made_under_java", &why)).is_err() {
        return;
    }
    let mut ensemble = options([Ox, Java]).start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    // Of two new servers, the one with the higher id leads.
    assert_eq!(ensemble.leader(), Some(2));
    let mut stranger = ensemble.connect(2, &Hello::default()).unwrap();
    let refused = stranger.create_with_acl(rbac::NODE, b"", rbac::node_acl().entries(), 0);
    assert_eq!(refused.unwrap_err().code(), Some(ErrorCode::InvalidAcl));
    let roles = [("planted".to_owned(), rbac::Role::default())].into();
    stranger
        .create(rbac::NODE, &rbac::Document { roles, ..Default::default() }.encode(), 0)
        .unwrap();
    assert_eq!(at(&ensemble, 1, "role list").unwrap(), "no roles\n");
    assert_fails(at(&ensemble, 1, "role grant app --capability all"), "Apache ZooKeeper");
}

#[test]
fn an_enabled_ensemble_outlasts_restarts_and_keeps_java_out() {
    let options = options([Ox; 3]);
    let mut ensemble = options.start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    for line in ["create /app", "role grant app --path /app --permissions r", "access enable --yes"]
    {
        at(&ensemble, 1, line).unwrap();
    }
    let first = ensemble.connect(1, &Hello::with_timeout_ms(600_000)).unwrap();
    ensemble.connect(2, &Hello::resume(first.greeting())).unwrap();
    ensemble.ids().into_iter().for_each(|id| ensemble.kill(id));
    ensemble.start_all().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    assert!(ensemble.ids().into_iter().all(|id| is_protected(&ensemble, id)));
    if java_class_path().map_err(|why| skip("keeps_java_out", &why)).is_err() {
        return;
    }

    ensemble.stop(3).unwrap();
    ensemble.set_kind(3, Java);
    ensemble.start(3).unwrap();
    let has_reason = |id| ensemble.output(id).contains("would let everybody in");
    wait_until("the leader names the reason", || has_reason(1) || has_reason(2));
    assert_eq!(ensemble.mode(3), None);
    let servers = [1, 2, 3].map(|id| ensemble.addr(id).to_string()).join(",");
    let mut doctor =
        crate::program::oxkeeper(&["doctor", "--seconds", "60", "--admin-port", "1", &servers]);
    let report = String::from_utf8(doctor.output().unwrap().stdout).unwrap();
    assert!(
        report.contains("access control is enabled") && report.contains("root-open"),
        "{report}"
    );
    at(&ensemble, 1, "access disable --yes").unwrap();
    ensemble.wait_until_all_serve().unwrap();
}
