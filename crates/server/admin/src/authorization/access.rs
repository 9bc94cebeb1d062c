//! Who has made a request, and what the program's routes may use of the server.

use std::io;
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use admin_types::query::Query;
use admin_types::report::Report;
use admin_types::token;
use axum::http::HeaderMap;
use config::Config;
use history::{Account, History};
use peer::auth::{Outcome, Rules};
use proto::{AclList, Id, path, perms};
use rbac::{Capability, Login};
use server::control::{
    Attempt, Denial, Entrance, Grant, HttpCaller, MemberPort, PASSWORD_POLL, Principal, Security,
    ServerHandle, TooManyAttempts, Verdict, token_id,
};

use super::credentials::{self, Credentials, CredentialsError};
use super::gate::Action;
use super::refusal::Refusal;
use crate::changes;
use crate::context::Caller;
use crate::http::connections::{Connection, Pin};
use crate::http::route_error::RouteError;
use crate::http::slots::Holder;

/// How long a request waits for the hashes of others from its address.
const HASH_WAIT_MAX: Duration = Duration::from_secs(30);

/// The caller of a route. It is among the extensions of each request.
#[derive(Clone)]
pub struct Access {
    server: Arc<ServerHandle>,
    connection: Connection,
    is_endless: Arc<AtomicBool>,
    address: SocketAddr,
    is_same_machine: bool,
    entrance: Entrance,
    security: Security,
    ids: Arc<[Id]>,
    digest: Option<Arc<[u8]>>,
    /// Where the identities that `digest` has given begin in `ids`.
    digest_ids_start: usize,
    /// Why the caller was an administrator when the request began.
    grant: Option<Grant>,
}

/// The steps by which the gate identifies and authorizes a caller.
impl Access {
    /// The caller without its credentials.
    pub(super) fn anonymous(
        server: Arc<ServerHandle>,
        caller: &Caller,
        headers: &HeaderMap,
    ) -> Self {
        let address = credentials::locate(&server, caller, headers);
        Access {
            server,
            connection: caller.connection.clone(),
            is_endless: caller.is_endless.clone(),
            entrance: caller.entrance,
            security: caller.security,
            address: SocketAddr::new(address, caller.port),
            is_same_machine: net::is_same_machine(caller.address, caller.own.ip()),
            ids: Rules::initial_ids(address).into(),
            digest: None,
            digest_ids_start: usize::MAX,
            grant: None,
        }
    }

