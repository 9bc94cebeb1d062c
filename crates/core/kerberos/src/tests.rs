//! Clients, services and a KDC that communicate only through encoded messages.

use std::time::Duration;

use der::asn1::{Any, BitString, GeneralizedTime};
use der::{Decode, Encode};
use proptest::prelude::*;

use super::*;
use crate::encoding::encrypted;
use crate::messages::*;

const NOW: u64 = 1_800_000_000;
const RANDOM: Random = [5; RANDOM_BYTES];

fn at(seconds: u64) -> Timestamp {
    Timestamp(Duration::new(seconds, 123_456_000))
}

fn time(seconds: u64) -> GeneralizedTime {
    GeneralizedTime::from_unix_duration(Duration::from_secs(seconds)).unwrap()
}

fn principal(name: &str) -> Principal {
    Principal::parse(name, "HERE").unwrap()
}

fn key_of(cipher: Cipher, byte: u8) -> Key {
    Key::new(cipher.number(), &vec![byte; cipher.key_bytes()]).unwrap()
}

/// A keytab with one key, as `kadmin` writes it.
fn keytab(principal: &Principal, version: u8, key: &Key) -> Vec<u8> {
    let counted = |text: &str| [&(text.len() as u16).to_be_bytes(), text.as_bytes()].concat();
    let mut entry = (principal.parts().len() as u16).to_be_bytes().to_vec();
    entry.extend(counted(principal.realm()));
    principal.parts().iter().for_each(|part| entry.extend(counted(part)));
    entry.extend([0, 0, 0, 1, 0, 0, 0, 0, version]);
    entry.extend((key.cipher().number() as u16).to_be_bytes());
    entry.extend((key.bytes().len() as u16).to_be_bytes());
    entry.extend(key.bytes());
    let hole = [(-3_i32).to_be_bytes().as_slice(), &[0; 3]].concat();
    [&[5, 2], &hole[..], &(entry.len() as u32).to_be_bytes(), &entry].concat()
}

/// A ticket as a KDC issues it, valid from `NOW` for ten hours.
fn ticket(client: &Principal, service: &Principal, service_key: &Key, key: &Key) -> Credential {
    let enc_part: EncTicketPart = Tagged(EncTicketPartBody {
        flags: BitString::from_bytes(&[0; 4]).unwrap(),
        key: EncryptionKey::of(key).unwrap(),
        client_realm: Text(client.realm().to_owned()),
        client: client.name(),
        transited: Any::null(),
        auth_time: time(NOW),
        starts: None,
        ends: time(NOW + 36000),
        renewable_until: None,
        addresses: None,
        authorization: None,
    });
    let mut enc_part = encrypted(service_key, usage::TICKET, &enc_part, &RANDOM).unwrap();
    enc_part.key_version = Some(3);
    let realm = Text(service.realm().to_owned());
    let ticket = Tagged(Ticket { version: VERSION, realm, service: service.name(), enc_part });
    Credential { client: client.clone(), ticket, key: key.clone(), ends: NOW + 36000 }
}

/// A service with a key, and a client with a ticket for it.
struct Fixture {
    service: Principal,
    keytab: Keytab,
    acceptor: Acceptor,
    ticket: Credential,
}

impl Fixture {
    fn new(cipher: Cipher) -> Self {
        let (client, service) = (principal("bob"), principal("zookeeper/a.org"));
        let (service_key, session_key) = (key_of(cipher, 1), key_of(cipher, 2));
        Fixture {
            keytab: Keytab::parse(&keytab(&service, 3, &service_key)).unwrap(),
            acceptor: Acceptor::new(Some(service.clone()), CLOCK_SKEW_SECONDS),
            ticket: ticket(&client, &service, &service_key, &session_key),
            service,
        }
    }

    fn token(&self, now: Timestamp) -> (Initiator, Vec<u8>) {
        Initiator::begin(&self.ticket, now, &RANDOM).unwrap()
    }

    fn accept(&self, token: &[u8], now: u64) -> Result<Accepted, Error> {
        self.acceptor.accept(token, &self.keytab, at(now), &RANDOM)
    }
}

#[test]
fn a_valid_ticket_establishes_a_context() {
    for cipher in Cipher::permitted(true) {
        let mut fixture = Fixture::new(cipher);
        if cipher == Cipher::Rc4 {
            assert_eq!(
                fixture.accept(&fixture.token(at(NOW)).1, NOW).unwrap_err(),
                Error::WeakCipher
            );
            fixture.acceptor = fixture.acceptor.allow_weak_crypto(true);
        }
        let (initiator, token) = fixture.token(at(NOW));
        let Accepted { client, reply, context: mut here } = fixture.accept(&token, NOW).unwrap();
        assert_eq!(client.to_string(), "bob@HERE");
        let mut there = initiator.finish(&reply.unwrap()).unwrap();
        for message in ["", "one", "two"] {
            assert_eq!(there.unwrap(&here.wrap(message.as_bytes())).unwrap(), message.as_bytes());
            assert_eq!(here.unwrap(&there.wrap(message.as_bytes())).unwrap(), message.as_bytes());
        }
        let repeated = here.wrap(b"again");
        there.unwrap(&repeated).unwrap();
        assert!(there.unwrap(&repeated).is_err());
        let mut changed = there.wrap(b"changed");
        *changed.last_mut().unwrap() ^= 1;
        assert_eq!(here.unwrap(&changed).unwrap_err(), Error::WrongKey);
    }
}

