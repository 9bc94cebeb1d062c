//! SASL messages and JAAS files.

use sasl::{Answer, Credentials, DigestClient, DigestServer, LoginConfig, Service, Users};
use zab::wire::{Decoded, QuorumAuthPacket, QuorumAuthStatus};

const LOGINS: &str = "// Who may log in.\n\
    Server { org.apache.zookeeper.server.auth.DigestLoginModule required\n\
    user_bob=\"b\\\"s ${home}\" /* and */ user_eve=secret; };\nClient { a.B optional x=\"\\101\"; };";

/// A server authenticates only known users, and a client does not trust a server by chance.
pub fn sasl(input: &[u8]) {
    let (mut server, users) = challenged();
    if let Ok(Answer::Accepted { user, .. }) = server.answer(input, &users) {
        assert!(users.password(&user).is_some());
    }
    let mut client = client();
    if let Ok(answer) = client.answer(input) {
        assert!(answer.is_some(), "the server has proved nothing");
    }
    if let Ok(Decoded::Whole { value, bytes }) = QuorumAuthPacket::decode(input) {
        let mut out = Vec::new();
        value.encode(&mut out);
        // Any unknown status is a refusal.
        assert!(out == input[..bytes] || value.status == QuorumAuthStatus::Refused);
    }
}

/// A JAAS configuration. Every rejection has a message.
pub fn jaas(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    if let Err(error) = LoginConfig::parse(&text, |name| (name == "home").then_some("/srv")) {
        assert!(!error.to_string().is_empty());
    }
}

/// Both sides' messages, and a packet with one.
pub fn tokens() -> Vec<Vec<u8>> {
    let (mut server, users) = (DigestServer::new(Service::CLIENTS, [1; 30]), users());
    let Ok(Answer::Challenge(challenge)) = server.answer(b"", &users) else { return Vec::new() };
    let proof = client().answer(&challenge).ok().flatten();
    let mut packet = Vec::new();
    QuorumAuthPacket { status: QuorumAuthStatus::InProgress, token: proof.clone() }
        .encode(&mut packet);
    [Some(challenge), proof, Some(packet)].into_iter().flatten().collect()
}

/// A login configuration with a little of everything.
pub fn logins() -> Vec<Vec<u8>> {
    vec![LOGINS.as_bytes().to_vec()]
}

fn users() -> Users {
    let config = LoginConfig::parse(LOGINS, |_| Some("/srv"));
    config.ok().and_then(|config| Users::of_section(&config, "Server").ok()).unwrap_or_default()
}

fn challenged() -> (DigestServer, Users) {
    let (mut server, users) = (DigestServer::new(Service::CLIENTS, [1; 30]), users());
    assert!(matches!(server.answer(b"", &users), Ok(Answer::Challenge(_))));
    (server, users)
}

fn client() -> DigestClient {
    let credentials = Credentials { user: "eve".into(), password: "secret".into() };
    DigestClient::new(Service::CLIENTS, credentials, [2; 30])
}
