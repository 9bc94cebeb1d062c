use super::*;

fn hex(text: &str) -> Vec<u8> {
    let digits: Vec<u8> = text.bytes().filter(|byte| !byte.is_ascii_whitespace()).collect();
    let pairs = digits.chunks(2).map(|pair| std::str::from_utf8(pair).unwrap());
    pairs.map(|pair| u8::from_str_radix(pair, 16).unwrap()).collect()
}

/// RFC 3962, appendix B; RFC 3961, appendix A.1.
#[test]
fn n_fold_matches_the_rfc() {
    assert_eq!(fold(b"kerberos").to_vec(), hex("6b657262 65726f73 7b9b5b2b 93132b93"));
}

/// RFC 8009, appendix A.
#[test]
fn keys_are_derived_with_sha2() {
    let key = Key::new(19, &hex("3705D96080C17728A0E800EAB6E0D23C")).unwrap();
    let derived =
        [Purpose::Checksum, Purpose::Encryption, Purpose::Integrity].map(|p| key.derive(2, p));
    assert_eq!(derived[0], hex("B31A018A48F54776F403E9A396325DC3"));
    assert_eq!(derived[1], hex("9B197DD1E8C5609D6E67C3E37C62C72E"));
    assert_eq!(derived[2], hex("9FDA0E56AB2D85E1569A688696C26A6C"));
    let key = hex("6D404D37FAF79F9DF0D33568D320669800EB4836472EA8A026D16B7182460C52");
    let key = Key::new(20, &key).unwrap();
    let derived =
        [Purpose::Checksum, Purpose::Encryption, Purpose::Integrity].map(|p| key.derive(2, p));
    assert_eq!(derived[0], hex("EF5718BE86CC84963D8BBB5031E9F5C4BA41F28FAF69E73D"));
    assert_eq!(derived[1], hex("56AB22BEE63D82D7BC5227F6773F8EA7A5EB1C825160C38312980C442E5C7E49"));
    assert_eq!(derived[2], hex("69B16514E3CD8E56B82010D5C73012B622C4D00FFC23ED1F"));
}

/// RFC 8009, appendix A.
#[test]
fn encryption_matches_the_rfc() {
    let key = Key::new(19, &hex("3705D96080C17728A0E800EAB6E0D23C")).unwrap();
    let confounder = hex("7E5895EAF2672435BAD817F545A37148").try_into().unwrap();
    let encrypted = key.encrypt(2, b"", confounder);
    let published = "EF85FB890BB8472F4DAB20394DCA781DAD877EDA39D50C870C0D5A0A8E48C718";
    assert_eq!(encrypted, hex(published));
}

#[test]
fn decryption_needs_the_same_key_and_usage() {
    for number in 17..=20 {
        let size = Cipher::from_number(number).unwrap().key_bytes();
        let key = Key::new(number, &vec![7; size]).unwrap();
        for len in [0, 1, 15, 16, 17, 100] {
            let plain = vec![9; len];
            let mut encrypted = key.encrypt(11, &plain, [3; BLOCK_BYTES]);
            assert_eq!(key.decrypt(11, &encrypted).unwrap(), plain);
            assert_eq!(key.decrypt(12, &encrypted), Err(Error::WrongKey));
            let other = Key::new(number, &vec![8; size]).unwrap();
            assert_eq!(other.decrypt(11, &encrypted), Err(Error::WrongKey));
            encrypted[len] ^= 1;
            assert_eq!(key.decrypt(11, &encrypted), Err(Error::WrongKey));
        }
        assert!(key.decrypt(11, &[0; 20]).is_err());
    }
}
