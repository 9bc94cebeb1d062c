//! Digests of a Java server whose locale is not UTF-8.

use proto::{Txn, Zxid};
use tree::{Charset, DataTree, Watches};

use crate::common::*;

/// The digest as Java computes it, from every node.
fn java_digest(tree: &DataTree, charset: Charset) -> i64 {
    let mut pending = vec![tree.find("/").unwrap()];
    let mut sum = 0;
    while let Some(id) = pending.pop() {
        pending.extend(tree.child_ids(id));
        let (path, node) = (tree.path(id), tree.node(id));
        // With an empty path, the hashed bytes are the data alone.
        let bytes = [&charset.encode(&path), node.data().bytes().unwrap_or_default()].concat();
        sum += if path.is_ascii() {
            node.digest()
        } else {
            tree::node_digest("", &proto::Data::new(&bytes), &node.persisted())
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

/// The checksums are of `String.getBytes` in Java 17, for the same text.
#[test]
fn every_character_of_a_path_has_javas_bytes() {
    let text: String = ('\u{a0}'..='\u{d7ff}').chain('\u{f900}'..='\u{ffef}').collect();
    for (name, checksum) in [
        ("US-ASCII", 0x19f3_adc1),
        ("GBK", 0x5f02_020b),
        ("x-mswin-936", 0x0cc7_b4a8),
        ("GB2312", 0xd910_c8f3),
        ("GB18030", 0xbc51_6b20),
        ("ISO-8859-1", 0x1c03_d9da),
        ("windows-1252", 0x7148_ff4a),
        ("ISO-8859-15", 0xbefc_3411),
        ("ISO-8859-2", 0xe7a9_ac37),
        ("ISO-8859-5", 0x83d4_9a7a),
        ("windows-1250", 0x6c3e_fa8f),
        ("windows-1251", 0xab77_fb9b),
        ("KOI8-R", 0x56c6_898e),
        ("Big5", 0x383e_abd8),
        ("MS950", 0xcbce_f359),
        ("windows-31j", 0x3c51_f425),
        ("Shift_JIS", 0x1c20_8919),
        ("EUC-JP", 0x3ef5_fcdb),
        ("EUC-JP-LINUX", 0x2728_d98e),
        ("EUC-KR", 0x56ba_7228),
        ("x-windows-949", 0x4ef3_a048),
    ] {
        assert_eq!(
            crc32fast::hash(&Charset::named(name).unwrap().encode(&text)),
            checksum,
            "{name}"
        );
    }
}
