//! Password hashes: PBKDF2-HMAC-SHA256 of the SHA-256 of `USER:PASSWORD`.

use std::fmt;

use base64::prelude::{BASE64_STANDARD_NO_PAD, Engine};
use proto::Id;
use sha2::{Digest, Sha256};

use crate::USER_SCHEME;
use crate::document::NAME_MAX_BYTES;

/// OWASP's recommendation of 2023.
const ITERATIONS: u32 = 600_000;
/// One stored hash must not occupy a server for minutes.
pub(crate) const ITERATIONS_MAX: u32 = 10_000_000;

/// A digest login. A connection keeps it instead of the password, to be checked against passwords
/// that are set later.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Login {
    user: Box<str>,
    secret: [u8; 32],
}

/// A stored password.
#[derive(Clone, PartialEq, Eq)]
pub struct Password {
    /// It also tells this password from all others.
    pub salt: [u8; 16],
    pub(crate) iterations: u32,
    pub(crate) hash: [u8; 32],
    /// On the servers' wall clocks.
    pub expires_ms: Option<i64>,
}

impl Login {
    /// From `USER:PASSWORD`; `None` if no user can have that name.
    pub fn new(credentials: &[u8]) -> Option<Self> {
        let user = credentials.split(|byte| *byte == b':').next()?;
        let user = str::from_utf8(user).ok().filter(|user| user.len() <= NAME_MAX_BYTES)?;
        Some(Login { user: user.into(), secret: Sha256::digest(credentials).into() })
    }

    pub fn user(&self) -> &str {
        &self.user
    }

    fn hash(&self, salt: &[u8], iterations: u32) -> [u8; 32] {
        pbkdf2::pbkdf2_hmac_array::<Sha256, 32>(&self.secret, salt, iterations)
    }
}

impl Password {
    /// It is slow on purpose. `salt` must be random.
    pub fn new(login: &Login, salt: [u8; 16], expires_ms: Option<i64>) -> Self {
        Password::with_iterations(login, salt, ITERATIONS, expires_ms)
    }

    /// As [`Password::new`], at another cost.
    pub fn with_iterations(
        login: &Login,
        salt: [u8; 16],
        iterations: u32,
        expires_ms: Option<i64>,
    ) -> Self {
        Password { salt, iterations, hash: login.hash(&salt, iterations), expires_ms }
    }

    /// As slow as [`Password::new`].
    pub fn matches(&self, login: &Login) -> bool {
        let hash = login.hash(&self.salt, self.iterations);
        hash.iter().zip(self.hash).fold(0, |differs, (a, b)| differs | (a ^ b)) == 0
    }

    pub fn is_valid_at(&self, wall_ms: i64) -> bool {
        self.expires_ms.is_none_or(|expires_ms| wall_ms < expires_ms)
    }

    /// The identity of a connection that has logged in as `user` with this password.
    pub fn id(&self, user: &str) -> Id {
        Id::new(USER_SCHEME, &format!("{user}:{}", BASE64_STANDARD_NO_PAD.encode(self.salt)))
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").finish_non_exhaustive()
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Password").field("expires_ms", &self.expires_ms).finish_non_exhaustive()
    }
}
