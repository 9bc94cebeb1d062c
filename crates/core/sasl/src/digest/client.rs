use super::directives::{Directives, quoted};
use super::hash::{DigestInput, NONCE_COUNT, constant_time_eq, nonce};
use crate::{Credentials, Error, RANDOM_BYTES, Service};

/// Java's limit for a challenge.
const CHALLENGE_MAX_BYTES: usize = 2048;

/// The client side of DIGEST-MD5. Its initial token is empty.
#[derive(Debug)]
pub struct DigestClient {
    service: Service,
    credentials: Credentials,
    cnonce: String,
    step: Step,
}

#[derive(Debug)]
enum Step {
    Initial,
    /// The response is sent; this is the expected `rspauth`.
    AwaitingConfirmation(String),
    Finished,
}

impl DigestClient {
    /// Starts an exchange. The random bytes must not be reused.
    pub fn new(service: Service, credentials: Credentials, random: [u8; RANDOM_BYTES]) -> Self {
        DigestClient { service, credentials, cnonce: nonce(random), step: Step::Initial }
    }

    /// Processes the server's token and returns the response; `None` once authentication is
    /// complete.
    ///
    /// # Errors
    /// When the token is malformed or the server fails to authenticate itself.
    pub fn answer(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        if message.len() > CHALLENGE_MAX_BYTES {
            return Err(Error::TooLong(message.len()));
        }
        let directives = Directives::parse(message)?;
        match std::mem::replace(&mut self.step, Step::Finished) {
            Step::Initial => self.respond(&directives).map(Some),
            Step::AwaitingConfirmation(wanted)
                if constant_time_eq(directives.require("rspauth")?, wanted.as_bytes()) =>
            {
                Ok(None)
            }
            Step::AwaitingConfirmation(_) => {
                Err(Error::UnprovenServer(self.credentials.user.clone()))
            }
            Step::Finished => Err(Error::Finished),
        }
    }

    fn respond(&mut self, directives: &Directives) -> Result<Vec<u8>, Error> {
        let is_utf8 = directives.get("charset")?.is_some();
        check(directives, "charset", "utf-8")?;
        directives.require("algorithm")?;
        check(directives, "algorithm", "md5-sess")?;
        if let Some(offered) = directives.get("qop")?
            && !offered.split(|byte| matches!(byte, b',' | b' ' | b'\t')).any(|qop| qop == b"auth")
        {
            return Err(unexpected("qop", offered, "auth"));
        }
        let server_nonce = directives.require("nonce")?;
        // Of several realms, Java takes the first.
        let realm = directives.all("realm").next().unwrap_or_default();
        let realm = String::from_utf8_lossy(realm);
        let user = &self.credentials.user;
        let uri = self.service.uri();
        let input = DigestInput {
            user,
            realm: &realm,
            password: &self.credentials.password,
            nonce: server_nonce,
            cnonce: self.cnonce.as_bytes(),
            acting_as: Some(user.as_bytes()),
            uri: &uri,
            is_utf8,
        };
        let mut message = String::new();
        if is_utf8 {
            message.push_str("charset=utf-8,");
        }
        message.push_str(&format!("username=\"{}\",", quoted(user)));
        if !realm.is_empty() {
            message.push_str(&format!("realm=\"{}\",", quoted(&realm)));
        }
        message.push_str(&format!(
            "nonce=\"{}\",nc={},cnonce=\"{}\",digest-uri=\"{uri}\",maxbuf=65536,response={},\
             qop=auth,authzid=\"{}\"",
            quoted(&String::from_utf8_lossy(server_nonce)),
            String::from_utf8_lossy(NONCE_COUNT),
            self.cnonce,
            input.client_response(),
            quoted(user),
        ));
        self.step = Step::AwaitingConfirmation(input.rspauth());
        Ok(message.into_bytes())
    }
}

/// Checks that a directive is absent or has the wanted value.
fn check(directives: &Directives, name: &'static str, wanted: &str) -> Result<(), Error> {
    match directives.get(name)? {
        Some(got) if got != wanted.as_bytes() => Err(unexpected(name, got, wanted)),
        _ => Ok(()),
    }
}

fn unexpected(name: &'static str, got: &[u8], expected: &str) -> Error {
    let got = String::from_utf8_lossy(got).into_owned();
    Error::Unexpected { name, got, expected: expected.to_owned() }
}
