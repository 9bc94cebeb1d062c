//! Digests of a Java server whose locale is not UTF-8.

mod common;

use common::*;
use proto::{Txn, Zxid};
use tree::{Charset, DataTree, Watches};

/// The digest as Java computes it, from every node.
fn java_digest(tree: &DataTree, charset: Charset) -> i64 {
    let mut pending = vec![tree.find("/").unwrap()];
    let mut sum = 0;
    while let Some(id) = pending.pop() {
        pending.extend(tree.child_ids(id));
        let (path, node) = (tree.path(id), tree.node(id));
        // With an empty path, the hashed bytes are the data alone.
        let bytes = [&charset.encode(&path), node.data().bytes().unwrap_or_default()].concat();
        sum += match path.is_ascii() {
            true => node.digest(&path),
            false => tree::node_digest("", &proto::Data::new(&bytes), &node.persisted()),
        };
    }
    sum
}

fn history() -> Vec<Txn> {
    let large = "x".repeat(5000);
    vec![
        create("/plain"),
        create_with("/café", "v"),
        create_with("/订单", &large),
        create("/订单/€"),
        set_data("/订单", "small", 1),
        create("/привет"),
        delete("/订单/€"),
        set_data("/café", &large, 1),
        delete("/café"),
    ]
}

fn apply(tree: &mut DataTree, zxid: i64, txn: &Txn, digest: Option<i64>) {
    let (header, digest) = (header(zxid, 1, txn), digest.and_then(txn_digest));
    tree.apply(&header, txn, digest, &mut Watches::default(), &mut Vec::new());
}

#[test]
fn healthy_data_matches_whatever_the_locales_of_its_leaders() {
    let charsets = ["ANSI_X3.4-1968", "gbk", "GB2312", "8859_1", "Cp1252", "KOI8-R", "Big5"];
    let charsets = charsets.map(|name| Charset::named(name).unwrap());
    for (first, second) in charsets.into_iter().zip(charsets.into_iter().rev()) {
        let (mut java, mut tree) = (DataTree::new(options()), DataTree::new(options()));
        for (zxid, txn) in (1..).zip(history()) {
            apply(&mut java, zxid, &txn, None);
            let stated = match zxid {
                ..6 => java_digest(&java, first),
                6 => java.digest(),
                _ => java_digest(&java, second),
            };
            apply(&mut tree, zxid, &txn, Some(stated));
        }
        assert_eq!((tree.digest_mismatches(), tree.non_ascii_path_count()), (0, 2), "{first:?}");
        assert_eq!(tree.digest(), java.digest());
    }
}

#[test]
fn a_difference_is_still_found_beside_such_paths() {
    let charset = Charset::named("GBK").unwrap();
    let (mut java, mut tree) = (DataTree::new(options()), DataTree::new(options()));
    for (zxid, txn) in (1..).zip(history()) {
        apply(&mut java, zxid, &txn, None);
        let own = if zxid == 5 { set_data("/订单", "other", 1) } else { txn };
        apply(&mut tree, zxid, &own, Some(java_digest(&java, charset)));
    }
    assert_eq!(tree.first_digest_mismatch().map(|it| it.zxid), Some(Zxid(5)));
    assert!(tree.digest_differs());
}

#[test]
fn the_bytes_are_javas() {
    let encode = |name, text| Charset::named(name).unwrap().encode(text);
    assert_eq!(encode("US-ASCII", "/订单é"), b"/???");
    assert_eq!(encode("ISO-8859-1", "/é€"), b"/\xe9?");
    assert_eq!(encode("GBK", "/订€镕"), b"/\xb6\xa9\xa2\xe3\xe9\x46");
    assert_eq!(encode("GB2312", "/订€镕"), b"/\xb6\xa9??");
}
