//! Stores as `keytool` and `openssl` make them.

use std::fs;

use testkit::keys::{Keys, PASSWORD};
use tls::rustls::pki_types::CertificateDer;
use tls::{Family, Settings, StoreFile};

/// Settings without their prefix, with their values.
type More<'a> = &'a [(&'a str, &'a str)];

/// The store that a configuration with these settings beside the location names.
fn store(keys: &Keys, file: &str, more: More<'_>) -> StoreFile {
    let path = keys.text(file);
    let value = |name: &str| {
        let name = name.strip_prefix("zookeeper.ssl.keyStore.")?;
        let given = more.iter().find(|(known, _)| *known == name).map(|(_, value)| *value);
        given.or(match name {
            "location" => Some(path.as_str()),
            "password" => Some(PASSWORD),
            _ => None,
        })
    };
    Settings::read(Family::Clients, value).unwrap().key_store.unwrap()
}

/// Copies `from` into a store of another type, as operators do.
fn convert(keys: &Keys, from: &str, to: &str, store_type: &str) {
    let args = ["-importkeystore", "-srckeystore", from, "-srcstorepass", PASSWORD];
    let to = ["-destkeystore", to, "-deststoretype", store_type, "-noprompt"];
    keys.keytool(&[&args[..], &to].concat()).unwrap();
}

