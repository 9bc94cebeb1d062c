//! PEM files: a key and its certificates in one, or certificates to trust.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use rustls::pki_types::{
    CertificateDer, PrivateKeyDer, PrivatePkcs1KeyDer, PrivatePkcs8KeyDer, PrivateSec1KeyDer,
};

use super::{Identity, Trusted, pbe};
use crate::Problem;
use crate::asn1::Value;

const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";

/// What stands between a `BEGIN` and its `END`.
struct Section<'a> {
    label: &'a str,
    text: &'a str,
}

pub fn identity(bytes: &[u8], password: &str) -> Result<Identity, Problem> {
    let key = private_key(bytes, password)?;
    Ok(Identity { chain: chain(bytes)?, key })
}

pub fn private_key(bytes: &[u8], password: &str) -> Result<PrivateKeyDer<'static>, Problem> {
    let text = String::from_utf8_lossy(bytes);
    let section = sections(&text).find(|section| section.label.ends_with("PRIVATE KEY"));
    key(&section.ok_or(Problem::NoKey)?, password)
}

pub fn chain(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, Problem> {
    let chain = trusted(bytes)?.certificates;
    if chain.is_empty() { Err(Problem::NoCertificate) } else { Ok(chain) }
}

pub fn trusted(bytes: &[u8]) -> Result<Trusted, Problem> {
    let mut trusted = Trusted::default();
    for section in sections(&String::from_utf8_lossy(bytes)) {
        match section.label {
            "CERTIFICATE" | "X509 CERTIFICATE" => {
                trusted.certificates.push(section.der()?.into());
            }
            // OpenSSL appends its trust settings to the certificate.
            "TRUSTED CERTIFICATE" => {
                let der = section.der()?;
                let certificate =
                    Value::parse(&der).ok_or_else(|| damaged("a certificate is truncated"))?;
                trusted.certificates.push(certificate.encoded.to_vec().into());
            }
            "X509 CRL" => trusted.revocations.push(section.der()?.into()),
            _ => {}
        }
    }
    Ok(trusted)
}

/// Whether a file is PEM. The binary formats begin with JKS's magic number or a long DER sequence,
/// which is not UTF-8, and may have any text within.
pub fn is_pem(bytes: &[u8]) -> bool {
    let is_binary = super::jks::is_jks(bytes) || matches!(bytes, [0x30, 0x80..=0x84, ..]);
    !is_binary && bytes.windows(BEGIN.len()).any(|window| window == BEGIN.as_bytes())
}

/// Whether the text ends within a section or within the line that begins one.
pub fn is_truncated(bytes: &[u8]) -> bool {
    let text = String::from_utf8_lossy(bytes);
    let text = text.trim_end();
    let Some((_, last)) = text.rsplit_once(BEGIN) else { return false };
    let after = last.split_once(END).and_then(|(_, label)| label.split_once("-----"));
    after.is_none_or(|(_, rest)| {
        rest.lines().skip(1).last().is_some_and(|line| BEGIN.starts_with(line))
    })
}

fn key(section: &Section<'_>, password: &str) -> Result<PrivateKeyDer<'static>, Problem> {
    if section.text.contains("Proc-Type:") {
        return Err(Problem::OldEncryption);
    }
    let der = section.der()?;
    Ok(match section.label {
        "RSA PRIVATE KEY" => PrivatePkcs1KeyDer::from(der).into(),
        "EC PRIVATE KEY" => PrivateSec1KeyDer::from(der).into(),
        "ENCRYPTED PRIVATE KEY" => {
            let info = Value::parse(&der).ok_or_else(|| damaged("the key is truncated"))?;
            pbe::decrypt_key(&info, password)?
        }
        _ => PrivatePkcs8KeyDer::from(der).into(),
    })
}

/// The sections in their order; text around them is comment.
fn sections(text: &str) -> impl Iterator<Item = Section<'_>> {
    text.split(BEGIN).skip(1).filter_map(|rest| {
        let (label, rest) = rest.split_once("-----")?;
        let (text, _) = rest.split_once(END)?;
        Some(Section { label, text })
    })
}

impl Section<'_> {
    fn der(&self) -> Result<Vec<u8>, Problem> {
        let text: String = self.text.split_whitespace().collect();
        BASE64_STANDARD.decode(text).map_err(damaged)
    }
}

fn damaged(error: impl ToString) -> Problem {
    Problem::Damaged { kind: "PEM", detail: error.to_string() }
}