#[test]
fn a_replayed_authenticator_is_rejected() {
    let fixture = Fixture::new(Cipher::Aes256Sha1);
    let (_, token) = fixture.token(at(NOW));
    fixture.accept(&token, NOW).unwrap();
    assert_eq!(fixture.accept(&token, NOW + 300).unwrap_err(), Error::Replay(principal("bob")));
    fixture.accept(&fixture.token(at(NOW + 1)).1, NOW).unwrap();
}

#[test]
fn ticket_lifetime_and_clock_skew_are_enforced() {
    let fixture = Fixture::new(Cipher::Aes256Sha1);
    let refused = |sent, seen| fixture.accept(&fixture.token(at(sent)).1, seen).unwrap_err();
    assert!(matches!(refused(NOW, NOW + 301), Error::ClockSkew { seconds: 301, .. }));
    assert!(matches!(refused(NOW + 301, NOW), Error::ClockSkew { seconds: 301, .. }));
    let strict = Fixture { acceptor: Acceptor::new(None, 60), ..Fixture::new(Cipher::Aes256Sha1) };
    let late = strict.accept(&strict.token(at(NOW)).1, NOW + 61).unwrap_err();
    assert!(matches!(late, Error::ClockSkew { seconds: 61, max: 60, .. }));
    assert_eq!(refused(NOW - 400, NOW - 400), Error::Expired(principal("bob")));
    assert_eq!(refused(NOW + 37000, NOW + 37000), Error::Expired(principal("bob")));
}

#[test]
fn a_ticket_is_valid_only_for_its_service_and_client() {
    let mut fixture = Fixture::new(Cipher::Aes256Sha1);
    fixture.acceptor = Acceptor::new(Some(principal("other/a.org")), CLOCK_SKEW_SECONDS);
    let refused = |fixture: &Fixture| fixture.accept(&fixture.token(at(NOW)).1, NOW).unwrap_err();
    assert!(matches!(refused(&fixture), Error::OtherService { .. }));
    fixture.acceptor = Acceptor::new(None, CLOCK_SKEW_SECONDS);
    fixture.ticket.client = principal("eve");
    assert!(matches!(refused(&fixture), Error::ClientMismatch { .. }));
    fixture.ticket.client = principal("bob");
    let key = key_of(Cipher::Aes256Sha1, 1);
    let other = key_of(Cipher::Aes256Sha1, 9);
    fixture.keytab = Keytab::parse(&keytab(&fixture.service, 4, &other)).unwrap();
    assert!(matches!(refused(&fixture), Error::NoKey { version: 3, cipher: 18, .. }));
    fixture.keytab = Keytab::parse(&keytab(&fixture.service, 3, &other)).unwrap();
    assert_eq!(refused(&fixture), Error::StaleKeytab(fixture.service.clone()));
    fixture.ticket.key = key_of(Cipher::Aes256Sha1, 9);
    fixture.keytab = Keytab::parse(&keytab(&fixture.service, 3, &key)).unwrap();
    assert_eq!(refused(&fixture), Error::WrongKey);
}

#[test]
fn a_key_matches_regardless_of_version_and_letter_case() {
    let (key, newer) = (key_of(Cipher::Aes256Sha1, 1), key_of(Cipher::Aes256Sha1, 9));
    for (own, in_keytab) in [
        (Some("zookeeper/a.org"), "zookeeper/a.org"),
        (Some("zookeeper/a.org"), "ZooKeeper/A.ORG@here"),
        (Some("svc-zookeeper"), "svc-zookeeper"),
        (None, "zookeeper/A.ORG"),
    ] {
        let mut fixture = Fixture::new(Cipher::Aes256Sha1);
        fixture.acceptor = Acceptor::new(own.map(principal), CLOCK_SKEW_SECONDS);
        let (right, wrong) =
            (keytab(&principal(in_keytab), 1, &key), keytab(&principal(in_keytab), 3, &newer));
        fixture.keytab = Keytab::parse(&[&right, &wrong[2..], &[0; 6]].concat()).unwrap();
        assert_eq!(
            fixture.accept(&fixture.token(at(NOW)).1, NOW).unwrap().client,
            principal("bob")
        );
    }
}