    /// Adds the identities of the certificate, the token, a browser's session and the `Authorization` header.
    pub(super) fn sign_in(&mut self, caller: &Caller, headers: &HeaderMap) -> Result<(), Refusal> {
        let presented = credentials::presented_ids(&self.server, caller);
        self.add_ids(presented.as_deref().unwrap_or_default());
        self.check_token(caller, headers)?;
        self.check_browser(headers)?;
        match (credentials::from_headers(headers).map_err(Refusal::Credentials)?, presented) {
            (Credentials::Certificate, Err(why)) => {
                Err(Refusal::Credentials(CredentialsError::Certificate(why.clone())))
            }
            (Credentials::Digest(login), _) => {
                let outcome =
                    self.server.rules().authenticate("digest", Some(&login), self.address());
                let Outcome::Accepted(ids) = outcome else {
                    return Err(Refusal::Credentials(CredentialsError::DigestDisabled));
                };
                self.digest_ids_start = self.ids.len();
                self.add_ids(&ids);
                self.digest = Some(login.into());
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn check_browser(&mut self, headers: &HeaderMap) -> Result<(), Refusal> {
        let Some(secret) = headers.get(credentials::BROWSER_HEADER) else { return Ok(()) };
        let ids = self.server.browsers().ids(secret.to_str().unwrap_or_default(), Instant::now());
        self.add_ids(&ids.ok_or(Refusal::Credentials(CredentialsError::BrowserSessionEnded))?);
        Ok(())
    }

    fn check_token(&mut self, caller: &Caller, headers: &HeaderMap) -> Result<(), Refusal> {
        let Some(shown) = headers.get(token::HEADER) else { return Ok(()) };
        let has_login = headers.contains_key(axum::http::header::AUTHORIZATION)
            || self.ids.iter().any(|id| id.scheme() != "ip");
        match self.server.check_token(shown.to_str().unwrap_or_default(), caller.own) {
            token::Verdict::Right => {
                self.add_ids(&[token_id()]);
                Ok(())
            }
            token::Verdict::Outdated => Err(Refusal::OutdatedProof),
            // Behind a proxy, a command's proof is for another address. Its login may still count.
            token::Verdict::Wrong if has_login => Ok(()),
            token::Verdict::Wrong => Err(Refusal::Credentials(CredentialsError::WrongToken)),
        }
    }

    fn add_ids(&mut self, more: &[Id]) {
        self.ids = [&self.ids, more].concat().into();
    }

    /// Adds the identity of a user's password. Returns whether it is right, if that is enforced.
    pub(super) async fn check_password(&mut self) -> Result<Option<bool>, TooManyAttempts> {
        let login = self.digest.as_deref().filter(|_| !self.principal().is_super_user());
        let Some(login) = login.and_then(Login::new) else { return Ok(None) };
        let server = self.server.clone();
        let began = Instant::now();
        let is_in_force = || server.rules().access.table().is_in_force(login.user());
        loop {
            match server.check_password(self.principal(), &login) {
                Verdict::NoUser => return Ok(None),
                Verdict::Pending if began.elapsed() > HASH_WAIT_MAX => return Err(TooManyAttempts),
                Verdict::Pending => tokio::time::sleep(PASSWORD_POLL).await,
                Verdict::Right(id) => {
                    self.add_ids(&[id]);
                    return Ok(is_in_force().then_some(true));
                }
                Verdict::Wrong => {
                    server.rules().record_refusal(&self.ids, "login", None);
                    return Ok(is_in_force().then_some(false));
                }
            }
        }
    }

    /// Counts a wrong password. Returns how long the request must wait.
    pub(super) fn throttle_login(
        &self,
        is_right: Option<bool>,
    ) -> Result<Duration, TooManyAttempts> {
        self.server.throttle_login(self.principal(), is_right)
    }

    pub(super) fn note_grant(&mut self) {
        self.grant = self.any_grant();
    }

    /// Requires the authentication that the server requires of clients.
    pub(crate) fn authenticate(&self) -> Result<(), Denial> {
        self.server.authenticate(self.principal())
    }

    /// Requires a login that the server can verify.
    pub(crate) fn admit_to_nodes(&self) -> Result<(), Denial> {
        self.server.admit_to_nodes(self.principal())
    }

    /// Decides whether the caller has a capability now, and logs nothing.
    pub(crate) fn authorize(&self, capability: Capability) -> Result<Grant, Denial> {
        if !self.bypasses_admin_port() {
            return self.server.authorize(self.principal(), capability);
        }
        // A site may rely on its closed admin port. So everybody needs the authentication that clients
        // need, and the ACL of `/` does not count.
        self.server.authenticate_client(self.principal())?;
        match self.server.authorize(self.principal(), capability)? {
            Grant::RootAcl | Grant::OpenRoot if self.entrance == Entrance::Member => {
                Err(Denial::AdminPortClosed)
            }
            Grant::RootAcl | Grant::OpenRoot => Err(Denial::NotAdministrator),
            grant => Ok(grant),
        }
    }

    /// A forwarded caller has come to the sender's admin port. It bypasses this server's if that is
    /// closed to other machines.
    fn bypasses_admin_port(&self) -> bool {
        match self.entrance {
            Entrance::HttpPort => false,
            Entrance::ClientPort => true,
            Entrance::Member => {
                self.admin_port() == 0 || net::is_loopback(&self.config().admin.address)
            }
        }
    }

    /// Why the caller is an administrator now, if it has any capability.
    fn any_grant(&self) -> Option<Grant> {
        Capability::GRANTABLE.into_iter().find_map(|capability| self.authorize(capability).ok())
    }

    /// Refuses a caller who has no capability at all.
    pub(crate) fn require_administrator(&self) -> Result<(), Refusal> {
        if self.any_grant().is_none() {
            self.authorize(Capability::Observe)?;
        }
        Ok(())
    }

    pub(crate) fn entrance(&self) -> Entrance {
        self.entrance
    }

    pub(crate) fn caller(&self) -> HttpCaller {
        HttpCaller { address: self.address, ids: self.ids.clone(), security: self.security }
    }

    /// This caller as if it had not shown the token.
    pub(crate) fn without_token(self) -> Self {
        let ids = self.ids.iter().filter(|id| **id != token_id()).cloned().collect();
        Access { ids, ..self }
    }

    /// Whether both ends of the connection are on this machine, which gives no right.
    pub(crate) fn is_same_machine(&self) -> bool {
        self.is_same_machine
    }

    /// Lets the response end as soon as the caller has closed its sending side.
    pub(crate) fn end_with_input(&self) {
        self.is_endless.store(true, Relaxed);
    }

    fn principal(&self) -> Principal<'_> {
        Principal { ids: &self.ids, address: self.address() }
    }

    pub(crate) fn attempt(&self, capability: Capability, operation: &'static str) -> Attempt<'_> {
        // As in the audit line of a client's reconfig.
        let znode = (operation == "reconfig").then_some(path::CONFIG);
        Attempt { caller: self.principal(), session: None, capability, operation, znode }
    }

    pub(crate) fn grant(&self) -> Option<Grant> {
        self.grant
    }

    pub(crate) fn holder(&self) -> Holder {
        Holder { source: self.principal().source(), grant: self.grant }
    }

    pub(crate) fn pin(&self) -> Pin {
        self.connection.pin()
    }

    pub(crate) fn server(&self) -> &Arc<ServerHandle> {
        &self.server
    }
}

impl Access {
    /// Whether a connection that `other` has opened can stand for this caller.
    pub fn is_same_caller(&self, other: &Access) -> bool {
        self.ids == other.ids
    }

    /// The caller's IP address.
    pub fn address(&self) -> IpAddr {
        self.address.ip()
    }

    /// The caller's identities, its address among them.
    pub fn ids(&self) -> &Arc<[Id]> {
        &self.ids
    }

    /// The identities that the password in this request has given, without those of a link.
    pub(crate) fn password_ids(&self) -> &[Id] {
        self.ids.get(self.digest_ids_start..).unwrap_or_default()
    }

    /// `USER:PASSWORD`, if the caller has sent that.
    pub fn digest_credentials(&self) -> Option<&[u8]> {
        self.digest.as_deref()
    }

    /// Opens a client connection that has the caller's address and identities.
    ///
    /// # Errors
    /// If a limit of connections is reached.
    pub fn connect(&self) -> io::Result<TcpStream> {
        self.server.connect_as(self.caller())
    }

    /// Whether the caller may read the node at `path`, if it has this ACL.
    pub fn may_read(&self, path: &str, acl: &AclList) -> bool {
        self.server.rules().allows(path, acl, perms::READ, &self.ids)
    }

    /// The account for all that the caller's requests hold.
    pub fn memory(&self) -> Account {
        self.server.memory_account(self.principal(), self.grant)
    }

    /// Whether the server takes reads and writes.
    pub fn is_serving(&self) -> bool {
        self.server.status().is_serving() && !self.server.status().is_read_only()
    }

    /// Checks a capability again, for work that begins after a wait, during which the route's
    /// capability may have been lost.
    pub(crate) fn require(&self, capability: Capability) -> Result<(), RouteError> {
        self.authorize(capability)
            .map(drop)
            .map_err(|denial| Refusal::from(denial).into_error(true))
    }

    /// The server's configuration.
    pub fn config(&self) -> &Config {
        self.server.config()
    }

    /// The size limit of a request to this server (`jute.maxbuffer`).
    pub fn request_max_bytes(&self) -> usize {
        self.config().limits.jute_max_buffer_bytes as usize
    }

    /// The port that the request came to.
    pub fn admin_port(&self) -> u16 {
        self.server.admin_port()
    }

    /// The client ports of all members, or of the standalone server. It blocks.
    pub fn member_ports(&self) -> Vec<MemberPort> {
        self.server.member_ports()
    }

    /// The load on this server, for an administrator. It blocks.
    ///
    /// # Errors
    /// The response that refuses the request.
    pub fn load_report(&self, query: &Query) -> Result<Report, RouteError> {
        self.require(Capability::Observe).map(|()| self.server.load_report(query))
    }

    /// Sets this server's threshold of slow requests, for an administrator.
    ///
    /// # Errors
    /// The response that refuses the request.
    pub fn set_slow_threshold(&self, threshold_ms: u32) -> Result<Action, RouteError> {
        self.require(Capability::Operate)?;
        self.server.set_slow_threshold(threshold_ms);
        Ok(Action::Done(format!("{threshold_ms} ms")))
    }

    /// The unfiltered history and the directory of its snapshots, for an administrator.
    ///
    /// # Errors
    /// The response that refuses the request.
    pub fn history(&self) -> Result<(&Arc<History>, &Path), RouteError> {
        self.require(Capability::Restore)?;
        changes::require_enabled(&self.server).map_err(|error| error.with("code", "disabled"))?;
        Ok((self.server.history(), self.server.snap_dir()))
    }
}
