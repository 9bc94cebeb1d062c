//! Quorum SASL: servers authenticate before they exchange votes or packets.

use std::io::{self, ErrorKind, Write as _};
use std::sync::Arc;
use std::time::Instant;

use sasl::Service;
use thiserror::Error;
use tracing::{info, warn};
use zab::wire::{Decoded, QuorumAuthPacket, QuorumAuthStatus};

use super::inbound::Inbound;
use super::member_hosts::MemberHosts;
use super::stream::{HandshakeLimit, Reader, Writer};
use super::tls::{CANCEL_CHECK_INTERVAL, is_timeout};
use credentials::{Authenticator, Identity, IdentityError, ServerStep, Subject};

/// The SASL configuration for incoming and outgoing quorum connections.
#[derive(Debug, Clone)]
pub struct QuorumSasl {
    /// Authenticates incoming connections.
    pub authenticator: Authenticator,
    /// The hosts whose Kerberos principals are accepted.
    pub hosts: Arc<MemberHosts>,
    /// Whether incoming connections must authenticate (`quorum.auth.serverRequireSasl`).
    pub is_required: bool,
    /// The identity for outgoing connections; `None` without `quorum.auth.learnerRequireSasl`.
    pub identity: Option<Identity>,
}

/// Why quorum authentication failed.
#[derive(Debug, Error)]
pub(super) enum AuthError {
    #[error("the connection failed during authentication: {0}")]
    Socket(#[from] io::Error),
    #[error("{0}")]
    Packet(#[from] zab::wire::Error),
    #[error("{0}")]
    Mechanism(#[from] sasl::Error),
    #[error("{0}")]
    Identity(#[from] IdentityError),
    #[error("authentication rejected; check the JAAS files of both servers")]
    Refused,
    #[error("the other server ended the exchange before mutual authentication was complete")]
    TooEarly,
    #[error(
        "it did not authenticate, which quorum.auth.serverRequireSasl requires; check its log, \
         and set quorum.auth.learnerRequireSasl=true there"
    )]
    Missing,
    #[error("{0} may not act as {1}")]
    Impersonation(String, String),
    #[error("{0} is not a member of this ensemble")]
    NotMember(String),
}

impl From<AuthError> for io::Error {
    fn from(error: AuthError) -> Self {
        match error {
            AuthError::Socket(error) => error,
            other => io::Error::other(other),
        }
    }
}

/// A connection during its SASL exchange.
pub(super) struct SaslHandshake<'a> {
    pub(super) inbound: &'a mut Inbound<Reader>,
    pub(super) writing: &'a mut Writer,
    pub(super) limit: &'a HandshakeLimit<'a>,
}

impl QuorumSasl {
    /// Authenticates an outgoing connection, if an identity is configured.
    pub(super) fn authenticate(
        &self,
        mut handshake: SaslHandshake<'_>,
        host: &str,
    ) -> Result<(), AuthError> {
        let Some(identity) = &self.identity else { return Ok(()) };
        let mut client = identity.begin(Service::ENSEMBLE, host)?;
        let mut message = client.first();
        loop {
            handshake.send(QuorumAuthStatus::InProgress, Some(message))?;
            let QuorumAuthPacket { status, token } = handshake.receive()?;
            if status == QuorumAuthStatus::Refused {
                identity.was_refused();
                return Err(AuthError::Refused);
            }
            let answer = client.answer(&token.unwrap_or_default())?;
            match (status, answer) {
                (QuorumAuthStatus::Success, None) => return Ok(()),
                (QuorumAuthStatus::InProgress, Some(answer)) => message = answer,
                _ => return Err(AuthError::TooEarly),
            }
        }
    }

    /// Authenticates an incoming connection. Unless SASL is required a failure is only logged,
    /// which allows enabling it by a rolling restart.
    pub(super) fn admit(&self, mut handshake: SaslHandshake<'_>) -> Result<(), AuthError> {
        if let Some(user) = self.admit_quietly(&mut handshake)? {
            let from = handshake.inbound.stream().remote_address();
            info!("Quorum SASL: {from} authenticated as {user}");
        }
        Ok(())
    }

