//! Who has made a request, and what the program's routes may use of the server.

use std::io;
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use admin_types::query::Query;
use admin_types::report::Report;
use axum::http::HeaderMap;
use axum::http::request::Parts;
use config::Config;
use history::{Account, History};
use peer::auth::{Outcome, Rules};
use proto::{AclList, Id, path, perms};
use rbac::{Capability, Login};
use server::control::{
    Attempt, Denial, Entrance, Grant, HttpCaller, Interface, MemberPort, Origin, PASSWORD_POLL,
    Principal, Security, ServerHandle, TooManyAttempts, Verdict,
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
    address: SocketAddr,
    origin: Origin,
    entrance: Entrance,
    security: Security,
    interface: Interface,
    ids: Arc<[Id]>,
    digest: Option<Arc<[u8]>>,
    /// Why the caller was an administrator when the request began.
    grant: Option<Grant>,
}

/// The steps by which the gate identifies and authorizes a caller.
impl Access {
    /// The caller without its credentials.
    pub(super) fn anonymous(
        server: Arc<ServerHandle>,
        caller: &Caller,
        request: &Parts,
        interface: Interface,
    ) -> Self {
        let (address, origin) = credentials::locate(&server, caller, request);
        let mut ids = Rules::initial_ids(address);
        if origin == Origin::Proxy {
            ids.push(Id::new("ip", rbac::PROXY_MARK));
        }
        Access {
            server,
            connection: caller.connection.clone(),
            entrance: caller.entrance,
            security: caller.security,
            address: SocketAddr::new(address, caller.port),
            origin,
            interface,
            ids: ids.into(),
            digest: None,
            grant: None,
        }
    }

    /// Adds the identities of the certificate and of the `Authorization` header.
    pub(super) fn sign_in(&mut self, caller: &Caller, headers: &HeaderMap) -> Result<(), Refusal> {
        let presented = credentials::presented_ids(&self.server, caller);
        self.add_ids(presented.as_deref().unwrap_or_default());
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
                self.add_ids(&ids);
                self.digest = Some(login.into());
                Ok(())
            }
            _ => Ok(()),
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
        self.grant = Capability::GRANTABLE
            .into_iter()
            .find_map(|capability| self.authorize(capability).ok());
    }

    /// Requires the authentication that the server requires of clients.
    pub(crate) fn authenticate(&self) -> Result<(), Denial> {
        self.server.authenticate(self.principal())
    }

    /// Decides by the present ACL of `/` whether the caller has a capability, and logs nothing.
    pub(crate) fn authorize(&self, capability: Capability) -> Result<Grant, Denial> {
        if !self.bypasses_admin_port(capability) {
            return self.server.authorize(self.principal(), capability, self.interface);
        }
        // A site may rely on its closed admin port. So everybody needs the authentication that clients
        // need, and neither an address nor an ACL counts.
        self.server.authenticate_client(self.principal())?;
        let ids = Vec::from_iter(self.ids.iter().filter(|id| id.scheme() != "ip").cloned());
        let login = Principal { ids: &ids, ..self.principal() };
        match self.server.authorize(login, capability, self.interface) {
            Ok(Grant::RootAcl | Grant::OwnMachine | Grant::OpenRoot)
            | Err(Denial::NotLocal | Denial::OnlyNamed | Denial::OtherAccount) => {
                let is_forwarded = self.entrance == Entrance::Member;
                Err(if is_forwarded { Denial::AdminPortClosed } else { Denial::NotNamed })
            }
            outcome => outcome,
        }
    }

    /// A forwarded caller has come to the sender's admin port. It bypasses this server's if that is
    /// closed to callers from such a place. The other accounts of the sender's machine may only observe
    /// through a port on loopback: this server can have data that the sender lacks.
    fn bypasses_admin_port(&self, capability: Capability) -> bool {
        match self.entrance {
            Entrance::HttpPort => false,
            Entrance::ClientPort => true,
            Entrance::Member => {
                let is_hidden = net::is_loopback(&self.config().admin.address);
                let counts_as_local = match self.origin {
                    Origin::ServerAccount => true,
                    Origin::Local => capability == Capability::Observe,
                    Origin::Remote | Origin::Proxy => false,
                };
                self.admin_port() == 0 || is_hidden && !counts_as_local
            }
        }
    }

    /// Refuses a caller who has no capability at all.
    pub(super) fn require_administrator(&self) -> Result<(), Refusal> {
        if self.grant.is_none() {
            self.authorize(Capability::Observe)?;
        }
        Ok(())
    }

    pub(crate) fn entrance(&self) -> Entrance {
        self.entrance
    }

    pub(crate) fn caller(&self) -> HttpCaller {
        HttpCaller {
            address: self.address,
            origin: self.origin,
            ids: self.ids.clone(),
            security: self.security,
        }
    }

    /// Whether a restore by this caller may bring other users, roles and limits.
    pub(crate) fn may_restore_administration(&self) -> bool {
        let access = Access { interface: Interface::Oxkeeper, ..self.clone() };
        access.authorize(Capability::Administer).is_ok()
            || access.authorize(Capability::Restore) == Ok(Grant::Role)
    }

    fn principal(&self) -> Principal<'_> {
        Principal { ids: &self.ids, address: self.address(), origin: self.origin }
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
        self.ids == other.ids && self.origin == other.origin
    }

    /// The caller's IP address.
    pub fn address(&self) -> IpAddr {
        self.address.ip()
    }

    /// The caller's identities, its address among them.
    pub fn ids(&self) -> &Arc<[Id]> {
        &self.ids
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
