//! The ways in which a valid chain is changed.

use super::case::{
    BASIC_CONSTRAINTS, COMMON_NAME, Case, KEY_USAGE, NOW, ORGANIZATION, SPARE_KEY, extension, name,
};
use super::der::{
    BMP, Der, IA5, PRINTABLE, TELETEX, UTF8, attribute, bits, integer, oid, sequence, tagged,
    value, yes,
};

const ALTERNATIVE_NAMES: &str = "2.5.29.17";
const NAME_CONSTRAINTS: &str = "2.5.29.30";
const POLICIES: &str = "2.5.29.32";
const EXTENDED_USAGE: &str = "2.5.29.37";
const ANY_POLICY: &str = "2.5.29.32.0";
const SOME_POLICIES: [&str; 4] = ["1.2.3", "1.2.4", "1.2.5", ANY_POLICY];
const SHA384: &str = "1.2.840.10045.4.3.3";

/// SplitMix64, so that a seed means the same in every release.
pub struct Random(pub u64);

impl Random {
    pub fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % limit as u64) as usize
    }

    pub fn flip(&mut self) -> bool {
        self.below(2) == 0
    }

    pub fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    /// One or two of the choices.
    fn some<T: Clone>(&mut self, choices: &[T]) -> Vec<T> {
        (0..=self.below(2)).map(|_| self.pick(choices)).collect()
    }

    /// The place of any certificate of the path.
    fn any(&mut self, case: &Case) -> usize {
        self.below(case.path.len())
    }

    /// The place of an intermediate, or of the peer's certificate if there is none.
    fn intermediate(&mut self, case: &Case) -> usize {
        if case.root() == 1 { 0 } else { 1 + self.below(case.root() - 1) }
    }
}

/// How our verdict may differ from Java's. `docs/reference/differences.md` has a paragraph for
/// each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Allowed {
    Nothing,
    /// We may refuse, with one of these texts in the reason.
    Refusal(&'static [&'static str]),
    /// Java's verdict depends on its version.
    Either,
}

pub type Mutation = fn(&mut Case, &mut Random) -> Allowed;

macro_rules! named {
    ($($name:ident),* $(,)?) => { &[$((stringify!($name), $name)),*] };
}

pub const MUTATIONS: &[(&str, Mutation)] = named![
    dates,
    version,
    inner_algorithm,
    wrong_signer,
    basic_constraints,
    key_usage,
    extended_usage,
    netscape_type,
    other_extension,
    repeated_extension,
    malformed_extension,
    key_identifiers,
    issuer_spelling,
    empty_name,
    self_issued,
    peer_names,
    host_constraints,
    other_constraints,
    root_constraints,
    odd_constraints,
    authority_with_host_name,
    policies,
    order,
    further_certificates,
    trust_store,
    trusted_peer,
    revoked,
    list_dates,
    list_signature,
    list_scope,
];

fn dates(case: &mut Case, random: &mut Random) -> Allowed {
    let at = random.any(case);
    case.path[at].years =
        random.pick(&[(2020, NOW - 1), (NOW + 1, 2040), (2040, 2020), (NOW, NOW)]);
    Allowed::Nothing
}

fn version(case: &mut Case, random: &mut Random) -> Allowed {
    let at = random.any(case);
    case.path[at].version = random.pick(&[1, 1, 2, 4]);
    if random.below(4) > 0 {
        case.path[at].extensions.clear();
    }
    Allowed::Nothing
}

fn inner_algorithm(case: &mut Case, random: &mut Random) -> Allowed {
    let at = random.any(case);
    case.path[at].algorithm = random.pick(&[SHA384, "1.2.840.113549.1.1.11"]);
    Allowed::Nothing
}

fn wrong_signer(case: &mut Case, random: &mut Random) -> Allowed {
    let at = random.any(case);
    case.path[at].signer = SPARE_KEY;
    Allowed::Nothing
}

fn basic_constraints(case: &mut Case, random: &mut Random) -> Allowed {
    let (at, limit) = (random.any(case), integer(random.below(3) as u8));
    let content = random.pick(&[vec![], vec![yes()], vec![yes(), limit.clone()], vec![limit]]);
    match random.below(5) {
        0 => case.path[at].remove(BASIC_CONSTRAINTS),
        _ => case.path[at].set(BASIC_CONSTRAINTS, random.flip(), sequence(&content)),
    }
    Allowed::Nothing
}

