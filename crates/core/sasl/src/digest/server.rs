use super::directives::Directives;
use super::hash::{DigestInput, constant_time_eq, nonce};
use crate::{Error, RANDOM_BYTES, Service, Users};

/// Java's limit for a response.
const RESPONSE_MAX_BYTES: usize = 4096;

/// The server side of DIGEST-MD5.
///
/// ```text
/// Initial ──any token──► Challenged ──response──► Finished
/// ```
///
/// An instance serves one exchange, so a failed attempt leaves no state behind.
#[derive(Debug)]
pub struct DigestServer {
    service: Service,
    nonce: String,
    step: Step,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Initial,
    Challenged,
    Finished,
}

/// The outcome of one step on the server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// The exchange continues with this challenge.
    Challenge(Vec<u8>),
    /// The client is authenticated.
    Accepted {
        /// The authenticated user.
        user: String,
        /// The authorization id; by default the user.
        acting_as: String,
        /// The server's `rspauth`.
        token: Vec<u8>,
    },
}

impl DigestServer {
    /// Starts an exchange. The random bytes must not be reused.
    pub fn new(service: Service, random: [u8; RANDOM_BYTES]) -> Self {
        DigestServer { service, nonce: nonce(random), step: Step::Initial }
    }

    /// Processes a token from the client.
    ///
    /// # Errors
    /// When authentication fails. Every later token fails too.
    pub fn answer(&mut self, message: &[u8], users: &Users) -> Result<Answer, Error> {
        let step = std::mem::replace(&mut self.step, Step::Finished);
        if message.len() > RESPONSE_MAX_BYTES {
            return Err(Error::TooLong(message.len()));
        }
        match step {
            // The content of the initial token is ignored.
            Step::Initial => {
                self.step = Step::Challenged;
                Ok(Answer::Challenge(self.challenge().into_bytes()))
            }
            Step::Challenged => self.check(&Directives::parse(message)?, users),
            Step::Finished => Err(Error::Finished),
        }
    }

    fn challenge(&self) -> String {
        let (realm, nonce) = (self.service.realm(), &self.nonce);
        format!("realm=\"{realm}\",nonce=\"{nonce}\",charset=utf-8,algorithm=md5-sess")
    }

    fn check(&self, directives: &Directives, users: &Users) -> Result<Answer, Error> {
        expect(directives, "charset", "utf-8", Some("utf-8"))?;
        expect(directives, "realm", self.service.realm(), Some(""))?;
        expect(directives, "nonce", &self.nonce, None)?;
        expect(directives, "qop", "auth", Some("auth"))?;
        let uri = text(directives.require("digest-uri")?);
        if !uri.eq_ignore_ascii_case(&self.service.uri()) {
            return Err(unexpected("digest-uri", uri, &self.service.uri()));
        }
        let user = text(directives.require("username")?);
        let response = directives.require("response")?;
        let acting_as = directives.get("authzid")?;
        let password = users.password(&user).ok_or_else(|| Error::UnknownUser(user.clone()))?;
        let input = DigestInput {
            user: &user,
            realm: self.service.realm(),
            password,
            nonce: self.nonce.as_bytes(),
            cnonce: directives.require("cnonce")?,
            acting_as,
            uri: &uri,
            is_utf8: true,
        };
        if !constant_time_eq(response, input.client_response().as_bytes()) {
            return Err(Error::WrongPassword(user));
        }
        let token = format!("rspauth={}", input.rspauth()).into_bytes();
        let acting_as = acting_as.map_or_else(|| user.clone(), text);
        Ok(Answer::Accepted { user, acting_as, token })
    }
}

/// Checks that a directive has the wanted value; `default` applies if it is absent.
fn expect(
    directives: &Directives,
    name: &'static str,
    wanted: &str,
    default: Option<&str>,
) -> Result<(), Error> {
    let got = match (directives.get(name)?, default) {
        (Some(value), _) => text(value),
        (None, Some(default)) => default.to_owned(),
        (None, None) => return Err(Error::Missing(name)),
    };
    if got == wanted { Ok(()) } else { Err(unexpected(name, got, wanted)) }
}

fn unexpected(name: &'static str, got: String, expected: &str) -> Error {
    Error::Unexpected { name, got, expected: expected.to_owned() }
}

fn text(value: &[u8]) -> String {
    String::from_utf8_lossy(value).into_owned()
}
