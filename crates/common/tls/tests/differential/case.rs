//! A trust store, revocation lists and a chain, described field by field and then signed.

use aws_lc_rs::encoding::AsDer;
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair};

use super::der::{self, Der, UTF8, attribute, integer, oid, sequence, tagged, value, year, yes};

pub const COMMON_NAME: &str = "2.5.4.3";
pub const ORGANIZATION: &str = "2.5.4.10";
pub const BASIC_CONSTRAINTS: &str = "2.5.29.19";
pub const KEY_USAGE: &str = "2.5.29.15";
pub const SHA256: &str = "1.2.840.10045.4.3.2";
/// The year at whose start the chains are judged.
pub const NOW: u32 = 2030;
pub const NOW_S: u64 = 1_893_456_000;
/// A key that no certificate has at first.
pub const SPARE_KEY: usize = 11;

pub struct Keys(Vec<EcdsaKeyPair>);

impl Keys {
    pub fn new() -> Self {
        let generate = |_| EcdsaKeyPair::generate(&ECDSA_P256_SHA256_ASN1_SIGNING).unwrap();
        Keys((0..=SPARE_KEY).map(generate).collect())
    }

    fn sign(&self, key: usize, text: Der) -> Der {
        let signature = self.0[key].sign(&SystemRandom::new(), &text).unwrap();
        sequence(&[text, sequence(&[oid(SHA256)]), der::bits(signature.as_ref())])
    }
}

pub fn name(organization: &str, common: &str) -> Vec<Der> {
    vec![attribute(ORGANIZATION, UTF8, organization), attribute(COMMON_NAME, UTF8, common)]
}

pub fn extension(id: &str, is_critical: bool, content: Der) -> Der {
    sequence(&[oid(id), if is_critical { yes() } else { Der::new() }, value(4, content)])
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Certificate {
    pub version: u8,
    pub serial: u8,
    /// The algorithm within the signed part.
    pub algorithm: &'static str,
    pub issuer: Vec<Der>,
    pub years: (u32, u32),
    pub subject: Vec<Der>,
    pub key: usize,
    pub signer: usize,
    pub extensions: Vec<(&'static str, Der)>,
}

impl Certificate {
    pub fn remove(&mut self, id: &str) {
        self.extensions.retain(|(known, _)| *known != id);
    }

    pub fn set(&mut self, id: &'static str, is_critical: bool, content: Der) {
        self.remove(id);
        self.extensions.push((id, extension(id, is_critical, content)));
    }

    pub fn encode(&self, keys: &Keys) -> Der {
        let extensions: Vec<Der> = self.extensions.iter().map(|(_, der)| der.clone()).collect();
        let text = sequence(&[
            if self.version > 1 { tagged(0, &[integer(self.version - 1)]) } else { Der::new() },
            integer(self.serial),
            sequence(&[oid(self.algorithm)]),
            sequence(&self.issuer),
            sequence(&[year(self.years.0), year(self.years.1)]),
            sequence(&self.subject),
            keys.0[self.key].public_key().as_der().unwrap().as_ref().to_vec(),
            if extensions.is_empty() { Der::new() } else { tagged(3, &[sequence(&extensions)]) },
        ]);
        keys.sign(self.signer, text)
    }
}

#[derive(Clone)]
pub struct RevocationList {
    pub algorithm: &'static str,
    pub issuer: Vec<Der>,
    pub issued: u32,
    pub next: Option<u32>,
    pub serials: Vec<u8>,
    pub signer: usize,
    pub extensions: Vec<Der>,
}

impl RevocationList {
    pub fn of(authority: &Certificate) -> Self {
        RevocationList {
            algorithm: SHA256,
            issuer: authority.subject.clone(),
            issued: NOW - 1,
            next: Some(NOW + 1),
            serials: vec![99],
            signer: authority.key,
            extensions: vec![extension("2.5.29.20", false, integer(1))],
        }
    }

    pub fn encode(&self, keys: &Keys) -> Der {
        let entry = |serial: &u8| sequence(&[integer(*serial), year(NOW - 2)]);
        let text = sequence(&[
            integer(1),
            sequence(&[oid(self.algorithm)]),
            sequence(&self.issuer),
            year(self.issued),
            self.next.map(year).unwrap_or_default(),
            sequence(&self.serials.iter().map(entry).collect::<Vec<_>>()),
            tagged(0, &[sequence(&self.extensions)]),
        ]);
        keys.sign(self.signer, text)
    }
}

/// Changes to what is sent and trusted, made after the certificates have got their final form.
pub type Arrangement = Box<dyn FnOnce(&mut Arranged)>;

pub struct Case {
    /// The peer's certificate first, the root last.
    pub path: Vec<Certificate>,
    pub is_server: bool,
    pub arrangements: Vec<Arrangement>,
}

pub struct Arranged {
    pub path: Vec<Certificate>,
    pub sent: Vec<Certificate>,
    pub trusted: Vec<Certificate>,
    /// Revocation is checked unless this is empty.
    pub lists: Vec<RevocationList>,
}

impl Case {
    /// A valid chain.
    pub fn new(intermediates: usize, is_server: bool) -> Self {
        let root = intermediates + 1;
        let subject = |at: usize| match at {
            0 => name("example", "app.a.example"),
            _ => name("example", &format!("CA {at}")),
        };
        let certificate = |at: usize| {
            let signer = (at + 1).min(root);
            let mut own = Certificate {
                version: 3,
                serial: at as u8 + 1,
                algorithm: SHA256,
                issuer: subject(signer),
                years: (NOW - 5, NOW + 5),
                subject: subject(at),
                key: at,
                signer,
                extensions: Vec::new(),
            };
            own.set(BASIC_CONSTRAINTS, true, sequence(&[if at > 0 { yes() } else { Der::new() }]));
            if at > 0 {
                own.set(KEY_USAGE, true, der::bits(&[0x06]));
            }
            own
        };
        Case { path: (0..=root).map(certificate).collect(), is_server, arrangements: Vec::new() }
    }

    pub fn root(&self) -> usize {
        self.path.len() - 1
    }

    /// Also changes the issuer of what it has signed.
    pub fn rename(&mut self, at: usize, subject: Vec<Der>) {
        let key = self.path[at].key;
        for signed in self.path.iter_mut().filter(|one| one.signer == key) {
            signed.issuer.clone_from(&subject);
        }
        self.path[at].subject = subject;
    }

    pub fn then(&mut self, arrangement: impl FnOnce(&mut Arranged) + 'static) {
        self.arrangements.push(Box::new(arrangement));
    }

    pub fn arrange(self) -> Arranged {
        let (sent, trusted) = self.path.split_at(self.root());
        let (sent, trusted) = (sent.to_vec(), trusted.to_vec());
        let mut arranged = Arranged { path: self.path, sent, trusted, lists: Vec::new() };
        self.arrangements.into_iter().for_each(|arrangement| arrangement(&mut arranged));
        arranged
    }
}

impl Arranged {
    /// Turns revocation checking on, with a current list of each CA.
    pub fn lists(&mut self) -> &mut Vec<RevocationList> {
        if self.lists.is_empty() {
            self.lists = self.path[1..].iter().map(RevocationList::of).collect();
        }
        &mut self.lists
    }
}