fn key_usage(case: &mut Case, random: &mut Random) -> Allowed {
    let (at, usage) = (random.any(case), random.pick(&[0x80, 0x20, 0x08, 0x04, 0x06, 0x86, 0]));
    case.path[at].set(KEY_USAGE, random.flip(), bits(&[usage]));
    // Java takes a list from an anchor that lacks cRLSign.
    Allowed::Refusal(&["no known revocation status"])
}

fn extended_usage(case: &mut Case, random: &mut Random) -> Allowed {
    let purposes = [
        "1.3.6.1.5.5.7.3.1",
        "1.3.6.1.5.5.7.3.2",
        "1.3.6.1.5.5.7.3.3",
        "2.5.29.37.0",
        "2.16.840.1.113730.4.1",
    ];
    let at = if random.flip() { 0 } else { random.any(case) };
    case.path[at].set(EXTENDED_USAGE, random.flip(), sequence(&random.some(&purposes.map(oid))));
    Allowed::Nothing
}

fn netscape_type(case: &mut Case, random: &mut Random) -> Allowed {
    let (at, kind) = (random.any(case), random.pick(&[0x80, 0x40, 0xc0, 0x04]));
    case.path[at].set("2.16.840.1.113730.1.1", random.below(4) == 0, bits(&[kind]));
    Allowed::Nothing
}

fn other_extension(case: &mut Case, random: &mut Random) -> Allowed {
    let (id, content) = random.pick(&[
        ("1.2.3.4", value(5, [])),
        ("2.5.29.18", sequence(&[host("ca.example")])),
        ("2.5.29.31", sequence(&[sequence(&[point("urn:list:1")])])),
    ]);
    let at = random.any(case);
    case.path[at].set(id, random.flip(), content);
    Allowed::Nothing
}

fn repeated_extension(case: &mut Case, random: &mut Random) -> Allowed {
    let at = random.any(case);
    let extensions = &mut case.path[at].extensions;
    extensions.extend(extensions.last().cloned());
    // Java skips both if it cannot read them.
    Allowed::Refusal(&["an extension twice"])
}

fn malformed_extension(case: &mut Case, random: &mut Random) -> Allowed {
    let ids =
        [KEY_USAGE, ALTERNATIVE_NAMES, NAME_CONSTRAINTS, POLICIES, EXTENDED_USAGE, "2.5.29.35"];
    let (at, content) = (random.any(case), random.pick(&[integer(1), vec![0x30, 5, 1]]));
    case.path[at].set(random.pick(&ids), random.flip(), content);
    Allowed::Refusal(&["malformed extension"])
}

fn key_identifiers(case: &mut Case, random: &mut Random) -> Allowed {
    let at = random.below(case.root());
    if random.below(4) > 0 {
        case.path[at + 1].set("2.5.29.14", false, value(4, [1]));
    }
    let mut named = vec![value(0x80, [random.pick(&[1, 1, 2])])];
    if random.flip() {
        let issuer = &case.path[at + 1];
        named.push(tagged(1, &[directory(&issuer.issuer)]));
        named.push(value(0x82, [random.pick(&[issuer.serial, 77])]));
    }
    case.path[at].set("2.5.29.35", false, sequence(&named));
    Allowed::Nothing
}

/// An issuer's name is written in one way by its own certificate, and in another by its child.
fn issuer_spelling(case: &mut Case, random: &mut Random) -> Allowed {
    let at = random.below(case.root());
    let kind = random.pick(&[COMMON_NAME, COMMON_NAME, "2.5.4.5", "0.9.2342.19200300.100.1.25"]);
    let mut spell = || {
        let tag = random.pick(&[UTF8, UTF8, PRINTABLE, PRINTABLE, IA5, TELETEX, BMP]);
        let text = random.pick(&["My CA", "My CA", "my ca", " My  CA ", "My\tCA"]);
        vec![attribute(ORGANIZATION, UTF8, "example"), attribute(kind, tag, text)]
    };
    case.rename(at + 1, spell());
    case.path[at].issuer = spell();
    // Java can miss the entry in a list whose issuer is spelled differently.
    Allowed::Refusal(&["is revoked"])
}

