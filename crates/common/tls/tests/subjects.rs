//! Certificate subjects, compared with Java 17's formatting.

use testkit::keys::Keys;
use tls::{Family, Settings, subject};

#[test]
fn subjects_are_formatted_as_in_java() {
    let Some(keys) = Keys::for_test("subjects_are_formatted_as_in_java") else { return };
    let cases = [
        ("/C=US/O=A, Inc./CN=x", "CN=x,O=A\\, Inc.,C=US"),
        ("/CN=a=b+OU=c", "OU=c+CN=a\\=b"),
        ("/CN= lead\\/trail ", "CN=\\ lead/trail\\ "),
        ("/emailAddress=a@b.c/CN=x", "CN=x,1.2.840.113549.1.9.1=#16056140622e63"),
        ("/DC=org/DC=example/UID=u/CN=Ünï", "CN=Ünï,UID=u,DC=example,DC=org"),
        ("/CN=#x;y\"z\\\\<>", "CN=\\#x\\;y\\\"z\\\\\\<\\>"),
        (
            "/serialNumber=12/title=Dr/ST=S/L=L/street=St/CN=x",
            "CN=x,STREET=St,L=L,ST=S,2.5.4.12=#0c024472,2.5.4.5=#13023132",
        ),
    ];
    for (asked, wanted) in cases {
        let args = ["req", "-x509", "-key", "ca.key", "-out", "name.pem", "-utf8"];
        keys.openssl(&[&args[..], &["-multivalue-rdn", "-subj", asked]].concat()).unwrap();
        let path = keys.text("name.pem");
        let value = |name: &str| (name == "zookeeper.ssl.trustStore.location").then_some(&*path);
        let store = Settings::read(Family::Clients, value).unwrap().trust_store.unwrap();
        let certificates = store.trusted().unwrap().certificates;
        assert_eq!(subject(&certificates[0]).as_deref(), Some(wanted), "{asked}");
    }
    assert_eq!(subject(b"no certificate"), None);
}
