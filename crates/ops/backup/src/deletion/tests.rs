use proto::{AclList, CreateKind, CreateTxn, Data, ErrorCode, Txn, TxnHeader};

use super::*;

/// Runs a script and checks that the chosen deletion of `/a` begins at its `|`, or at its `?` if
/// that must have emptied the path. Without either, none may be chosen. The words are:
///
/// `@N` session N goes on, `-/a/b` a delete, `+/a/b` a create, `*/a/b` that of an ephemeral,
/// `[-/a/b,+/a/c]` a multi, `!` a delete that fails as not empty, `~/a` a container's removal, `o`
/// and `x` the opening and the end of the session, `3s` a pause.
#[track_caller]
fn check(script: &str) -> Vec<Deletion> {
    let mut finder = Finder::new("/a", Zxid::new(1, 0));
    let (mut zxid, mut time_ms, mut session, mut expected) = (Zxid::new(1, 0), 0, 1, None);
    for word in script.split_whitespace() {
        match word.split_at(1) {
            (mark @ ("|" | "?"), _) => expected = Some((mark, zxid)),
            ("@", number) => session = number.parse().unwrap(),
            _ if word.starts_with(char::is_numeric) => {
                time_ms += 1000 * word.trim_end_matches('s').parse::<i64>().unwrap();
            }
            _ => {
                let (txn, client_id) = (txn(word), SessionId(session));
                (zxid, time_ms) = (zxid.next(), time_ms + 1);
                let op = txn.op().code();
                let header = TxnHeader { client_id, cxid: 0, zxid, time_ms, op };
                finder.observe(&proto::TxnRecord { header, txn, digest: None, writer: None });
            }
        }
    }
    let deletions = finder.finish();
    let chosen = match choose(&deletions) {
        Choice::Certain(deletion) => Some(("|", deletion.before)),
        Choice::IfEmptied(deletion) => Some(("?", deletion.before)),
        Choice::Ambiguous => None,
    };
    assert_eq!(chosen, expected, "{script}");
    deletions
}

fn txn(word: &str) -> Txn {
    match word.split_at(1) {
        ("-", path) => Txn::Delete { path: path.into() },
        ("~", path) => Txn::DeleteContainer { path: path.into() },
        ("!", _) => Txn::Error { code: ErrorCode::NotEmpty.code() },
        ("o", _) => Txn::CreateSession { timeout_ms: 30_000 },
        ("x", _) => Txn::CloseSession { paths: None },
        ("[", parts) => Txn::Multi(parts.trim_end_matches(']').split(',').map(txn).collect()),
        (kind, path) => Txn::Create(CreateTxn {
            kind: CreateKind::Create { ephemeral: kind == "*" },
            path: path.into(),
            data: Data::NULL,
            acl: AclList::open(),
            parent_cversion: -1,
        }),
    }
}

#[test]
fn the_deletes_of_one_session_are_one_deletion() {
    check("| [-/a/d,-/a/c] 9s [-/a/b,-/a]");
    check("| [-/a/b,-/z/x] [-/z/y,-/z/z] +/z/new [-/z/w,-/a]");
    check("| -/a/b/x -/a/b/y -/a/b @2 +/a/c/n -/a/c/n @1 30s -/a/c 59s -/a");
    check("| -/a/b/x -/a/b [-/a/c,-/a/d] -/a");
    check("| -/a/b */a/lock -/a/c -/a");
}

#[test]
fn a_pause_a_write_or_a_multi_begins_another_deletion() {
    check("-/a/old 61s | -/a/b -/a");
    check("-/a/old +/a/b | -/a/b -/a");
    check("-/a/old -/a/older | [-/a/b,-/a]");
    check("@2 -/a/old/x -/a/old @1 | -/a/b -/a");
}

#[test]
fn a_retry_continues_a_failed_deletion() {
    assert_eq!(check("| [-/a/d,-/a/c] [!,!] x 20s @2 [-/a/b,-/a]")[0].nodes, 4);
    check("| -/a/b @2 +/a/new @1 -/a/c ! @3 -/a/new -/a");
    check("| [-/a/d,-/a/c] [!,!] @2 [-/a/e,-/a/f] [!,!] @3 -/a");
    check("[-/a/d,-/a/c] [!,!] 90s @2 | [-/a/b,-/a]");
}

#[test]
fn the_routine_of_an_application_is_passed_over() {
    let found = check("| [-/a/b,-/a] @2 +/a +/a/q +/a/q/1 +/a/q/2 -/a/q/1 -/a/q/2 @3 */a/l -/a/l");
    let summary: Vec<_> =
        found.iter().map(|deletion| (deletion.nodes, deletion.top.as_deref().unwrap())).collect();
    assert_eq!(summary, [(2, "/a"), (2, "/a/q")]);
    check("-/a/q/1 @2 | -/a/c/x -/a/c @1 -/a/q/2");
    check("| [-/a/b,-/a] @2 +/a [+/a/n,-/a/n,+/a/n,-/a/n] [-/a/q/1,+/a/done/1] -/ab");
    check("| [-/a/b,-/a] @2 +/a */a/l/1 */a/l/2 [-/a/l/1,-/a/l/2] ~/a/l");
}

#[test]
fn the_last_deletion_of_the_path_or_of_all_its_children_is_taken() {
    check("[-/a/b,-/a] +/a +/a/c | [-/a/c,-/a]");
    check("-/a +/a | -/a");
    check("[-/a/b,-/a] @2 +/a [+/a/b,+/a/c] @3 ? [-/a/b,-/a/c,+/a/wrong]");
    check("| -/a/b -/a/c 50s @0 ~/a");
    check("@0 | ~/a");
    check("@2 -/a/old 61s @1 | -/a");
}

#[test]
fn a_deletion_that_another_session_has_begun_is_not_taken_for_the_whole() {
    check("[-/a/e,-/a/d] 5s @2 [-/a/c,-/a/b,-/a]");
    check("-/a/b/x -/a/b @2 -/a/c/x @1 -/a/d/x @2 -/a/c -/a/d -/a");
    check("[-/a/e,-/a/d] 61s @2 | [-/a/c,-/a/b,-/a]");
    check("[-/a/e,-/a/d,+/a/c] @2 | [-/a/c,-/a/b,-/a]");
    check("[-/a/e,-/a/d] @2 -/a +/a +/a/b @3 | [-/a/b,-/a]");
}

#[test]
fn otherwise_the_user_picks() {
    assert_eq!(check("+/a */a/e -/a/e"), []);
    assert_eq!(check("-/a/b @2 -/a/c").len(), 2);
    check("[-/a/b,-/a] @2 +/a -/a/c/x -/a/c");
    check("[-/a/b,-/a] @2 +/a [-/a/q/1,-/a/q/2] [-/a/q/3,-/a/q/4]");
    check("@1 -/a/b 2s @2 -/a/c 2s @3 -/a");
    // The path of an ephemeral whose session has ended can be a persistent node later.
    assert_eq!(check("*/a/e x @2 +/a/e -/a/e @3 -/a/f").len(), 2);
}

#[test]
fn all_deletes_of_a_session_merge_and_know_whether_its_opening_was_seen() {
    for (script, has_opening) in [("o -/a/b 99s -/a/c x", true), ("-/a/b 99s -/a/c", false)] {
        let [whole] = &merged(check(script), SessionId(1))[..] else { panic!("{script}") };
        assert_eq!((whole.nodes, whole.has_opening), (2, has_opening), "{script}");
    }
}