fn empty_name(case: &mut Case, random: &mut Random) -> Allowed {
    let at = if random.flip() { 0 } else { random.any(case) };
    case.rename(at, Vec::new());
    if random.below(3) > 0 {
        case.path[at].set(ALTERNATIVE_NAMES, random.flip(), sequence(&[host("app.a.example")]));
    }
    // Java accepts that where there is no extension at all.
    Allowed::Refusal(&["neither a subject"])
}

/// A CA that has changed its key.
fn self_issued(case: &mut Case, random: &mut Random) -> Allowed {
    let at = random.intermediate(case);
    case.rename(at, case.path[at + 1].subject.clone());
    // Java reads only one of the two lists, and needs no basic constraints in version 1.
    Allowed::Refusal(&["is revoked", "no known revocation status", "is not a CA"])
}

fn host(name: &str) -> Der {
    value(0x82, name)
}

fn mail(name: &str) -> Der {
    value(0x81, name)
}

fn uri(name: &str) -> Der {
    value(0x86, name)
}

fn address(bytes: &[u8]) -> Der {
    value(0x87, bytes)
}

fn directory(name: &[Der]) -> Der {
    tagged(4, &[sequence(name)])
}

fn point(name: &str) -> Der {
    tagged(0, &[tagged(0, &[uri(name)])])
}

fn peer_names(case: &mut Case, random: &mut Random) -> Allowed {
    let common = [
        "app.a.example",
        "app.b.example",
        "kafka",
        "John Doe",
        "10.1.2.3",
        "11.0.0.1",
        "11.1",
        "12345",
        "-app",
        "app..example",
        "app_1",
    ];
    let mut subject = name(random.pick(&["example", "EXAMPLE", "other"]), random.pick(&common));
    if random.below(4) == 0 {
        let text = random.pick(&["me@a.example", "me@b.example"]);
        subject.push(attribute("1.2.840.113549.1.9.1", IA5, text));
    }
    case.rename(0, subject);
    let names = [
        host("a.example"),
        host("x.A.example"),
        host("xa.example"),
        host("x.no.a.example"),
        host("b.example"),
        address(&[10, 1, 2, 3]),
        address(&[11, 0, 0, 1]),
        mail("me@a.example"),
        mail("me@x.a.example"),
        uri("spiffe://x.a.example/app"),
        uri("https://me@a.example:8443/"),
        uri("https://b.example"),
        directory(&name("other", "app")),
    ];
    if random.below(3) > 0 {
        case.path[0].set(ALTERNATIVE_NAMES, random.flip(), sequence(&random.some(&names)));
    }
    Allowed::Nothing
}

/// Permits or excludes some of `bases`, or both.
fn constrain(case: &mut Case, at: usize, bases: &[Der], random: &mut Random) {
    let subtrees: Vec<Der> = bases.iter().map(|base| value(0x30, base)).collect();
    let lists = random.pick(&[&[0_u8][..], &[1], &[0, 1]]);
    let lists: Vec<Der> = lists.iter().map(|tag| tagged(*tag, &random.some(&subtrees))).collect();
    case.path[at].set(NAME_CONSTRAINTS, random.flip(), sequence(&lists));
}

fn host_constraints(case: &mut Case, random: &mut Random) -> Allowed {
    let bases = ["a.example", "A.Example", "example", "no.a.example", "b.example"].map(host);
    constrain(case, random.intermediate(case), &bases, random);
    if random.below(4) > 0 { peer_names(case, random) } else { Allowed::Nothing }
}

/// IPv6 is left out: Java 17 matches addresses against ranges of the other family, or crashes.
fn other_constraints(case: &mut Case, random: &mut Random) -> Allowed {
    let organization = |text| directory(&[attribute(ORGANIZATION, PRINTABLE, text)]);
    let bases = random.pick(&[
        vec![address(&[10, 0, 0, 0, 255, 0, 0, 0]), address(&[0; 8])],
        vec![mail("a.example"), mail(".a.example"), mail("me@a.example")],
        vec![uri("a.example"), uri(".a.example")],
        vec![organization("Example"), organization("other")],
    ]);
    constrain(case, random.intermediate(case), &bases, random);
    peer_names(case, random)
}

fn root_constraints(case: &mut Case, random: &mut Random) -> Allowed {
    constrain(case, case.root(), &["a.example", "b.example"].map(host), random);
    peer_names(case, random);
    Allowed::Refusal(&["name constraints"])
}

