//! The certificate authority of a directory.

use std::path::{Path, PathBuf};
use std::time::Duration;

use atomic_file::Readers;
use command_line::{Failure, time_text};
use jiff::Timestamp;
use rcgen::{
    BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair, KeyUsagePurpose, PublicKeyData,
    SerialNumber,
};
use sha2::{Digest, Sha256};
use tls::folder::AUTHORITY;
use x509_parser::prelude::X509Certificate;

use super::files;
use super::holder::{Holder, named};

pub(super) const AUTHORITY_KEY: &str = "ca.key";
const NAME: &str = "Oxkeeper CA";
const VALIDITY: Duration = Duration::from_secs(3653 * 86_400);
/// A machine whose clock is behind must accept a new certificate.
const CLOCK_SKEW_S: i64 = 3600;

pub(super) struct Authority {
    pub dir: PathBuf,
    /// The content of `ca.crt`, which has a second authority while one replaces the other.
    pub trusted: Vec<u8>,
    /// In seconds since 1970.
    pub expiry_s: i64,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Writes a new one that lasts at least as long as `valid`. It never replaces a file.
    pub fn create(dir: &Path, valid: Duration) -> Result<Self, Failure> {
        let key = KeyPair::generate().map_err(cannot_sign)?;
        let mut params = params(&key);
        let expiry_s = from_now(valid.max(VALIDITY));
        set_validity(&mut params, expiry_s);
        let trusted = params.self_signed(&key).map_err(cannot_sign)?.pem().into_bytes();
        files::create(&dir.join(AUTHORITY_KEY), key.serialize_pem().as_bytes(), Readers::Owner)?;
        files::create(&dir.join(AUTHORITY), &trusted, Readers::All)
            .inspect_err(|_| files::discard(&dir.join(AUTHORITY_KEY)))?;
        Ok(Authority { dir: dir.to_owned(), trusted, expiry_s, issuer: Issuer::new(params, key) })
    }

    pub fn open(dir: &Path) -> Result<Self, Failure> {
        let key_path = dir.join(AUTHORITY_KEY);
        let path = dir.join(AUTHORITY);
        if key_path.try_exists().is_ok_and(|exists| !exists) {
            return Err(Failure::invalid(format!(
                "there is no {}; name the directory that `oxkeeper tls init` has written",
                key_path.display()
            )));
        }
        let key = files::key(&key_path)?;
        let trusted = files::read(&path)?;
        let certificates = files::certificates(&path)?;
        let parsed = certificates.iter().filter_map(|der| files::parse(der));
        let is_own = |certificate: &X509Certificate<'_>| {
            has_key(certificate, &key) && common_name(certificate.subject()) == Some(&name(&key))
        };
        let Some(own) = parsed.into_iter().find(is_own) else {
            return Err(Failure::invalid(format!(
                "{} has no authority that `oxkeeper tls init` wrote for {}; restore the two from \
                 a backup, or use the tools of the authority's maker",
                path.display(),
                key_path.display()
            )));
        };
        let expiry_s = own.validity().not_after.timestamp();
        if expiry_s <= from_now(Duration::ZERO) {
            return Err(Failure::new(format!(
                "the authority in {} expired at {}; run `oxkeeper tls init` with a new directory",
                path.display(),
                time_text(expiry_s * 1000)
            )));
        }
        let issuer = Issuer::new(params(&key), key);
        Ok(Authority { dir: dir.to_owned(), trusted, expiry_s, issuer })
    }

    /// Whether a certificate names this authority as its issuer.
    pub fn is_issuer_of(&self, certificate: &X509Certificate<'_>) -> bool {
        common_name(certificate.issuer()) == Some(&name(self.issuer.key()))
    }

    /// A certificate in PEM.
    pub fn sign(&self, holder: &Holder, key: &KeyPair, expiry_s: i64) -> Result<String, Failure> {
        let mut params = holder.params().map_err(cannot_sign)?;
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.use_authority_key_identifier_extension = true;
        // The default follows from the key, which a renewal keeps. The top bit would be a sign.
        let mut serial = [0; 16];
        getrandom::fill(&mut serial).map_err(cannot_sign)?;
        serial[0] = serial[0] & 0x3f | 0x40;
        params.serial_number = Some(SerialNumber::from_slice(&serial));
        set_validity(&mut params, expiry_s);
        Ok(params.signed_by(key, &self.issuer).map_err(cannot_sign)?.pem())
    }
}

pub(super) fn has_key(certificate: &X509Certificate<'_>, key: &KeyPair) -> bool {
    certificate.public_key().raw == key.subject_public_key_info()
}

/// In seconds since 1970.
pub(super) fn from_now(duration: Duration) -> i64 {
    Timestamp::now().as_second().saturating_add_unsigned(duration.as_secs())
}

pub(super) fn cannot_sign(error: impl std::fmt::Display) -> Failure {
    Failure::new(format!("cannot create a certificate: {error}"))
}

/// It differs between authorities, so that a log line tells which one is meant.
fn name(key: &KeyPair) -> String {
    let hash = Sha256::digest(key.public_key_raw());
    format!("{NAME} {:08x}", u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]))
}

fn common_name<'a>(name: &'a x509_parser::x509::X509Name<'_>) -> Option<&'a str> {
    name.iter_common_name().next()?.as_str().ok()
}

fn params(key: &KeyPair) -> CertificateParams {
    let mut params = named(&name(key));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

fn set_validity(params: &mut CertificateParams, expiry_s: i64) {
    let at = |seconds: i64| {
        rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds.try_into().unwrap_or(0))
    };
    params.not_before = at(from_now(Duration::ZERO) - CLOCK_SKEW_S);
    params.not_after = at(expiry_s);
}
