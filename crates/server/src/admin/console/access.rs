//! Who has made a request of the API, and what the program's routes may use of the server.

use std::io;
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;

use axum::http::header::AUTHORIZATION;
use axum::http::{HeaderMap, StatusCode};
use base64::prelude::{BASE64_STANDARD, Engine};
use config::Config;
use history::History;
use peer::auth::{Outcome, Rules};
use proto::{AclList, Id};
use tenancy::query::Query;
use tenancy::report::Report;
use tls::rustls::ClientConfig;

use crate::admin::context::Caller;
use crate::admin::handle::ServerHandle;
use crate::admin::route_error::RouteError;
use crate::admin::{auth, changes, member_list};
use crate::status::State;

/// Far more than any real credentials, and far less than a request to the leader may carry.
const CREDENTIALS_MAX_BYTES: usize = 4096;

/// The caller of an API route. It is among the extensions of each request.
#[derive(Clone)]
pub struct Access {
    server: Arc<ServerHandle>,
    address: SocketAddr,
    ids: Arc<[Id]>,
    digest: Option<Arc<[u8]>>,
}

/// Where a member of the ensemble serves clients.
#[derive(Debug, Clone)]
pub struct MemberPort {
    /// `myid`; 0 for a standalone server.
    pub id: i64,
    /// Whether it is this server.
    pub is_own: bool,
    /// A name or an address.
    pub host: String,
    /// `None` if it is not known.
    pub port: Option<u16>,
    /// For a secure port, with this server's own certificate.
    pub tls: Option<Arc<ClientConfig>>,
}

impl Access {
    pub(super) fn new(
        server: Arc<ServerHandle>,
        caller: &Caller,
        headers: &HeaderMap,
    ) -> Result<Self, RouteError> {
        let caller = caller.forwarded(&server, headers);
        let mut ids = Rules::initial_ids(caller.address);
        ids.extend_from_slice(auth::presented_ids(&server, &caller));
        let digest = digest_credentials(headers)?;
        if let Some(credentials) = &digest {
            match server.rules().authenticate("digest", Some(credentials), caller.address) {
                Outcome::Accepted(more) => ids.extend(more),
                _ => return Err(unauthorized("this server has digest authentication disabled")),
            }
        }
        let address = SocketAddr::new(caller.address, caller.port);
        Ok(Access { server, address, ids: ids.into(), digest: digest.map(Arc::from) })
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
        self.server.connect_as(self.address, self.ids.clone())
    }

    /// Whether this ACL lets the caller read.
    pub fn may_read(&self, acl: &AclList) -> bool {
        self.server.rules().may_read(acl, &self.ids)
    }

    /// Whether the server takes reads and writes.
    pub fn is_serving(&self) -> bool {
        self.server.status().is_serving() && !self.server.status().is_read_only()
    }

    /// Requires all permissions on the root.
    ///
    /// # Errors
    /// The response.
    pub fn require_administrator(&self) -> Result<(), RouteError> {
        // A server that is loading has an empty tree, whose root is open to everyone.
        if self.server.status().state() == State::Starting {
            return Err(history::Error::NotServing.into());
        }
        auth::authorize(&self.server, &self.ids).map_err(|_| {
            not_administrator(match auth::is_super_user_only(&self.server) {
                true => "this needs an administrator: sign in as the super user",
                false => "this needs an administrator: sign in with all permissions on /",
            })
        })
    }

    /// As [`Self::require_administrator`], for what the client port does not offer. An open root
    /// makes everybody an administrator, so it counts only on this machine.
    pub(super) fn require_operator(&self) -> Result<(), RouteError> {
        self.require_administrator()?;
        let is_super = self.ids.iter().any(|id| id.scheme() == "super");
        if self.is_root_open() && !is_super && !self.address().is_loopback() {
            return Err(not_administrator(
                "/ is open to everybody, so this is accepted only from the server's own machine. \
                 Sign in as the super user, or give / an ACL",
            ));
        }
        Ok(())
    }

    pub(super) fn is_root_open(&self) -> bool {
        auth::authorize(&self.server, &[]).is_ok()
    }

    /// The server's configuration.
    pub fn config(&self) -> &Config {
        self.server.config()
    }

    /// The most that a request to this server may have.
    pub fn request_max_bytes(&self) -> usize {
        self.server.history().files().limits.max_buffer_bytes
    }

    /// The port that the request came to.
    pub fn admin_port(&self) -> u16 {
        self.server.admin_port().get().copied().unwrap_or_default()
    }

    /// All members, or the standalone server. It blocks.
    pub fn member_ports(&self) -> Vec<MemberPort> {
        member_list::ports(&self.server)
    }

    /// The load on this server, for an administrator. It blocks.
    ///
    /// # Errors
    /// The response.
    pub fn load_report(&self, query: &Query) -> Result<Report, RouteError> {
        self.require_administrator().map(|()| self.server.load_report(query))
    }

    /// The unfiltered history and the directory of its snapshots, for an administrator.
    ///
    /// # Errors
    /// The response.
    pub fn history(&self) -> Result<(&Arc<History>, &Path), RouteError> {
        self.require_administrator()?;
        changes::require_enabled(&self.server).map_err(|it| it.with("code", "disabled"))?;
        Ok((self.server.history(), self.server.snap_dir()))
    }
}

fn digest_credentials(headers: &HeaderMap) -> Result<Option<Vec<u8>>, RouteError> {
    let Some(value) = headers.get(AUTHORIZATION) else { return Ok(None) };
    let text = str::from_utf8(value.as_bytes()).unwrap_or_default();
    let (scheme, rest) = text.split_once(' ').unwrap_or((text, ""));
    let credentials = match &*scheme.to_ascii_lowercase() {
        // These identities come with the connection.
        "ip" | "x509" => return Ok(None),
        "digest" => Some(rest.as_bytes().to_vec()),
        "basic" => BASE64_STANDARD.decode(rest.trim()).ok(),
        _ => None,
    };
    // Without the colon, a password would be taken for a user's name, and be logged.
    let is_valid = |it: &Vec<u8>| it.contains(&b':') && it.len() <= CREDENTIALS_MAX_BYTES;
    credentials.filter(is_valid).map(Some).ok_or_else(|| {
        unauthorized("the Authorization header must be `digest USER:PASSWORD` or `Basic BASE64`")
    })
}

fn unauthorized(text: &str) -> RouteError {
    RouteError::new(StatusCode::UNAUTHORIZED, text)
}

fn not_administrator(text: &str) -> RouteError {
    RouteError::new(StatusCode::FORBIDDEN, text).with("code", "not_administrator")
}