/// One unusual subtree beside an exclusion that applies.
fn odd_constraints(case: &mut Case, random: &mut Random) -> Allowed {
    let (odd, allowed) = random.pick(&[
        (vec![host("a.example"), value(0x80, [1])], Allowed::Nothing),
        (vec![host("a.example"), value(0x81, [3])], Allowed::Nothing),
        (vec![address(&[10, 1, 0, 0, 255, 0, 0, 0])], Allowed::Refusal(&["name constraints"])),
        (vec![tagged(0, &[oid("1.2.3"), tagged(0, &[value(UTF8, "x")])])], Allowed::Nothing),
        (vec![value(0x88, [0x2a, 3])], Allowed::Nothing),
        (vec![address(&[10, 0, 0])], Allowed::Refusal(&["malformed extension"])),
        (vec![value(0x89, [1])], Allowed::Refusal(&["malformed extension"])),
        (vec![tagged(4, &[integer(1)])], Allowed::Refusal(&["malformed extension"])),
        (vec![uri("https://a.example")], Allowed::Refusal(&["malformed extension"])),
        (vec![mail("")], Allowed::Refusal(&["malformed extension"])),
        (vec![], Allowed::Refusal(&["malformed extension"])),
        (vec![host(".a.example")], Allowed::Either),
        (vec![host("")], Allowed::Either),
    ]);
    let (odd, exclusion) = (sequence(&odd), sequence(&[host("no.a.example")]));
    let lists = random.pick(&[
        vec![value(0xa0, &odd), value(0xa1, &exclusion)],
        vec![tagged(1, &[odd.clone(), exclusion.clone()])],
        vec![tagged(1, &[exclusion, odd])],
    ]);
    let at = random.intermediate(case);
    case.path[at].set(NAME_CONSTRAINTS, random.flip(), sequence(&lists));
    let names = [host(random.pick(&["x.no.a.example", "x.a.example"])), address(&[10, 1, 2, 3])];
    case.path[0].set(ALTERNATIVE_NAMES, false, sequence(&names));
    allowed
}

fn authority_with_host_name(case: &mut Case, random: &mut Random) -> Allowed {
    let at = random.intermediate(case);
    case.rename(at, name("example", random.pick(&["issuing", "ca.a.example", "ca.b.example"])));
    if at + 1 < case.root() {
        constrain(case, at + 1, &[host("a.example")], random);
    }
    Allowed::Nothing
}

fn policies(case: &mut Case, random: &mut Random) -> Allowed {
    for certificate in &mut case.path {
        let notice = sequence(&[sequence(&[oid("1.3.6.1.5.5.7.2.1"), value(IA5, "urn:notice")])]);
        let notice = if random.below(8) == 0 { notice } else { Der::new() };
        let mut listed = random.some(&SOME_POLICIES);
        listed.dedup();
        let listed: Vec<_> = listed.iter().map(|id| sequence(&[oid(id), notice.clone()])).collect();
        if random.below(6) > 0 {
            certificate.set(POLICIES, random.flip(), sequence(&listed));
        }
        if random.below(3) == 0 {
            let limit = value(random.pick(&[0x80, 0x80, 0x81]), [random.below(3) as u8]);
            certificate.set("2.5.29.36", true, sequence(&[limit]));
        }
        if random.below(5) == 0 {
            let pair = [(); 2].map(|()| oid(random.pick(&SOME_POLICIES)));
            certificate.set("2.5.29.33", random.flip(), sequence(&[sequence(&pair)]));
        }
        if random.below(6) == 0 {
            certificate.set("2.5.29.54", true, integer(random.below(2) as u8));
        }
    }
    Allowed::Nothing
}

fn order(case: &mut Case, random: &mut Random) -> Allowed {
    let (how, place) = (random.below(4), random.below(100));
    case.then(move |all| match how {
        0 => all.sent[1..].reverse(),
        1 if all.sent.len() > 1 => drop(all.sent.remove(1 + place % (all.sent.len() - 1))),
        2 => all.sent.insert(1, all.path[all.path.len() - 1].clone()),
        _ => all.sent.push(all.path[all.path.len() - 1].clone()),
    });
    Allowed::Nothing
}

