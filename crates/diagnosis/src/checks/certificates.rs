//! Certificates that peers refuse, or soon will.

use crate::evidence::{
    CertificateDates, CertificateSource, Evidence, KeyStore, RefusedCertificate,
};
use crate::finding::{Problem, Severity};
use crate::shell::{path, quote, show_certificate, show_file};

const DAY_S: i64 = 24 * 60 * 60;
const CERTIFICATE_MIN_S: i64 = 14 * DAY_S;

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
    let (mut problems, mut known) = (Vec::new(), Vec::new());
    for (address, dates) in ports(evidence) {
        problems.extend(bad_date(dates, &address, show_certificate(&address, "-issuer -dates")));
        known.push(&dates.validity);
    }
    for store in &evidence.key_stores {
        if !known.contains(&&store.dates.validity) {
            let place = store.path.display().to_string();
            problems.extend(bad_date(&store.dates, &place, show_store(store)));
            known.push(&store.dates.validity);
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

fn bad_date(dates: &CertificateDates, place: &str, next: String) -> Option<Problem> {
    let (start, end) = (&dates.validity.start, &dates.validity.end);
    if dates.seconds_until(start) > 0 {
        let what = format!("the certificate of {} is not valid yet", start.subject);
        let fix = "Correct the clock of this machine, or of the one that issued the certificate \
                   and then reissue it.";
        return Some(Problem::new(Severity::Broken, place, what, next).fix(fix));
    }
    let left_s = dates.seconds_until(end);
    let (owner, days) = (&end.subject, left_s.abs() / DAY_S);
    let (severity, what) = match left_s {
        ..0 => (Severity::Broken, format!("the certificate of {owner} expired {days} days ago")),
        0..CERTIFICATE_MIN_S => {
            (Severity::Risk, format!("the certificate of {owner} expires in {days} days"))
        }
        _ => return None,
    };
    Some(Problem::new(severity, place, what, next).fix("Renew the certificate."))
}

fn show_store(store: &KeyStore) -> String {
    let file = path(&store.path);
    match store.is_pem {
        true => format!("openssl x509 -in {file} -noout -issuer -dates"),
        false => format!("keytool -list -v -keystore {file}"),
    }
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
        let (id, mismatch) = (refused.id, &refused.mismatch);
        let what = format!("the other servers refuse server {id}{unless}: {}", mismatch.cause());
        Problem::new(Severity::Risk, place, what, next)
            .fix(format!("Before you upgrade or restart, {}.", mismatch.advice()))
    };
    evidence.refused_certificates.iter().map(found).collect()
}
