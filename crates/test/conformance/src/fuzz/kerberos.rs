//! Kerberos messages, keytabs and ticket caches.

use std::time::Duration;

use kerberos::{
    Acceptor, Initiator, Key, Keytab, Principal, RANDOM_BYTES, Random, TicketOptions, Timestamp,
    as_request, parse_as_reply, parse_tgs_reply, tgs_request, tgt_from_cache,
};

const NOW: Timestamp = Timestamp(Duration::from_secs(1_767_225_600));
const NOW_TEXT: &[u8] = b"20260101000000Z";
const RANDOM: Random = [0; RANDOM_BYTES];
/// aes128-cts-hmac-sha1-96 and rc4-hmac. Every key here is [`KEY`].
const CIPHERS: [u8; 2] = [17, 23];
const KEY: [u8; 16] = [7; 16];

/// The first byte chooses the cipher. The rest is tried as every message from outside, and as what
/// is encrypted in them. A message that was not encrypted with the key never authenticates.
pub fn message(input: &[u8]) {
    let Some((first, input)) = input.split_first() else { return };
    let cipher = CIPHERS[usize::from(first & 1)];
    let (ticket, proof) = (ticket_secret(cipher), authenticator());
    if let Some(client) = accept(cipher, input) {
        assert_eq!(client, bob());
    }
    accept(cipher, &request(cipher, input, &proof));
    accept(cipher, &request(cipher, &ticket, input));

    let own = tgt_from_cache(&cache(cipher)).expect("a ticket");
    let (initiator, token) = Initiator::begin(&own, NOW, &RANDOM).expect("a token");
    assert!(initiator.finish(input).is_err());
    let keytab = Keytab::parse(&keytab_with(cipher)).expect("a keytab");
    let mut accepted = acceptor().accept(&token, &keytab, NOW, &RANDOM).expect("bob");
    if let Ok(said) = accepted.context.unwrap(input) {
        assert_eq!(said, b"hello");
    }
    let keys = [&key(cipher)];
    let kdc_request = as_request(&bob(), &keys, None, NOW, &RANDOM).expect("a question");
    let _ = parse_as_reply(&kdc_request, input, &keys);
    let _ = parse_as_reply(&kdc_request, &reply(cipher, input), &keys);
    let kdc_request = tgs_request(&own, &bob(), TicketOptions::default(), NOW, &RANDOM);
    let _ = parse_tgs_reply(&kdc_request.expect("a question"), input, &own);
}

/// A keytab or a ticket cache. Every principal in a keytab has a key.
pub fn keytab(input: &[u8]) {
    if let Ok(keytab) = Keytab::parse(input) {
        assert!(keytab.principals().iter().all(|principal| !keytab.keys(principal).is_empty()));
    }
    if let Ok(ticket) = tgt_from_cache(input) {
        assert!(Initiator::begin(&ticket, NOW, &RANDOM).is_ok());
    }
}

/// For [`message`].
pub fn messages() -> Vec<Vec<u8>> {
    let of_cipher = |(index, cipher)| {
        let (ticket, proof) = (ticket_secret(cipher), authenticator());
        let own = tgt_from_cache(&cache(cipher)).expect("a ticket");
        let (initiator, token) = Initiator::begin(&own, NOW, &RANDOM).expect("a token");
        let keytab = Keytab::parse(&keytab_with(cipher)).expect("a keytab");
        let answer = acceptor().accept(&token, &keytab, NOW, &RANDOM).expect("bob").reply;
        let wrapped =
            initiator.finish(&answer.expect("a proof")).expect("a context").wrap(b"hello");
        let secret = reply_secret(cipher);
        [token, ticket, proof, wrapped, reply(cipher, &secret), secret, preauth_required()]
            .map(|message| [vec![index], message].concat())
    };
    (0..).zip(CIPHERS).flat_map(of_cipher).collect()
}

/// For [`keytab`].
pub fn keytabs() -> Vec<Vec<u8>> {
    CIPHERS.into_iter().flat_map(|cipher| [keytab_with(cipher), cache(cipher)]).collect()
}

fn bob() -> Principal {
    Principal::parse("bob", "R").expect("a name")
}

fn key(cipher: u8) -> Key {
    Key::new(cipher.into(), &KEY).expect("a key")
}

fn acceptor() -> Acceptor {
    Acceptor::new(None, 300).allow_weak_crypto(true)
}

fn accept(cipher: u8, token: &[u8]) -> Option<Principal> {
    let keytab = Keytab::parse(&keytab_with(cipher)).expect("a keytab");
    acceptor().accept(token, &keytab, NOW, &RANDOM).ok().map(|accepted| accepted.client)
}

/// With a key of `krbtgt/R@R`, which is the service here.
fn keytab_with(cipher: u8) -> Vec<u8> {
    let name = b"\0\x02\0\x01R\0\x06krbtgt\0\x01R\0\0\0\x01\0\0\0\0\x01";
    let entry = [&name[..], &[0, cipher, 0, 16], &KEY].concat();
    [&[5, 2][..], &counted(&entry)].concat()
}