    /// As [`QuorumSasl::admit`], but returns the authenticated user instead of logging it.
    pub(super) fn admit_quietly(
        &self,
        handshake: &mut SaslHandshake<'_>,
    ) -> Result<Option<String>, AuthError> {
        match self.check(handshake) {
            Ok(user) => return Ok(Some(user)),
            Err(error) if self.is_required => return Err(error),
            Err(AuthError::Missing) => {}
            Err(error) => warn!(
                "Quorum SASL authentication of {} failed: {error}. Accepting it, because \
                 quorum.auth.serverRequireSasl is false",
                handshake.inbound.stream().remote_address()
            ),
        }
        Ok(None)
    }

    fn check(&self, handshake: &mut SaslHandshake<'_>) -> Result<String, AuthError> {
        if !handshake.begins_with_sasl()? {
            return Err(AuthError::Missing);
        }
        let user = self.exchange(handshake);
        if user.is_err() {
            // The other side may have disconnected already.
            let _ = handshake.send(QuorumAuthStatus::Refused, Some(Vec::new()));
        }
        user
    }

    fn exchange(&self, handshake: &mut SaslHandshake<'_>) -> Result<String, AuthError> {
        let mut exchange = self.authenticator.begin(Service::ENSEMBLE)?;
        loop {
            let message = handshake.receive()?.token.unwrap_or_default();
            match exchange.answer(&message)? {
                ServerStep::Challenge(token) => {
                    handshake.send(QuorumAuthStatus::InProgress, Some(token))?
                }
                ServerStep::Accepted { subject, acting_as, token } => {
                    let user = self.member(subject, acting_as)?;
                    handshake.send(QuorumAuthStatus::Success, token)?;
                    return Ok(user);
                }
            }
        }
    }

    /// Checks that an authenticated subject is an ensemble member; returns its name.
    fn member(&self, subject: Subject, acting_as: String) -> Result<String, AuthError> {
        let (name, is_member) = match subject {
            Subject::User(user) => (user, true),
            Subject::Principal(principal) => {
                let is_member = matches!(principal.parts(), [_, host] if self.hosts.contains(host));
                (principal.to_string(), is_member)
            }
        };
        match (name == acting_as, is_member) {
            (true, true) => Ok(name),
            (true, false) => Err(AuthError::NotMember(name)),
            (false, _) => Err(AuthError::Impersonation(name, acting_as)),
        }
    }
}

impl SaslHandshake<'_> {
    fn send(&mut self, status: QuorumAuthStatus, token: Option<Vec<u8>>) -> io::Result<()> {
        let mut packet = Vec::new();
        QuorumAuthPacket { status, token }.encode(&mut packet);
        self.writing.write_all(&packet)
    }

    fn receive(&mut self) -> Result<QuorumAuthPacket, AuthError> {
        let deadline = Instant::now() + self.limit.timeout;
        loop {
            if let Decoded::Whole { value, bytes } =
                QuorumAuthPacket::decode(self.inbound.received())?
            {
                self.inbound.consume(bytes);
                return Ok(value);
            }
            self.fill(deadline)?;
        }
    }

    /// Peeks for a SASL packet. A timeout or end of stream means that there is none.
    fn begins_with_sasl(&mut self) -> io::Result<bool> {
        let deadline = Instant::now() + self.limit.timeout;
        while QuorumAuthPacket::may_begin(self.inbound.received()) {
            if self.inbound.received().len() >= size_of::<i64>() {
                return Ok(true);
            }
            match self.fill(deadline) {
                Err(error) if error.kind() == ErrorKind::ConnectionAborted => return Err(error),
                Err(_) => return Ok(false),
                Ok(()) => {}
            }
        }
        Ok(false)
    }

    /// Reads more bytes, until the deadline or cancellation.
    pub(super) fn fill(&mut self, deadline: Instant) -> io::Result<()> {
        self.inbound.stream().set_read_timeout(Some(CANCEL_CHECK_INTERVAL))?;
        let result = loop {
            match self.inbound.fill() {
                Ok(0) => break Err(ErrorKind::UnexpectedEof.into()),
                Ok(_) => break Ok(()),
                Err(error) if !is_timeout(&error) => break Err(error),
                Err(_) if !(self.limit.is_wanted)() => {
                    break Err(ErrorKind::ConnectionAborted.into());
                }
                Err(_) if Instant::now() >= deadline => break Err(ErrorKind::TimedOut.into()),
                Err(_) => {}
            }
        };
        self.inbound.stream().set_read_timeout(None)?;
        result
    }
}
