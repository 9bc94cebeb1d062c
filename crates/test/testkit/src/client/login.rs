use proto::OpCode;
use sasl::{Credentials, DigestClient, Service};

use super::{Client, Error, Reply, request};

/// The result of a SASL authentication.
#[derive(Debug)]
pub struct Login {
    /// The server's last answer.
    pub reply: Reply,
    /// Whether both sides are authenticated.
    pub is_in: bool,
}

impl Client {
    /// Logs in with DIGEST-MD5.
    ///
    /// # Errors
    /// When the server does not answer. A refusal is an answer.
    pub fn log_in(&mut self, user: &str, password: &str) -> Result<Login, Error> {
        let credentials = Credentials { user: user.to_owned(), password: password.to_owned() };
        let mut side = DigestClient::new(Service::CLIENTS, credentials, [7; 30]);
        let mut said = Vec::new();
        loop {
            let reply = self.ask(OpCode::Sasl, &request::sasl(Some(&said)))?;
            // The token follows its length, which is -1 for none.
            match reply.body.get(4..).map(|token| side.answer(token)) {
                Some(Ok(Some(more))) if reply.header.err == 0 => said = more,
                answer => return Ok(Login { reply, is_in: matches!(answer, Some(Ok(None))) }),
            }
        }
    }
}
