use proto::{AclList, CreateKind, CreateTxn, Data};

use super::*;

/// Runs a script and checks that the deletion of `/a` begins at its `|`. The words are:
///
/// `@N` session N goes on, `r` a read, `-/a/b` a delete, `[/a/b,/a]` a multi of deletes, `+/a/b` a
/// create, `!` a delete that fails as not empty, `[!]` a multi that fails, `~/a` a container's
/// removal, `3s` a pause, `e` an election.
#[track_caller]
fn check(script: &str) {
    let mut finder = Finder::new("/a", Zxid::new(1, 0));
    let (mut zxid, mut time_ms, mut session, mut expected) = (Zxid::new(1, 0), 0, 1, None);
    let mut cxids = BTreeMap::<i64, i32>::new();
    let delete = |path: &str| Txn::Delete { path: path.into() };
    let not_empty = Txn::Error { code: ErrorCode::NotEmpty.code() };
    for word in script.split_whitespace() {
        let txn = match word.split_at(1) {
            ("-", path) => delete(path),
            ("~", path) => Txn::DeleteContainer { path: path.into() },
            ("!", _) => not_empty.clone(),
            ("[", "!]") => Txn::Multi(vec![Txn::Error { code: 0 }, not_empty.clone()]),
            ("[", paths) => {
                Txn::Multi(paths.trim_end_matches(']').split(',').map(delete).collect())
            }
            ("+", path) => Txn::Create(CreateTxn {
                kind: CreateKind::Create { ephemeral: false },
                path: path.into(),
                data: Data::NULL,
                acl: AclList::open(),
                parent_cversion: -1,
            }),
            (first, rest) => {
                match first {
                    "|" => expected = Some(finder.position),
                    "@" => session = rest.parse().unwrap(),
                    "r" => *cxids.entry(session).or_default() += 1,
                    "e" => zxid = Zxid::new(zxid.epoch() + 1, 0),
                    _ => time_ms += 1000 * word.trim_end_matches('s').parse::<i64>().unwrap(),
                }
                continue;
            }
        };
        let cxid = cxids.entry(session).or_default();
        (*cxid, zxid, time_ms) = (*cxid + 1, zxid.next(), time_ms + 1);
        let op = txn.op().code();
        finder.observe(
            &TxnHeader { client_id: SessionId(session), cxid: *cxid, zxid, time_ms, op },
            &txn,
        );
    }
    assert_eq!(finder.finish().deletion.map(|it| it.before), expected, "{script}");
}

#[test]
fn a_shell_lists_first_and_deletes_in_batches() {
    check("r r r r | [/a/d,/a/c] [/a/b,/a]");
    check("r r r | [/a/c,/a/b] 9s [/a]");
    check("-/a/old r r | [/a/b,/a]");
    check("r r [/a/old/x,/a/old] r r r | [/a/c,/a/b] @2 +/z -/z @1 [/a]");
    check("-/a/old r r r | -/a/c -/a/b -/a");
    check("r r r r r | [/a/b,/z/x] [/z/y,/z/z] [/z/w,/a]");
}

#[test]
fn kazoo_and_curator_walk_depth_first() {
    check("r r r | -/a/b/x r -/a/b/y -/a/b @2 +/z +/a/c/n -/a/c/n @1 r -/a/c -/a");
    check("-/a/old r r | -/a/b r -/a/c -/a");
    check("-/a/old -/a/older ! r r | -/a/b r -/a/c -/a");
    check("r r -/a/old/x -/a/old 2s r r | -/a/b r -/a/c -/a");
    check("@2 r r -/a/old/x -/a/old @1 r r | -/a/b -/a");
}

#[test]
fn a_disturbed_walk_is_one_deletion() {
    check("r r | -/a/b r -/a/c r r -/a/d r -/a/e r -/a/f -/a");
    check("r r | -/a/b r r r -/a/c +/z r -/a/d r r -/a/e r -/a");
    check("r r | -/a/b 30s r -/a/c r -/a/d 30s -/a");
    check("r r | -/a/b 8s e r r -/a/c r -/a/d -/a");
    check("| -/a/b 4s r -/a/c 3s -/a/d 5s r -/a");
}

#[test]
fn old_deletes_stay_deleted() {
    check("r r -/a/old 61s r | -/a/b -/a");
    check("-/a/old +/a/b | -/a/b -/a");
    check("@2 -/a/old 11s @1 | -/a");
}

#[test]
fn a_retry_continues_a_failed_deletion() {
    check("| [/a/d,/a/c] [!] 20s @2 r r [/a/b,/a]");
    check("r r | -/a/b @2 +/a/new @1 r -/a/c ! r r -/a/new -/a");
    check("[/a/d,/a/c] [!] 90s @2 r r | [/a/b,/a]");
}

#[test]
fn a_subtree_may_be_emptied_by_several_sessions_or_swept() {
    check("@1 | -/a/b 2s @2 -/a/c 2s @3 -/a");
    check("-/a/old 30s | -/a/b -/a/c 50s @0 ~/a");
}

#[test]
fn the_latest_deletion_counts_unless_it_is_routine() {
    check("+/a");
    check("[/a/b,/a] +/a +/a/c r r | [/a/c,/a]");
    check("| [/a/b,/a] @2 +/a +/a/x +/a/y -/a/x -/a/y");
    check("[/a/b,/a] +/a +/a/b +/a/c | [/a/c,/a/b]");
    check("-/a/old @2 r r | -/a/b r -/a/c r -/a/d @3 -/a/lock");
    check("| [/a/b,/a] -/ab");
}
