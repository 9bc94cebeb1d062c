//! Generated certificate chains, judged by our validator and by the JDK's.
//!
//! Each chain comes from its seed. `OXKEEPER_CHAIN_SEEDS=5000..50000` runs others than the default.

mod case;
mod der;
mod mutations;

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::process::Command;
use std::time::Duration;
use std::{env, fs};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use testkit::java::skip;
use testkit::process::Error;
use tls::rustls::pki_types::{CertificateDer, UnixTime};
use tls::{Family, Settings, Trusted, Use, Validator};

use case::{Case, Certificate, Keys, NOW_S};
use der::Der;
use mutations::{Allowed, MUTATIONS, Random};

const SEEDS: Range<u64> = 0..1000;

/// A signed [`Case`].
struct Chain {
    seed: u64,
    mutations: Vec<(&'static str, Allowed)>,
    is_server: bool,
    sent: Vec<Der>,
    trusted: Vec<Der>,
    lists: Vec<Der>,
}

impl Chain {
    fn generate(seed: u64, keys: &Keys) -> Self {
        let mut random = Random(seed);
        let mut case = Case::new(random.pick(&[0, 1, 1, 1, 1, 2, 2, 2, 3, 6]), random.flip());
        let mutations = (0..random.pick(&[1, 1, 2, 2, 3])).map(|_| {
            let (name, mutate) = random.pick(MUTATIONS);
            (name, mutate(&mut case, &mut random))
        });
        let (mutations, is_server) = (mutations.collect(), case.is_server);
        let all = case.arrange();
        // ECDSA signatures are random, but a certificate that occurs twice must be the same.
        let mut known = HashMap::new();
        let mut encode = |certificates: &[Certificate]| {
            let one = |it: &Certificate| {
                known.entry(it.clone()).or_insert_with(|| it.encode(keys)).clone()
            };
            certificates.iter().map(one).collect()
        };
        let (sent, trusted) = (encode(&all.sent), encode(&all.trusted));
        let lists = all.lists.iter().map(|list| list.encode(keys)).collect();
        Chain { seed, mutations, is_server, sent, trusted, lists }
    }

    /// As `Verdicts.java` reads it.
    fn line(&self) -> String {
        let field = |all: &Vec<Der>| {
            all.iter().map(|der| BASE64_STANDARD.encode(der)).collect::<Vec<_>>().join(",")
        };
        let fields = [&self.sent, &self.trusted, &self.lists].map(field).join(";");
        format!("{};{fields}\n", if self.is_server { "server" } else { "client" })
    }

    fn our_verdict(&self) -> Result<(), String> {
        let crl =
            |name: &str| (name == "zookeeper.ssl.crl" && !self.lists.is_empty()).then_some("true");
        let settings = Settings::read(Family::Clients, crl).unwrap();
        let trusted = Trusted {
            certificates: self.trusted.iter().cloned().map(Into::into).collect(),
            revocations: self.lists.iter().cloned().map(Into::into).collect(),
        };
        let validator = Validator::new(trusted, &settings).map_err(|error| error.to_string())?;
        let sent: Vec<CertificateDer<'_>> = self.sent.iter().map(|der| der[..].into()).collect();
        let usage = if self.is_server { Use::Server } else { Use::Client };
        let now = UnixTime::since_unix_epoch(Duration::from_secs(NOW_S));
        validator.validate(&sent[0], &sent[1..], usage, now).map_err(|error| error.to_string())
    }

    /// Whether `ours` is a known difference, given that Java says the opposite.
    fn may_differ(&self, ours: &Result<(), String>) -> bool {
        self.mutations.iter().any(|(_, allowed)| match (allowed, ours) {
            (Allowed::Either, _) => true,
            (Allowed::Refusal(texts), Err(reason)) => texts.iter().any(|it| reason.contains(it)),
            _ => false,
        })
    }
}

fn seeds() -> Range<u64> {
    let Ok(text) = env::var("OXKEEPER_CHAIN_SEEDS") else { return SEEDS };
    let range =
        text.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    range.expect("OXKEEPER_CHAIN_SEEDS is a range such as 5000..50000")
}

/// One line for each chain; `None` without Java.
fn java_verdicts(chains: &[Chain]) -> Option<Vec<String>> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("chains");
    fs::write(&file, chains.iter().map(Chain::line).collect::<String>()).unwrap();
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/differential/Verdicts.java");
    let output = Command::new("java").arg(source).arg(file).arg(NOW_S.to_string()).output().ok()?;
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Some(String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect())
}

#[test]
fn generated_chains_are_judged_as_by_the_jdk() {
    let keys = Keys::new();
    let chains: Vec<Chain> = seeds().map(|seed| Chain::generate(seed, &keys)).collect();
    let Some(verdicts) = java_verdicts(&chains) else {
        let missing = Error::PeerMissing { what: "java".into(), remedy: "install a JDK".into() };
        return skip("generated_chains_are_judged_as_by_the_jdk", &missing);
    };
    assert_eq!(verdicts.len(), chains.len());
    let (mut differences, mut accepted, mut refused) = (Vec::new(), 0, BTreeSet::new());
    for (chain, java) in chains.iter().zip(&verdicts) {
        let (ours, names) = (chain.our_verdict(), chain.mutations.iter().map(|(name, _)| *name));
        match (&ours, java == "accepted") {
            (Ok(()), true) => accepted += 1,
            (Err(_), false) => refused.extend(names),
            _ if chain.may_differ(&ours) => {}
            _ => {
                let (seed, names) = (chain.seed, names.collect::<Vec<_>>());
                differences.push(format!("seed {seed} {names:?}: ours {ours:?}, Java {java}"));
            }
        }
    }
    assert!(differences.is_empty(), "{} differ:\n{}", differences.len(), differences.join("\n"));
    // Agreement means little if the generator makes only broken chains, or only valid ones.
    if seeds() == SEEDS {
        assert!(accepted > chains.len() / 4, "only {accepted} chains are valid");
        assert_eq!(refused.len(), MUTATIONS.len());
    }
}
