//! Certificates that peers refuse, or soon will.

use tls::{Family, ServerKeys, Settings, Validity};

use crate::evidence::{
    CertificateDates, CertificateSource, ConfigFile, Evidence, KeyStore, RefusedCertificate,
};
use crate::finding::{Problem, Severity};
use crate::shell::{path, quote, show_certificate, show_file};

const DAY_S: i64 = 24 * 60 * 60;
const CERTIFICATE_MIN_S: i64 = 14 * DAY_S;

#[derive(Clone, Copy)]
enum Flaw {
    NotValidYet,
    Expired { days: i64 },
    Expires { days: i64 },
}

/// The ports that present a certificate, as `host:port`.
fn ports(evidence: &Evidence) -> Vec<(String, &CertificateDates)> {
    let servers = evidence.servers.iter().map(|server| (server.address(), &server.tls));
    let others = evidence.secure_ports.iter().map(|port| (port.address.clone(), &port.tls));
    let for_clients =
        servers.chain(others).filter_map(|(at, tls)| Some((at, tls.as_ref()?.dates.as_ref()?)));
    let for_servers = evidence.election_certificates.iter().map(|(at, dates)| (at.clone(), dates));
    for_clients.chain(for_servers).collect()
}

pub(super) fn dates(evidence: &Evidence) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut reported = Vec::new();
    for (address, dates) in ports(evidence) {
        let Some((certificate, flaw)) = worst(dates) else { continue };
        let next = if certificate.is_always_checked {
            show_certificate(&address, "-issuer -dates")
        } else {
            let connect = format!("openssl s_client -showcerts -connect {}", quote(&address));
            format!("{connect} < /dev/null | {}", show_chain("/dev/stdin"))
        };
        problems.push(problem(certificate, flaw, address, next));
        reported.push((&certificate.subject, certificate.end_s));
    }
    for store in evidence.configs.iter().flat_map(|config| &config.key_stores) {
        let Some((certificate, flaw)) = worst(&store.dates) else { continue };
        if !reported.contains(&(&certificate.subject, certificate.end_s)) {
            let place = store.path.display().to_string();
            problems.push(problem(certificate, flaw, place, show_store(store, certificate)));
            reported.push((&certificate.subject, certificate.end_s));
        }
    }
    problems.extend(evidence.stale_lists.iter().map(|list| {
        let what = format!("{}, so all certificates of that CA are refused", list.flaw);
        let store = list.store.display().to_string();
        let next = format!("openssl crl -in {} -noout -issuer -nextupdate", quote(&store));
        Problem::new(Severity::Broken, store, what, next).fix("Replace it with a current list.")
    }));
    problems
}

fn worst(dates: &CertificateDates) -> Option<(&Validity, Flaw)> {
    let flaw = |certificate: &Validity| match certificate.end_s - dates.now_s {
        _ if dates.now_s < certificate.start_s => Some(Flaw::NotValidYet),
        left_s @ ..0 => Some(Flaw::Expired { days: -left_s / DAY_S }),
        left_s @ 0..CERTIFICATE_MIN_S => Some(Flaw::Expires { days: left_s / DAY_S }),
        _ => None,
    };
    let flawed =
        dates.certificates.iter().filter_map(|certificate| Some((certificate, flaw(certificate)?)));
    flawed.min_by_key(|&(certificate, flaw)| {
        (severity(certificate, flaw), !certificate.is_always_checked)
    })
}

fn severity(certificate: &Validity, flaw: Flaw) -> Severity {
    let is_rejected = certificate.is_always_checked && !matches!(flaw, Flaw::Expires { .. });
    if is_rejected { Severity::Broken } else { Severity::Risk }
}

fn problem(certificate: &Validity, flaw: Flaw, place: String, next: String) -> Problem {
    let renew = "Renew the certificate.";
    let (state, fix) = match flaw {
        Flaw::NotValidYet => (
            "is not valid yet".to_owned(),
            "Correct the clock of this machine, or of the one that issued the certificate and \
             then reissue it.",
        ),
        Flaw::Expired { days } => (format!("expired {days} days ago"), renew),
        Flaw::Expires { days } => (format!("expires in {days} days"), renew),
    };
    let what = format!("the certificate of {} {state}", certificate.subject);
    let or_remove =
        if certificate.is_always_checked { "" } else { " If no peer needs it, remove it." };
    Problem::new(severity(certificate, flaw), place, what, next).fix(format!("{fix}{or_remove}"))
}

fn show_store(store: &KeyStore, certificate: &Validity) -> String {
    let file = path(&store.path);
    match (store.is_pem, certificate.is_always_checked) {
        (true, true) => format!("openssl x509 -in {file} -noout -issuer -dates"),
        (true, false) => show_chain(&file),
        (false, _) => format!("keytool -list -v -keystore {file}"),
    }
}

/// `openssl x509` shows only the first certificate of a file.
fn show_chain(file: &str) -> String {
    format!("openssl crl2pkcs7 -nocrl -certfile {file} | openssl pkcs7 -print_certs -noout -text")
}

/// A risk even while the ensemble is healthy: older versions do not verify host names.
pub(super) fn host(evidence: &Evidence) -> Vec<Problem> {
    let found = |refused: &RefusedCertificate| {
        let (place, next) = match &refused.source {
            CertificateSource::Config(file) => (file.display().to_string(), show_file(file)),
            CertificateSource::Port(address) => {
                (address.clone(), show_certificate(address, "-text"))
            }
        };
        let unless = if refused.are_settings_known { "" } else { " with default settings" };
        let id = refused.id;
        let mismatch = &refused.mismatch;
        let what = format!("the other servers refuse server {id}{unless}: {}", mismatch.cause());
        Problem::new(Severity::Risk, place, what, next)
            .fix(format!("Before you upgrade or restart, {}.", mismatch.advice()))
    };
    evidence.refused_certificates.iter().map(found).collect()
}

/// A running server may still present an earlier certificate, so only the files show this.
pub(super) fn refused_by_members(file: &ConfigFile) -> Option<Problem> {
    let config = file.loaded.as_ref().ok()?;
    let settings = Settings::read(Family::Servers, |name| config.tls_setting(name)).ok()?;
    if !config.is_distributed() || !config.ensemble.tls.needs_keys() || settings.has_pipe() {
        return None;
    }
    let refusal = tls::quorum_refusal(&settings, &ServerKeys::for_quorum(&settings).ok()?)?;
    let what = format!("servers with the same trust store refuse {refusal}");
    let found = Problem::new(Severity::Risk, file.path.display(), what, show_file(&file.path));
    Some(found.fix("Replace the certificate before this server restarts."))
}
