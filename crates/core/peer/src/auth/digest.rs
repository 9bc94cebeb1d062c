//! The digest scheme, whose identity is a user's name with a hash of name and password.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use md5::Md5;
use proto::DigestAlgorithm;
use sha1::{Digest, Sha1};
use sha2::{Sha224, Sha256, Sha384, Sha512, Sha512_224, Sha512_256};
use sha3::{Sha3_224, Sha3_256, Sha3_384, Sha3_512};

/// Stands in an ACL where the hash of a stored user's password would. No hash is encoded like it.
pub(super) const STORED_PASSWORD: &str = "stored-password";

/// The digest id that names a stored user, whatever its password is.
pub fn stored_user_id(user: &str) -> String {
    format!("{user}:{STORED_PASSWORD}")
}

fn hash(algorithm: DigestAlgorithm, bytes: &[u8]) -> Vec<u8> {
    match algorithm {
        DigestAlgorithm::Md5 => Md5::digest(bytes).to_vec(),
        DigestAlgorithm::Sha1 => Sha1::digest(bytes).to_vec(),
        DigestAlgorithm::Sha224 => Sha224::digest(bytes).to_vec(),
        DigestAlgorithm::Sha256 => Sha256::digest(bytes).to_vec(),
        DigestAlgorithm::Sha384 => Sha384::digest(bytes).to_vec(),
        DigestAlgorithm::Sha512 => Sha512::digest(bytes).to_vec(),
        DigestAlgorithm::Sha512_224 => Sha512_224::digest(bytes).to_vec(),
        DigestAlgorithm::Sha512_256 => Sha512_256::digest(bytes).to_vec(),
        DigestAlgorithm::Sha3_224 => Sha3_224::digest(bytes).to_vec(),
        DigestAlgorithm::Sha3_256 => Sha3_256::digest(bytes).to_vec(),
        DigestAlgorithm::Sha3_384 => Sha3_384::digest(bytes).to_vec(),
        DigestAlgorithm::Sha3_512 => Sha3_512::digest(bytes).to_vec(),
    }
}

/// The digest id of `user:password`: `user:BASE64(HASH(user:password))`.
pub fn digest_id(algorithm: DigestAlgorithm, user_and_password: &str) -> String {
    let user = user_and_password.split(':').next().unwrap_or_default();
    format!("{user}:{}", STANDARD.encode(hash(algorithm, user_and_password.as_bytes())))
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
        assert_eq!(
            digest_id(DigestAlgorithm::Sha1, "super:test"),
            "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
        );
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
            let algorithm = DigestAlgorithm::from_name(name).unwrap();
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