/// Another edition of one of the CAs is sent along.
fn further_certificates(case: &mut Case, random: &mut Random) -> Allowed {
    let (at, how, place) = (1 + random.below(case.root()), random.below(4), random.below(100));
    case.then(move |all| {
        let mut other = all.path[at].clone();
        other.serial = 50;
        match how {
            0 => other.years = (2020, 2021),
            1 => other.key = SPARE_KEY,
            2 => (other.issuer, other.signer) = (name("other", "Former CA"), SPARE_KEY),
            _ => other.algorithm = SHA384,
        }
        all.sent.insert(1 + place % all.sent.len(), other);
    });
    // Java takes a list that was signed by a key outside the path.
    Allowed::Refusal(&["no known revocation status"])
}

fn trust_store(case: &mut Case, random: &mut Random) -> Allowed {
    let (at, how) = (1 + random.below(case.root()), random.below(4));
    case.then(move |all| {
        let mut namesake = all.path[at].clone();
        (namesake.key, namesake.serial) = (SPARE_KEY, 60);
        match how {
            0 => all.trusted = vec![all.path[at].clone()],
            1 => all.trusted.push(all.path[at].clone()),
            2 => all.trusted.insert(0, namesake),
            _ => all.trusted.push(namesake),
        }
    });
    // Java drops the constraints of an intermediate that is trusted.
    Allowed::Refusal(&["name constraints"])
}

/// The peer's certificate is trusted, and the peer sends it or makes another with its key.
fn trusted_peer(case: &mut Case, random: &mut Random) -> Allowed {
    let how = random.below(5);
    case.then(move |all| {
        all.trusted = vec![all.path[0].clone()];
        all.sent.truncate(1);
        let own = &mut all.sent[0];
        match how {
            0 => own.subject = name("example", "APP.a.example"),
            1 => own.set(ALTERNATIVE_NAMES, false, sequence(&[host("b.example")])),
            2 => own.years.1 += 1,
            _ => return,
        }
        (own.issuer, own.signer) = (own.subject.clone(), own.key);
    });
    Allowed::Nothing
}

fn revoked(case: &mut Case, random: &mut Random) -> Allowed {
    let (at, serial) = (random.below(case.root()), random.any(case) as u8 + 1);
    case.then(move |all| all.lists()[at].serials.push(serial));
    Allowed::Nothing
}

fn list_dates(case: &mut Case, random: &mut Random) -> Allowed {
    let (at, keeps_current, revokes) = (random.below(case.root()), random.flip(), random.flip());
    let dates = random.pick(&[(2020, Some(NOW - 1)), (NOW + 1, Some(2040)), (2020, None)]);
    case.then(move |all| {
        let lists = all.lists();
        lists.extend(keeps_current.then(|| lists[at].clone()));
        (lists[at].issued, lists[at].next) = dates;
        lists[at].serials.extend(revokes.then_some(at as u8 + 1));
    });
    Allowed::Nothing
}

fn list_signature(case: &mut Case, random: &mut Random) -> Allowed {
    let (at, how) = (random.below(case.root()), random.below(3));
    case.then(move |all| match how {
        0 => all.lists()[at].signer = SPARE_KEY,
        1 => all.lists()[at].algorithm = SHA384,
        _ => all.lists()[at].issuer = name("other", "CA"),
    });
    Allowed::Nothing
}

fn list_scope(case: &mut Case, random: &mut Random) -> Allowed {
    let at = random.below(case.root());
    let own = random.pick(&[
        vec![],
        vec![point("urn:list:1")],
        vec![point("urn:list:2")],
        vec![point("urn:list:1"), value(0x81, [6, 0x40])],
    ]);
    if !own.is_empty() {
        case.path[at].set("2.5.29.31", false, sequence(&[sequence(&own)]));
    }
    let issuer = tagged(0, &[tagged(0, &[directory(&case.path[at + 1].subject)])]);
    let scope =
        random.pick(&[point("urn:list:1"), issuer, value(0x81, [0xff]), value(0x82, [0xff])]);
    let (added, allowed) = match random.below(6) {
        0 => (extension("1.2.3.4", random.flip(), value(5, [])), Allowed::Refusal(&["full list"])),
        1 => (extension("2.5.29.27", true, integer(1)), Allowed::Refusal(&["full list"])),
        _ => (extension("2.5.29.28", true, sequence(&[scope])), Allowed::Nothing),
    };
    case.then(move |all| all.lists()[at].extensions = vec![added]);
    allowed
}
