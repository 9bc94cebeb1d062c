use super::*;
use crate::{Credentials, KerberosLogin, LoginError, Users};
use proptest::prelude::*;

fn parse(text: &str) -> Result<LoginConfig, JaasError> {
    LoginConfig::parse(text, |name| (name == "zk.home").then_some("/opt/zk"))
}

#[track_caller]
fn refused(text: &str, want: &str) {
    assert_eq!(parse(text).unwrap_err().to_string(), want);
}

#[test]
fn sections_modules_and_options_are_read() {
    let config = parse(
        r#"// users of the server
        Server {
            org.apache.zookeeper.server.auth.DigestLoginModule required
                user_super="adminsecret" /* the
                operator */ user_bob="b\"o\\b;" ;
            org.apache.zookeeper.server.auth.DigestLoginModule OPTIONAL "user_a b"=secret;
        };
        "Client" { org.apache.zookeeper.server.auth.DigestLoginModule required
            username="bob" password="${zk.home}${/}x"; };
        Empty {};"#,
    )
    .unwrap();
    let users = Users::of_section(&config, "Server").unwrap();
    assert_eq!(users.password("super"), Some("adminsecret"));
    assert_eq!(users.password("bob"), Some("b\"o\\b;"));
    assert_eq!(users.password("a b"), Some("secret"));
    assert_eq!(format!("{users:?}"), r#"{"a b", "bob", "super"}"#);
    let me = Credentials::of_section(&config, "Client").unwrap();
    assert_eq!((&*me.user, &*me.password), ("bob", "/opt/zk/x"));
    let none = LoginError::NoSection("Empty".to_owned());
    assert_eq!(Users::of_section(&config, "Empty"), Err(none));
}

#[test]
fn syntax_errors_name_their_line() {
    refused(
        "Server {\n a.B required\n",
        "line 3: expected an option or ;, found the end of the file",
    );
    refused(
        "Server {\n a.B needed; };",
        "line 2: invalid control flag needed; use required, requisite, sufficient or optional",
    );
    refused(
        "Server {\n a.B required user_x=12; };",
        "line 2: expected the value of an option, in quotes, found a number without quotes",
    );
    refused(
        "Server {\n a.B required x='y'; };",
        "line 2: expected the value of an option, in quotes, found '\\''",
    );
    refused("A { };\nA { };", "line 2: duplicate section A; merge the two");
    refused("A { }", "line 1: expected ; after the } of a section, found the end of the file");
    refused(
        "A { a.B required x=\"${nobody}\"; };",
        "line 1: there is no property nobody; set it with -Dnobody=...",
    );
    refused("# A", "line 1: expected the name of a section, found '#'");
}

#[test]
fn a_password_is_in_no_message() {
    let error = parse("A { a.B required x=\"y\" \"secret\" \"secret\"; };").unwrap_err();
    assert!(!error.to_string().contains("secret"), "{error}");
}

#[test]
fn kerberos_has_a_section_of_its_own_kind() {
    let of_section = |options: &str| {
        let text =
            format!("A {{ com.sun.security.auth.module.Krb5LoginModule required {options}; }};");
        KerberosLogin::of_section(&parse(&text).unwrap(), "A").unwrap()
    };
    let login = of_section("useKeyTab=true keyTab=\"file:/a b\" principal=\"zk/host\"");
    assert_eq!(login.keytab.as_deref(), Some("/a b"));
    assert_eq!(login.principal.as_deref(), Some("zk/host"));
    // What is not to be used does not count.
    assert_eq!(of_section("keyTab=\"/a\" ticketCache=\"/b\""), KerberosLogin::default());
    let cache = of_section("useTicketCache=true ticketCache=\"/b\"").ticket_cache;
    assert_eq!(cache.as_deref(), Some("/b"));
    let passwords = parse("A { org.apache.zookeeper.server.auth.DigestLoginModule required; };");
    assert_eq!(KerberosLogin::of_section(&passwords.unwrap(), "A"), None);
}

#[test]
fn an_unknown_module_beside_kerberos_is_not_skipped() {
    let text = "A { com.sun.security.auth.module.Krb5LoginModule required; a.Ldap required; };";
    let config = parse(text).unwrap();
    assert_eq!(KerberosLogin::of_section(&config, "A"), None);
    let error = Users::of_section(&config, "A").unwrap_err().to_string();
    assert!(error.contains("a.Ldap"), "{error}");
}

proptest! {
    #[test]
    fn any_text_is_read_or_refused(text in r#"[\PC"\\{};=/*$\n a-c]{0,60}"#) {
        let _ = parse(&text);
    }
}
