//! The digest scheme, whose identity is a user's name with a hash of name and password.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use md5::Md5;
use sha1::{Digest, Sha1};
use sha2::{Sha224, Sha256, Sha384, Sha512, Sha512_224, Sha512_256};
use sha3::{Sha3_224, Sha3_256, Sha3_384, Sha3_512};

/// The hash of the digest scheme (`DigestAuthenticationProvider.digestAlg`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Algorithm {
    /// MD5.
    Md5,
    /// SHA-1, the default.
    #[default]
    Sha1,
    /// SHA-224.
    Sha224,
    /// SHA-256.
    Sha256,
    /// SHA-384.
    Sha384,
    /// SHA-512.
    Sha512,
    /// SHA-512 cut to 224 bits.
    Sha512_224,
    /// SHA-512 cut to 256 bits.
    Sha512_256,
    /// SHA3-224.
    Sha3_224,
    /// SHA3-256.
    Sha3_256,
    /// SHA3-384.
    Sha3_384,
    /// SHA3-512.
    Sha3_512,
}

impl Algorithm {
    /// The algorithm with this name of Java's `MessageDigest`, in any case.
    pub fn from_name(name: &str) -> Option<Self> {
        Some(match name.to_ascii_uppercase().as_str() {
            "MD5" => Algorithm::Md5,
            "SHA1" | "SHA-1" | "SHA" => Algorithm::Sha1,
            "SHA-224" | "SHA224" => Algorithm::Sha224,
            "SHA-256" | "SHA256" => Algorithm::Sha256,
            "SHA-384" | "SHA384" => Algorithm::Sha384,
            "SHA-512" | "SHA512" => Algorithm::Sha512,
            "SHA-512/224" | "SHA512/224" => Algorithm::Sha512_224,
            "SHA-512/256" | "SHA512/256" => Algorithm::Sha512_256,
            "SHA3-224" => Algorithm::Sha3_224,
            "SHA3-256" => Algorithm::Sha3_256,
            "SHA3-384" => Algorithm::Sha3_384,
            "SHA3-512" => Algorithm::Sha3_512,
            _ => return None,
        })
    }

    fn hash(self, bytes: &[u8]) -> Vec<u8> {
        match self {
            Algorithm::Md5 => Md5::digest(bytes).to_vec(),
            Algorithm::Sha1 => Sha1::digest(bytes).to_vec(),
            Algorithm::Sha224 => Sha224::digest(bytes).to_vec(),
            Algorithm::Sha256 => Sha256::digest(bytes).to_vec(),
            Algorithm::Sha384 => Sha384::digest(bytes).to_vec(),
            Algorithm::Sha512 => Sha512::digest(bytes).to_vec(),
            Algorithm::Sha512_224 => Sha512_224::digest(bytes).to_vec(),
            Algorithm::Sha512_256 => Sha512_256::digest(bytes).to_vec(),
            Algorithm::Sha3_224 => Sha3_224::digest(bytes).to_vec(),
            Algorithm::Sha3_256 => Sha3_256::digest(bytes).to_vec(),
            Algorithm::Sha3_384 => Sha3_384::digest(bytes).to_vec(),
            Algorithm::Sha3_512 => Sha3_512::digest(bytes).to_vec(),
        }
    }
}

/// The digest id of `user:password`: `user:BASE64(HASH(user:password))`.
pub fn digest_id(algorithm: Algorithm, user_and_password: &str) -> String {
    let user = user_and_password.split(':').next().unwrap_or_default();
    format!("{user}:{}", STANDARD.encode(algorithm.hash(user_and_password.as_bytes())))
}

/// Exactly two parts when split on `:` as Java splits: trailing empty parts do not count.
pub(super) fn is_valid(id: &str) -> bool {
    id.trim_end_matches(':').split(':').count() == 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_is_javas() {
        assert_eq!(digest_id(Algorithm::Sha1, "super:test"), "super:D/InIHSb7yEEbrWz8b9l71RjZJU=");
    }

    /// As `MessageDigest` of Java 17 has them.
    #[test]
    fn every_algorithm_is_javas() {
        for (name, digest) in [
            ("SHA-224", "opwh3FU/0WUpM+8JAOS98bsQFC+823kv438mIg=="),
            ("SHA-512/224", "Jbob8j2c9tikAuLuqxcIJr3TG4aS6fcELZsiHw=="),
            ("SHA-512/256", "GV6U44a5U7SXgFZS9GkWgmwq2+im64wGlYXjCHia3mo="),
            ("SHA3-224", "774X6Nz1d3BUO6raVFndfjoMF6e1LHrnHVv5IA=="),
            ("sha3-256", "cRy/KPYuDpW/dtsepniTMpuiuupnWgdU9txltIfv3hA="),
            ("SHA3-384", "a3efqz9Fj+qRHgJMpOPAzqpMP86/aPKowwZfSsm/gM+qBf87ZmeQYtueLs53P8Rw"),
        ] {
            let algorithm = Algorithm::from_name(name).unwrap();
            assert_eq!(digest_id(algorithm, "super:test"), format!("super:{digest}"), "{name}");
        }
    }

    #[test]
    fn parts_are_counted_as_java_splits() {
        assert!(is_valid("a:b"));
        assert!(is_valid(":b"));
        assert!(is_valid("a:b::"));
        for bad in ["a", "a:", "a:b:c", ":", ""] {
            assert!(!is_valid(bad), "{bad}");
        }
    }
}
