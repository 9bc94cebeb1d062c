use proto::ServerId;

use super::Condition;
use crate::drive::Damage;
use crate::world::{Gray, Point};

/// One line of a schedule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Step {
    /// `start 1 2 3`
    Start(Vec<ServerId>),
    /// `elect 3 1 2` starts those of them that are down, and runs until 3 leads and the others
    /// follow it.
    Elect(ServerId, Vec<ServerId>),
    /// `crash 1 kill` keeps what was written, `crash 1 power` only what was synced. The server
    /// stays down.
    Crash { server: ServerId, power: bool },
    /// `wipe 1`: the server stops and gets an empty disk.
    Wipe(ServerId),
    /// `damage 1 log-tail`, or another of [`Damage::ALL`], to the files of a server that is down.
    Damage(ServerId, Damage),
    /// `swap 1`: a server that is down gets the directory of another ensemble.
    Swap(ServerId),
    /// `back-up`: the directories of the running servers are copied.
    BackUp,
    /// `restore 1`: a server that is down gets that copy, with its latest state file.
    Restore(ServerId),
    /// `diverge 1`: a node changes in its tree, and in no other.
    Diverge(ServerId),
    /// `accept-data-loss 1`, on a server that is down.
    AcceptLoss(ServerId),
    /// `recover 1`: `member recover` on a server that is down. The server list stays.
    Recover(ServerId),
    /// `cut 5 1 2`: nothing passes between 5 and the others. `cut 1>2`: nothing from 1 to 2.
    Cut(Vec<(ServerId, ServerId)>),
    /// `resend 1>3`: the last vote arrives again, as on a new connection.
    Resend(ServerId, ServerId),
    /// `reset 3`: its quorum connections are closed.
    Reset(ServerId),
    /// `heal`: everything passes again, also what waited.
    Heal,
    /// `sick 3 hung-disk`, or another of [`Gray::ALL`].
    Sicken(ServerId, Gray),
    /// `cure 3`
    Cure(ServerId),
    /// `pause 5000 1 2 3`: these machines stand still for so many ms.
    Pause(i64, Vec<ServerId>),
    /// `hold log 1`, `hold epoch 1`, `hold ACK 1>3` or another type of packet: whatever comes to
    /// this [`Point`] waits there.
    Hold(Point),
    /// `release POINT`, or `release` for all of them.
    Release(Option<Point>),
    /// `access enable` or `access disable`, on all servers but one like Java's.
    Access { is_enabled: bool },
    /// `snapshot 3`: an operator wants one.
    Snapshot(ServerId),
    /// `transfer 3 to 1` asks server 3 for a leader transfer. `transfer 3 leaving` is what SIGTERM
    /// does before the server stops.
    Transfer { at: ServerId, target: Option<ServerId>, is_leaving: bool },
    /// `close client 0 at 3`: an operator asks that server to close the session of the client.
    CloseSession { client: usize, at: ServerId },
    /// `client 0 at 3`: from now on it connects there and nowhere else.
    Move { client: usize, to: ServerId },
    /// `client 0 silently at 3`: the same, but its old server is not told.
    MoveSilently { client: usize, to: ServerId },
    /// `client 0 create /a /b` asks for one after the other and waits for each answer.
    Client(usize, Vec<ClientAction>),
    /// `client 0 send create /a /b` only asks, one at once after the other.
    Send(usize, Vec<ClientAction>),
    /// `run 500`: ms pass.
    Run(i64),
    /// `run until CONDITION`
    RunUntil(Condition),
    /// `within 5000 CONDITION`: as `run until`, for at most so many ms.
    Within(i64, Condition),
    /// `expect CONDITION`
    Expect(Condition),
}

impl Step {
    /// Whether something goes wrong from here on.
    pub(crate) fn is_trouble(&self) -> bool {
        matches!(self, Step::Crash { .. } | Step::Wipe(_) | Step::Cut(_) | Step::Hold(_))
    }
}

/// What a client has to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ClientAction {
    /// `create /a`
    Create(String),
    /// `own /a` creates it as an ephemeral node.
    Own(String),
    /// `read /a`
    Read(String),
    /// `watch /a` sets a watch with `exists`.
    Watch(String),
    /// `sync`
    Sync,
    /// `close` ends the session.
    Close,
    /// `list 1 2 4`: from now on these servers vote, and no other server is in the list.
    List(Vec<ServerId>),
}
