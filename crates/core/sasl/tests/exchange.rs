//! DIGEST-MD5 between our client and server, and against Java's recorded tokens.

use sasl::{Answer, Credentials, DigestClient, DigestServer, Error, LoginConfig, Service, Users};

const USERS: &str = "Server { org.apache.zookeeper.server.auth.DigestLoginModule required \
                     user_bob=\"secret\" user_j\u{fc}rgen=\"pa\u{df}\" user_\u{738b}=\"\u{5bc6}\"; };";

fn users() -> Users {
    Users::of_section(&LoginConfig::parse(USERS, |_| None).unwrap(), "Server").unwrap()
}

fn client(user: &str, password: &str) -> DigestClient {
    let credentials = Credentials { user: user.to_owned(), password: password.to_owned() };
    DigestClient::new(Service::CLIENTS, credentials, [7; 30])
}

/// Runs a whole exchange; returns the authenticated user.
fn authenticate(user: &str, password: &str) -> Result<String, Error> {
    let mut server = DigestServer::new(Service::CLIENTS, [1; 30]);
    let mut client = client(user, password);
    let Answer::Challenge(challenge) = server.answer(b"", &users())? else {
        panic!("no challenge")
    };
    let proof = client.answer(&challenge)?.expect("a proof");
    let Answer::Accepted { user, token, acting_as } = server.answer(&proof, &users())? else {
        panic!("another challenge")
    };
    assert_eq!(user, acting_as);
    assert_eq!(client.answer(&token)?, None);
    Ok(user)
}

#[test]
fn the_right_password_authenticates() {
    for (user, password) in
        [("bob", "secret"), ("j\u{fc}rgen", "pa\u{df}"), ("\u{738b}", "\u{5bc6}")]
    {
        assert_eq!(authenticate(user, password).as_deref(), Ok(user));
    }
}

#[test]
fn wrong_credentials_are_rejected() {
    assert_eq!(authenticate("bob", "Secret"), Err(Error::WrongPassword("bob".to_owned())));
    assert_eq!(authenticate("eve", "secret"), Err(Error::UnknownUser("eve".to_owned())));
    assert_eq!(authenticate("", ""), Err(Error::UnknownUser(String::new())));
}

#[test]
fn an_exchange_is_over_after_a_failure() {
    let mut server = DigestServer::new(Service::CLIENTS, [1; 30]);
    server.answer(b"", &users()).unwrap();
    assert!(server.answer(b"", &users()).is_err());
    assert_eq!(server.answer(b"", &users()), Err(Error::Finished));
}

/// The responses of Java's client to this server's challenge, for the three users.
const JAVA: [&str; 3] = [
    r#"charset=utf-8,username="bob",realm="zk-sasl-md5",nonce="AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB",nc=00000001,cnonce="iC2++hBN3vinfgAuTzKTsQva5EdJKQ3Po0Gn53lW",digest-uri="zookeeper/zk-sasl-md5",maxbuf=65536,response=79eaf6f815553a1e3c9eff4d53102603,qop=auth,authzid="bob""#,
    r#"charset=utf-8,username="jürgen",realm="zk-sasl-md5",nonce="AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB",nc=00000001,cnonce="iq/ir6iGC3O7BeUr3z04CI8aLxvgo/Q18a3ugGHx",digest-uri="zookeeper/zk-sasl-md5",maxbuf=65536,response=ddf111211567b229a39b92cf532a1c94,qop=auth,authzid="jürgen""#,
    r#"charset=utf-8,username="王",realm="zk-sasl-md5",nonce="AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB",nc=00000001,cnonce="4kH6QUcBOoYrGEDEYAQfDTw2qScD0sJVvFEbWmNj",digest-uri="zookeeper/zk-sasl-md5",maxbuf=65536,response=9a58e4f9788bcc9fc36a85d4cbc0ff0f,qop=auth,authzid="王""#,
];

#[test]
fn java_clients_authenticate() {
    for (message, user) in JAVA.into_iter().zip(["bob", "j\u{fc}rgen", "\u{738b}"]) {
        let mut server = DigestServer::new(Service::CLIENTS, [1; 30]);
        server.answer(b"", &users()).unwrap();
        let answer = server.answer(message.as_bytes(), &users());
        assert!(
            matches!(&answer, Ok(Answer::Accepted { user: name, .. }) if name == user),
            "{answer:?}"
        );
    }
}

/// Except for its nonce and the digest that depends on it.
#[test]
fn the_client_response_matches_javas() {
    let challenge = DigestServer::new(Service::CLIENTS, [1; 30]).answer(b"", &users());
    let Ok(Answer::Challenge(challenge)) = challenge else { panic!("no challenge") };
    let said = client("bob", "secret").answer(&challenge).unwrap().unwrap();
    let names = |message: &str| {
        let is_random = |part: &str| part.starts_with("cnonce") || part.starts_with("response");
        message.split(',').filter(|part| !is_random(part)).map(str::to_owned).collect::<Vec<_>>()
    };
    assert_eq!(names(&String::from_utf8(said).unwrap()), names(JAVA[0]));
}

#[test]
fn a_client_does_not_trust_a_server_without_the_password() {
    let mut client = client("bob", "secret");
    client.answer(b"realm=\"r\",nonce=\"n\",charset=utf-8,algorithm=md5-sess").unwrap();
    let lie = b"rspauth=00000000000000000000000000000000";
    assert_eq!(client.answer(lie), Err(Error::UnprovenServer("bob".to_owned())));
}

#[test]
fn another_service_is_refused() {
    let mut server = DigestServer::new(Service::ENSEMBLE, [1; 30]);
    let Ok(Answer::Challenge(challenge)) = server.answer(b"", &users()) else { panic!("none") };
    let proof = client("bob", "secret").answer(&challenge).unwrap().unwrap();
    let refused = server.answer(&proof, &users());
    assert!(matches!(refused, Err(Error::Unexpected { name: "digest-uri", .. })), "{refused:?}");
}