#[test]
fn pem_is_recognized_under_any_name_and_type() {
    let Some(keys) = Keys::for_test("pem_is_recognized") else { return };
    let own = store(&keys, "server.pem", &[]).identity().unwrap();
    let text = fs::read_to_string(keys.path("server.pem")).unwrap();
    let cases: [(&str, More<'_>); 3] = [("a.crt", &[]), ("a.jks", &[]), ("a", &[("type", "JKS")])];
    for (file, more) in cases {
        keys.write(file, &format!("\u{feff}Bag Attributes\n{text}").replace('\n', "\r\n")).unwrap();
        assert_eq!(store(&keys, file, more).identity().unwrap().chain, own.chain, "{file}");
    }
}

#[test]
fn a_key_is_found_in_every_format() {
    let Some(keys) = Keys::for_test_with_java("a_key_is_found_in_every_format") else { return };
    let own = store(&keys, "server.pem", &[]).identity().unwrap();
    let authority = store(&keys, "ca.pem", &[]).trusted().unwrap().certificates;
    let chain: Vec<CertificateDer<'_>> = [own.chain, authority].concat();

    keys.pkcs12("server", &[]).unwrap();
    convert(&keys, "server.p12", "server.jks", "JKS");
    convert(&keys, "server.p12", "of-keytool.p12", "PKCS12");
    // What a new keytool makes when it is not told a type.
    fs::copy(keys.path("of-keytool.p12"), keys.path("named.jks")).unwrap();
    fs::copy(keys.path("server.jks"), keys.path("named.p12")).unwrap();
    for file in ["server.p12", "server.jks", "of-keytool.p12", "named.jks", "named.p12"] {
        let identity = store(&keys, file, &[]).identity().unwrap();
        assert_eq!(identity.chain, chain, "{file}");
        // A key in another encoding is still the same; TLS itself is tried elsewhere.
        assert!(!identity.key.secret_der().is_empty(), "{file}");
    }
    // 3DES and RC2, as before OpenSSL 3.
    keys.pkcs12("server", &["-legacy"]).unwrap();
    assert_eq!(store(&keys, "server.p12", &[]).identity().unwrap().chain, chain);
}

#[test]
fn an_encrypted_pem_key_opens_with_the_password_of_a_file() {
    let Some(keys) = Keys::for_test("an_encrypted_pem_key_opens_with_the_password_of_a_file")
    else {
        return;
    };
    let plain = store(&keys, "server.pem", &[]).identity().unwrap().key;
    let password = format!("pass:{PASSWORD}");
    let args =
        ["pkcs8", "-topk8", "-in", "server.key", "-out", "locked.key", "-passout", &password];
    keys.openssl(&args).unwrap();
    let read = |file: &str| fs::read_to_string(keys.path(file)).unwrap();
    keys.write("locked.pem", &(read("server.crt") + &read("locked.key"))).unwrap();
    keys.write("password", &format!("{PASSWORD}\n")).unwrap();
    let path = keys.text("password");
    let more = [("password", "something else"), ("passwordPath", path.as_str())];
    assert_eq!(store(&keys, "locked.pem", &more).identity().unwrap().key, plain);
}

#[test]
fn every_encryption_that_java_reads_is_read() {
    let Some(keys) = Keys::for_test("every_encryption_that_java_reads_is_read") else { return };
    let plain = store(&keys, "server.pem", &[]).identity().unwrap().key;
    let assert_opens = |file, what: &str| {
        assert_eq!(store(&keys, file, &[]).identity().expect(what).key, plain, "{what}");
        let error = store(&keys, file, &[("password", "wrong")]).identity().expect_err(what);
        assert!(error.to_string().contains("wrong password"), "{what}: {error}");
    };
    let read = |file: &str| fs::read_to_string(keys.path(file)).unwrap();
    let providers = ["-provider", "legacy", "-provider", "default"];
    let schemes = ["SHA1-3DES", "SHA1-2DES", "SHA1-RC2-40", "SHA1-RC2-128", "SHA1-RC4-40"];
    for scheme in [&schemes[..], &["SHA1-RC4-128", "MD5-DES"]].concat() {
        let (scheme, password) = (format!("PBE-{scheme}"), format!("pass:{PASSWORD}"));
        let args = ["pkcs8", "-topk8", "-in", "server.key", "-out", "locked.key", "-v1", &scheme];
        keys.openssl(&[&args[..], &["-passout", &password], &providers].concat()).unwrap();
        keys.write("locked.pem", &(read("locked.key") + &read("server.crt"))).unwrap();
        assert_opens("locked.pem", &scheme);
        let options = ["-keypbe", &scheme, "-certpbe", &scheme];
        keys.pkcs12("server", &[&options[..], &providers].concat()).unwrap();
        assert_opens("server.p12", &scheme);
    }
    for options in ["-nomac", "-macalg sha512", "-keypbe NONE -certpbe NONE", "-nomaciter -noiter"]
    {
        keys.pkcs12("server", &options.split(' ').collect::<Vec<_>>()).unwrap();
        assert_opens("server.p12", options);
    }
    keys.write("password", &format!("\u{feff}{PASSWORD}\r\n")).unwrap();
    let path = keys.text("password");
    assert_eq!(
        store(&keys, "server.p12", &[("passwordPath", &path)]).identity().unwrap().key,
        plain
    );
    keys.pkcs12("server", &["-legacy", "-passout", "pass:"]).unwrap();
    assert_eq!(store(&keys, "server.p12", &[("password", "")]).identity().unwrap().key, plain);
}

/// Written by BouncyCastle, which uses indefinite lengths.
#[test]
fn a_pkcs12_store_may_be_ber() {
    let bytes = include_bytes!("ber.p12");
    assert_eq!(bytes[..2], [0x30, 0x80]);
    let identities = tls::StoreKind::Pkcs12.identities(bytes, PASSWORD).unwrap();
    let subjects: Vec<_> = identities[0].chain.iter().flat_map(|der| tls::subject(der)).collect();
    assert_eq!(subjects, ["CN=app", "CN=mid"]);
}

#[test]
fn authorities_are_found_in_every_format() {
    let Some(keys) = Keys::for_test_with_java("authorities_are_found_in_every_format") else {
        return;
    };
    let authority = store(&keys, "ca.pem", &[]).trusted().unwrap().certificates;
    assert_eq!(authority.len(), 1);
    keys.trust_store("jks", "JKS").unwrap();
    keys.trust_store("p12", "PKCS12").unwrap();
    let password = format!("pass:{PASSWORD}");
    let args = ["pkcs12", "-export", "-nokeys", "-in", "ca.pem", "-out", "of-openssl.p12"];
    keys.openssl(&[&args[..], &["-passout", &password]].concat()).unwrap();
    for file in ["trust.jks", "trust.p12", "of-openssl.p12"] {
        assert_eq!(store(&keys, file, &[]).trusted().unwrap().certificates, authority, "{file}");
    }
}

/// Each mistake with the sentence that an operator gets.
#[test]
fn a_mistake_is_named_with_the_next_step() {
    let Some(keys) = Keys::for_test_with_java("a_mistake_is_named_with_the_next_step") else {
        return;
    };
    keys.pkcs12("server", &[]).unwrap();
    convert(&keys, "server.p12", "server.jks", "JKS");
    convert(&keys, "server.p12", "other.jks", "JKS");
    let new = ["-keypasswd", "-alias", "server", "-keystore", "other.jks", "-new", "different"];
    keys.keytool(&[&new[..], &["-storetype", "JKS", "-keypass", PASSWORD]].concat()).unwrap();
    keys.trust_store("jks", "JKS").unwrap();
    keys.trust_store("p12", "PKCS12").unwrap();
    let legacy =
        ["ec", "-in", "server.key", "-aes128", "-passout", "pass:changeit", "-out", "old.pem"];
    keys.openssl(&legacy).unwrap();
    let jks = fs::read(keys.path("server.jks")).unwrap();
    fs::write(keys.path("unnamed"), &jks).unwrap();
    fs::write(keys.path("cut.jks"), &jks[..jks.len() / 2]).unwrap();
    fs::write(keys.path("cut.p12"), &fs::read(keys.path("server.p12")).unwrap()[..100]).unwrap();

    let wrong = [("password", "wrong")];
    let cases: &[(&str, More<'_>, &str)] = &[
        ("none.jks", &[], "cannot be read (No such file or directory (os error 2)); correct"),
        ("server.jks", &[("passwordPath", "/no/such")], "/no/such cannot be read"),
        ("server.jks", &wrong, "wrong password; correct the store's password"),
        ("server.p12", &wrong, "wrong password; correct the store's password"),
        ("other.jks", &[], "differs from the store's; make them equal with keytool"),
        ("trust.jks", &[], "there is no private key in it"),
        ("trust.p12", &[], "there is no private key in it"),
        ("ca.pem", &[], "there is no private key in it"),
        ("server.key", &[("type", "PEM")], "there is no certificate in it"),
        ("old.pem", &[], "openssl pkcs8 -topk8"),
        ("unnamed", &[], "file type from file name, and it is not PEM; end it in .jks or .p12"),
        ("server.jks", &[("type", "BCFKS")], "keytool -importkeystore -deststoretype PKCS12"),
        ("cut.jks", &[], "wrong password"),
        ("cut.p12", &[], "it is damaged or not a PKCS12 store"),
    ];
    for (file, more, wanted) in cases {
        let error = store(&keys, file, more).identity().expect_err(file).to_string();
        let start = format!("{} (zookeeper.ssl.keyStore.location): ", keys.text(file));
        assert!(error.starts_with(&start) && error.contains(wanted), "{file}: {error}");
    }
}