fn cache(cipher: u8) -> Vec<u8> {
    let principal = |parts: &[&[u8]]| {
        let head = [vec![0, 0, 0, 1, 0, 0, 0, parts.len() as u8], counted(b"R")];
        head.into_iter().chain(parts.iter().map(|part| counted(part))).flatten().collect::<Vec<_>>()
    };
    let (bob, service) = (principal(&[b"bob"]), principal(&[b"krbtgt", b"R"]));
    let ticket = counted(&ticket(cipher, &ticket_secret(cipher)));
    // Four times; then a flag, the ticket's flags, and no addresses or authorization data.
    let rest = [&[0x7f; 16][..], &[0; 13], &ticket, &counted(b"")].concat();
    [&[5, 4, 0, 0][..], &bob, &bob, &service, &[0, cipher], &counted(&KEY), &rest].concat()
}

fn counted(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

fn der(tag: u8, content: &[u8]) -> Vec<u8> {
    let length = content.len().to_be_bytes();
    let digits = &length[length.iter().take_while(|byte| **byte == 0).count()..];
    match content.len() {
        short @ ..0x80 => [&[tag, short as u8], content].concat(),
        _ => [&[tag, 0x80 | digits.len() as u8], digits, content].concat(),
    }
}

/// A SEQUENCE whose members are tagged with their place; empty ones are left out.
fn fields(members: &[Vec<u8>]) -> Vec<u8> {
    let present = (0..).zip(members).filter(|(_, member)| !member.is_empty());
    der(0x30, &present.flat_map(|(at, member)| der(0xa0 | at, member)).collect::<Vec<_>>())
}

fn application(number: u8, members: &[Vec<u8>]) -> Vec<u8> {
    der(0x60 | number, &fields(members))
}

fn number(value: u8) -> Vec<u8> {
    der(2, &[value])
}

fn flags() -> Vec<u8> {
    der(3, &[0; 5])
}

fn time() -> Vec<u8> {
    der(0x18, NOW_TEXT)
}

fn realm() -> Vec<u8> {
    der(0x1b, b"R")
}

fn name(parts: &[&str]) -> Vec<u8> {
    let parts: Vec<u8> = parts.iter().flat_map(|part| der(0x1b, part.as_bytes())).collect();
    fields(&[number(1), der(0x30, &parts)])
}

fn service() -> Vec<u8> {
    name(&["krbtgt", "R"])
}

fn session_key(cipher: u8) -> Vec<u8> {
    fields(&[number(cipher), der(4, &KEY)])
}

fn encrypted(cipher: u8, usage: u32, plain: &[u8]) -> Vec<u8> {
    fields(&[number(cipher), number(1), der(4, &key(cipher).encrypt(usage, plain, [0; 16]))])
}

fn ticket_secret(cipher: u8) -> Vec<u8> {
    let client = name(&["bob"]);
    application(
        3,
        &[flags(), session_key(cipher), realm(), client, fields(&[]), time(), time(), time()],
    )
}

fn ticket(cipher: u8, secret: &[u8]) -> Vec<u8> {
    application(1, &[number(5), realm(), service(), encrypted(cipher, 2, secret)])
}

fn authenticator() -> Vec<u8> {
    let checksum = fields(&[der(2, &[0, 0x80, 3]), der(4, &[2; 24])]);
    application(2, &[number(5), realm(), name(&["bob"]), checksum, number(0), time()])
}

/// A client's first token.
fn request(cipher: u8, ticket_secret: &[u8], authenticator: &[u8]) -> Vec<u8> {
    let (ticket, proof) = (ticket(cipher, ticket_secret), encrypted(cipher, 11, authenticator));
    let request = application(14, &[number(5), number(14), flags(), ticket, proof]);
    let mechanism = der(6, &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x12, 1, 2, 2]);
    der(0x60, &[mechanism, vec![1, 0], request].concat())
}

fn reply_secret(cipher: u8) -> Vec<u8> {
    let start = [session_key(cipher), fields(&[]), number(0), Vec::new(), flags()];
    application(25, &[&start[..], &[time(), time(), time(), time(), realm(), service()]].concat())
}

/// The KDC's reply to an initial request.
fn reply(cipher: u8, secret: &[u8]) -> Vec<u8> {
    let (ticket, secret) = (ticket(cipher, b""), encrypted(cipher, 3, secret));
    application(11, &[number(5), number(11), Vec::new(), realm(), name(&["bob"]), ticket, secret])
}

fn preauth_required() -> Vec<u8> {
    let keys = der(0x30, &fields(&[number(17), realm()]));
    let hints = der(4, &der(0x30, &fields(&[Vec::new(), number(19), der(4, &keys)])));
    let start = [number(5), number(30), time(), number(0), time(), number(0), number(25)];
    let end = [realm(), name(&["bob"]), realm(), service(), realm(), hints];
    application(30, &[&start[..], &end].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_seeds_are_valid() {
        for cipher in CIPHERS {
            let token = request(cipher, &ticket_secret(cipher), &authenticator());
            assert_eq!(accept(cipher, &token), Some(bob()));
            let keys = [&key(cipher)];
            let kdc_request = as_request(&bob(), &keys, None, NOW, &RANDOM).unwrap();
            parse_as_reply(&kdc_request, &reply(cipher, &reply_secret(cipher)), &keys).unwrap();
            let refusal = parse_as_reply(&kdc_request, &preauth_required(), &keys).unwrap_err();
            assert_eq!(refusal, kerberos::Error::PreauthRequired(vec![17]));
        }
    }
}
