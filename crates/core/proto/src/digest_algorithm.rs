//! The hashes that the ids of the `digest` scheme can be made with.

/// The hash of the digest scheme (`DigestAuthenticationProvider.digestAlg`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum DigestAlgorithm {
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

impl DigestAlgorithm {
    /// Every algorithm.
    pub const ALL: [DigestAlgorithm; 12] = {
        use DigestAlgorithm::*;
        [
            Md5, Sha1, Sha224, Sha256, Sha384, Sha512, Sha512_224, Sha512_256, Sha3_224, Sha3_256,
            Sha3_384, Sha3_512,
        ]
    };

    /// The algorithm with this name of Java's `MessageDigest`, in any case.
    pub fn from_name(name: &str) -> Option<Self> {
        match name.to_ascii_uppercase().as_str() {
            "MD5" => Some(DigestAlgorithm::Md5),
            "SHA" | "SHA1" | "SHA-1" => Some(DigestAlgorithm::Sha1),
            "SHA-224" => Some(DigestAlgorithm::Sha224),
            "SHA-256" => Some(DigestAlgorithm::Sha256),
            "SHA-384" => Some(DigestAlgorithm::Sha384),
            "SHA-512" => Some(DigestAlgorithm::Sha512),
            "SHA-512/224" => Some(DigestAlgorithm::Sha512_224),
            "SHA-512/256" => Some(DigestAlgorithm::Sha512_256),
            "SHA3-224" => Some(DigestAlgorithm::Sha3_224),
            "SHA3-256" => Some(DigestAlgorithm::Sha3_256),
            "SHA3-384" => Some(DigestAlgorithm::Sha3_384),
            "SHA3-512" => Some(DigestAlgorithm::Sha3_512),
            _ => None,
        }
    }
}