/// A KDC that grants every request.
fn kdc_reply(message: i32, asked: &KdcReqBody, reply_key: &Key, key_usage: u32) -> Vec<u8> {
    let service = Principal::from_message(&asked.params.service, &asked.params.realm);
    let (client, session_key) = (principal("bob"), key_of(Cipher::Aes128Sha1, 4));
    let own = ticket(&client, &service, &key_of(Cipher::Aes256Sha1, 3), &session_key);
    let enc_part = EncKdcRepPart {
        key: EncryptionKey::of(&session_key).unwrap(),
        last_requests: Any::null(),
        nonce: i64::from(asked.params.nonce),
        key_ends: None,
        flags: BitString::from_bytes(&[0; 4]).unwrap(),
        auth_time: time(NOW),
        starts: None,
        ends: time(own.ends),
        renewable_until: None,
        realm: asked.params.realm.clone(),
        service: asked.params.service.clone(),
        addresses: None,
        padata: None,
    };
    let enc_part = Tagged::<25, _>(enc_part);
    let body = KdcRepBody {
        version: VERSION,
        message,
        hints: None,
        client_realm: Text("HERE".to_owned()),
        client: client.name(),
        ticket: own.ticket,
        enc_part: encrypted(reply_key, key_usage, &enc_part, &RANDOM).unwrap(),
    };
    match message {
        11 => Tagged::<11, _>(body).to_der().unwrap(),
        _ => Tagged::<13, _>(body).to_der().unwrap(),
    }
}

#[test]
fn the_as_and_tgs_exchanges_yield_a_service_ticket() {
    let key = key_of(Cipher::Aes256Sha2, 7);
    let request = as_request(&principal("bob"), &[&key], Some(&key), at(NOW), &RANDOM).unwrap();
    let Tagged(asked) = AsReq::from_der(&request.bytes).unwrap();
    let proof =
        EncryptedData::from_der(asked.padata.as_ref().unwrap()[0].bytes.as_bytes()).unwrap();
    let proof = key.decrypt(usage::PA_ENC_TIMESTAMP, proof.bytes.as_bytes()).unwrap();
    assert_eq!(PaEncTimestamp::from_der(&proof).unwrap().time, time(NOW));
    let reply = kdc_reply(11, &asked, &key, usage::AS_REP);
    let first = parse_as_reply(&request, &reply, &[&key]).unwrap();

    let ask = |allows_referral| {
        let options = TicketOptions { allows_referral, ..TicketOptions::default() };
        tgs_request(&first, &principal("zookeeper/a.org"), options, at(NOW), &RANDOM).unwrap()
    };
    let request = ask(false);
    let Tagged(asked) = TgsReq::from_der(&request.bytes).unwrap();
    let ticket =
        parse_tgs_reply(&request, &kdc_reply(13, &asked, &first.key, usage::TGS_REP), &first);
    let ticket = ticket.unwrap();
    assert_eq!(ticket.client(), &principal("bob"));
    assert!(ticket.is_valid_for(at(NOW), 60) && !ticket.is_valid_for(at(NOW + 35950), 60));

    // A ticket for another service, or a reply to another request, is rejected.
    let mut other = asked.clone();
    other.params.service = principal("other/a.org").name();
    let given =
        parse_tgs_reply(&request, &kdc_reply(13, &other, &first.key, usage::TGS_REP), &first);
    assert!(matches!(given.unwrap_err(), Error::OtherTicket { .. }));
    other.params.service = principal("krbtgt/THERE").name();
    let referral = kdc_reply(13, &other, &first.key, usage::TGS_REP);
    assert!(parse_tgs_reply(&request, &referral, &first).is_err());
    let referred = parse_tgs_reply(&ask(true), &referral, &first).unwrap();
    assert_eq!((referred.referral(), ticket.referral()), (Some("THERE".to_owned()), None));
    other = asked;
    other.params.nonce += 1;
    assert!(
        parse_tgs_reply(&request, &kdc_reply(13, &other, &first.key, usage::TGS_REP), &first)
            .is_err()
    );
}

proptest! {
    /// A corrupted message never causes a panic or a false authentication.
    #[test]
    fn changed_messages_are_refused(place in any::<prop::sample::Index>(), change in 1_u8..) {
        let fixture = Fixture::new(Cipher::Aes256Sha1);
        let (_, mut token) = fixture.token(at(NOW));
        let place = place.index(token.len());
        token[place] ^= change;
        // The options and the key's version are not protected, and mean nothing here.
        if let Ok(accepted) = fixture.accept(&token, NOW) {
            prop_assert_eq!(accepted.client, principal("bob"));
        }
    }

    #[test]
    fn any_bytes_are_read_or_refused(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        let fixture = Fixture::new(Cipher::Aes256Sha1);
        prop_assert!(fixture.accept(&bytes, NOW).is_err());
        let (initiator, token) = fixture.token(at(NOW));
        prop_assert!(initiator.finish(&bytes).is_err());
        let mut context = fixture.accept(&token, NOW).unwrap().context;
        prop_assert!(context.unwrap(&bytes).is_err());
        let _ = Keytab::parse(&[&[5, 2], &bytes[..]].concat());
        let _ = tgt_from_cache(&[&[5, 4], &bytes[..]].concat());
        let key = key_of(Cipher::Aes256Sha1, 7);
        let request = as_request(&principal("bob"), &[&key], Some(&key), at(NOW), &RANDOM).unwrap();
        prop_assert!(parse_as_reply(&request, &bytes, &[&key]).is_err());
    }
}
