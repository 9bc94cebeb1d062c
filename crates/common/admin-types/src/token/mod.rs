//! A server's token: a random value in a file that only the server's account can read. Whoever can
//! read it is an administrator.
//!
//! A command does not send the token. It sends a proof that is valid only at the address to which it
//! has connected, so a program that poses as the server cannot use the proof at the real one.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod here;

use std::io::{self, ErrorKind, Read, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

/// The token's file, in `version-2` of `dataDir`.
pub const FILE_NAME: &str = "oxkeeper.token";
/// The HTTP header that carries the token or a proof. The file is one such header, for `curl -H @FILE`.
pub const HEADER: &str = "Oxkeeper-Token";
/// The scheme of the auth packet that carries a proof, and of the identity that it gives.
pub const SCHEME: &str = "token";
/// Far above the length of the file.
const FILE_MAX_BYTES: u64 = 256;

/// The secret of one run of a server.
#[derive(Clone)]
pub struct Token(String);

/// What a server makes of a token or a proof that it is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Right,
    /// It is a proof of another token, as after a restart. The command reads the file again.
    Outdated,
    Wrong,
}

/// Where a server says that its token is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Location {
    /// Tells the server's token from another file at that path, as in another container.
    id: String,
    /// The directory of [`FILE_NAME`].
    pub dir: PathBuf,
}

/// 256 random bits, as text that fits into a header and a URL.
pub fn random_secret() -> io::Result<String> {
    let mut random = [0; 32];
    getrandom::fill(&mut random)?;
    Ok(BASE64_URL_SAFE_NO_PAD.encode(random))
}

impl Token {
    pub fn generate() -> io::Result<Self> {
        random_secret().map(Token)
    }

    /// Writes the file into `dir`. A file that is there is not reused, because others may have it open.
    pub fn write(&self, dir: &Path) -> io::Result<Location> {
        let path = dir.join(FILE_NAME);
        match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        here::create_private(&path)?.write_all(format!("{HEADER}: {}\n", self.0).as_bytes())?;
        Ok(Location { id: self.id(), dir: std::path::absolute(dir)? })
    }

    /// Reads the file in `dir`. A server names the directory, so a link to another file is refused.
    pub fn read(dir: &Path) -> io::Result<Self> {
        let mut text = String::new();
        here::open_without_link(&dir.join(FILE_NAME))?
            .take(FILE_MAX_BYTES)
            .read_to_string(&mut text)?;
        match text.trim_end().split_once(": ") {
            Some((HEADER, secret)) => Ok(Token(secret.to_owned())),
            _ => Err(io::Error::new(ErrorKind::InvalidData, "it is not a server's token")),
        }
    }

    /// Proves this token to the server that listens at `address`.
    pub fn proof(&self, address: SocketAddr) -> String {
        let mac = self.mac(&purpose_of_proof(address)).finalize().into_bytes();
        format!("{}.{}", self.id(), BASE64_URL_SAFE_NO_PAD.encode(mac))
    }

    /// Checks a token or a proof that has arrived on a socket with the local address `address`.
    pub fn check(&self, shown: &str, address: SocketAddr) -> Verdict {
        let expected = self.mac(&purpose_of_proof(address));
        let mac = match shown.split_once('.') {
            Some((id, _)) if id != self.id() => return Verdict::Outdated,
            Some((_, mac)) => BASE64_URL_SAFE_NO_PAD.decode(mac).unwrap_or_default(),
            // Comparing the codes takes the same time wherever two tokens differ.
            None => {
                let mac = Token(shown.to_owned()).mac(&purpose_of_proof(address));
                mac.finalize().into_bytes().to_vec()
            }
        };
        if expected.verify_slice(&mac).is_ok() { Verdict::Right } else { Verdict::Wrong }
    }

    /// A secret for one purpose, which gives away neither the token nor a proof.
    pub fn derive(&self, purpose: &str) -> String {
        let mac = self.mac(&format!("secret for {purpose}")).finalize().into_bytes();
        BASE64_URL_SAFE_NO_PAD.encode(mac)
    }

    fn id(&self) -> String {
        BASE64_URL_SAFE_NO_PAD.encode(&self.mac("id").finalize().into_bytes()[..9])
    }

    fn mac(&self, purpose: &str) -> Hmac<Sha256> {
        let mac = Hmac::new_from_slice(self.0.as_bytes()).expect("a key may have any length");
        mac.chain_update(purpose)
    }
}

fn purpose_of_proof(address: SocketAddr) -> String {
    format!("proof at {} port {}", address.ip().to_canonical(), address.port())
}

/// Omits the secret.
impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Token").finish_non_exhaustive()
    }
}

impl Location {
    pub fn parse(text: &str) -> Option<Self> {
        let (id, dir) = form_urlencoded::parse(text.as_bytes()).next()?;
        Some(Location { id: id.into_owned(), dir: dir.into_owned().into() })
    }

    /// The token, if this account can read it.
    pub fn read(&self) -> Option<Token> {
        let token = Token::read(&self.dir).ok()?;
        (token.id() == self.id).then_some(token)
    }
}

/// One word, for the line of a server's ports.
impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut word = form_urlencoded::Serializer::new(String::new());
        f.write_str(&word.append_pair(&self.id, &self.dir.to_string_lossy()).finish())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(text: &str) -> SocketAddr {
        text.parse().unwrap()
    }

    #[test]
    fn a_proof_counts_only_at_its_address() {
        let token = Token::generate().unwrap();
        let proof = token.proof(address("127.0.0.1:2181"));
        assert!(!proof.contains(&token.0));
        assert_eq!(token.check(&proof, address("[::ffff:127.0.0.1]:2181")), Verdict::Right);
        for other in ["127.0.0.1:2182", "127.0.0.2:2181", "[::1]:2181"] {
            assert_eq!(token.check(&proof, address(other)), Verdict::Wrong, "{other}");
        }
    }

    #[test]
    fn nothing_but_the_token_and_its_proofs_is_right() {
        let [token, earlier] = [(); 2].map(|()| Token::generate().unwrap());
        let own = address("127.0.0.1:2181");
        assert_eq!(token.check(&token.0, own), Verdict::Right);
        assert_eq!(token.check(&earlier.proof(own), own), Verdict::Outdated);
        for wrong in ["", &earlier.0, &token.id(), &format!("{}.", token.id())] {
            assert_eq!(token.check(wrong, own), Verdict::Wrong, "{wrong:?}");
        }
    }

    #[test]
    fn a_location_leads_only_to_its_own_token() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path().join("a b=c&d");
        fs::create_dir(&dir).unwrap();
        let token = Token::generate().unwrap();
        let word = token.write(&dir).unwrap().to_string();
        assert!(!word.contains(' ') && !word.contains(&token.0));
        let location = Location::parse(&word).unwrap();
        assert_eq!(location.read().unwrap().0, token.0);
        Token::generate().unwrap().write(&dir).unwrap();
        assert!(location.read().is_none());
    }

    #[cfg(unix)]
    #[test]
    fn the_file_is_private_and_no_link_is_followed() {
        use std::os::unix::fs::{PermissionsExt, symlink};

        let [own, other] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let file = own.path().join(FILE_NAME);
        fs::write(&file, "left by a crash").unwrap();
        Token::generate().unwrap().write(own.path()).unwrap();
        assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
        symlink(&file, other.path().join(FILE_NAME)).unwrap();
        assert!(Token::read(own.path()).is_ok() && Token::read(other.path()).is_err());
    }
}
