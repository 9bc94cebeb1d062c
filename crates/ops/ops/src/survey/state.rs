//! Reads what one server, Oxkeeper or Java, tells about itself on its client port.

use admin_types::members::{Role, Roster, Standing};
use client::{Client, Zxid};
use futures_util::future::join;
use net::{Srvr, names_oxkeeper};

use super::AskError;

/// What a server says about itself.
#[derive(Debug, Clone, Default)]
pub struct ServerState {
    /// [`Role::Unknown`] if the answer is not that of a ZooKeeper server.
    pub role: Role,
    pub zxid: Option<Zxid>,
    /// The release, without the time of its build.
    pub version: Option<String>,
    /// `None` from Java and from earlier releases.
    pub standing: Option<Standing>,
    /// How many followers a leader without a standing counts in `mntr`.
    pub synced_followers: Option<usize>,
    /// How often a voter without a standing has synced its log, by `mntr`.
    pub log_syncs: Option<u64>,
    /// Its own server list. A server without a standing tells it in `conf`.
    pub roster: Option<Roster>,
    /// The whole answer to `srvr`.
    pub text: String,
}

impl ServerState {
    /// Reads an answer to `srvr`.
    pub fn parse(text: String) -> Self {
        let srvr = Srvr(&text);
        if let Some(standing) = Standing::parse(&text) {
            return ServerState { text, ..standing.into() };
        }
        ServerState {
            role: Role::of(&srvr),
            zxid: srvr.zxid().map(Zxid),
            version: srvr.version().map(release),
            text,
            ..ServerState::default()
        }
    }

    /// Its `myid`, if it tells that.
    pub fn id(&self) -> Option<i64> {
        let is_member = self.role != Role::Standalone;
        self.standing.as_ref().filter(|_| is_member).map(|standing| standing.id)
    }

    /// Whether the server is known to be Apache's. One that does not serve tells no version.
    pub fn is_java(&self) -> bool {
        self.version.as_ref().is_some_and(|version| !names_oxkeeper(version))
    }
}

impl From<Standing> for ServerState {
    fn from(standing: Standing) -> Self {
        ServerState {
            role: standing.role.clone(),
            zxid: standing.zxid,
            version: standing.version.as_deref().map(release),
            roster: Some(standing.roster.clone()).filter(|it| !it.voters.is_empty()),
            standing: Some(standing),
            ..ServerState::default()
        }
    }
}

fn release(version: &str) -> String {
    const CHARS_MAX: usize = 100;
    version.split(',').next().unwrap_or_default().chars().take(CHARS_MAX).collect()
}

/// Asks a server for all that it tells. `ask` sends it a four-letter word.
pub async fn state_of<F: Future<Output = Result<String, AskError>>>(
    ask: impl Fn(String) -> F,
) -> Result<ServerState, AskError> {
    let mut state = ServerState::parse(ask("srvr".to_owned()).await?);
    // Java may reset a connection that has unread bytes, so it gets no argument once it is known.
    if state.role != Role::Unknown && !state.is_java() {
        let word = format!("srvr{}", Standing::ARGUMENT.escape_ascii());
        let detailed = ask(word).await.map(ServerState::parse);
        state = detailed.ok().filter(|it| it.role != Role::Unknown).unwrap_or(state);
    }
    if matches!(state.role, Role::Leader | Role::Follower) && state.standing.is_none() {
        let (metrics, settings) = join(ask("mntr".to_owned()), ask("conf".to_owned())).await;
        let (metrics, settings) = (metrics.unwrap_or_default(), settings.unwrap_or_default());
        state.roster = Some(Roster::parse(settings.lines())).filter(|it| !it.voters.is_empty());
        state.synced_followers = Srvr(&metrics).number("zk_synced_followers");
        state.log_syncs = Srvr(&metrics).number("zk_cnt_fsynctime");
    }
    Ok(state)
}

/// The low byte of the id of the server that made the session of `client`, which is the top byte of
/// the session id. `None` without a session.
pub fn server_id_of(client: &Client) -> Option<i64> {
    let session = client.session().id.0;
    (session != 0).then_some((session >> 56) & 0xff)
}
