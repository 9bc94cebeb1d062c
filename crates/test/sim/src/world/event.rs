use peer::{ConnId, Input};
use proto::ServerId;

/// Something that will happen.
#[derive(Debug)]
pub(super) enum Event {
    /// A server's timer may be due.
    Timer(ServerId, u32),
    /// Something reaches a server.
    Input(ServerId, u32, Box<Input>),
    /// The newest notification between two servers arrives.
    Vote { from: ServerId, to: ServerId },
    /// The next message of a lane between servers arrives.
    Deliver { link: u64, channel: usize },
    /// A learner tries to connect.
    Connect { from: ServerId, role: u64, leader: ServerId, attempt: u32 },
    /// One end of a link notices that it is closed.
    Gone { at: ServerId, link: u64 },
    /// What was being written is done.
    LogDone(ServerId, u32),
    /// An epoch file is written.
    EpochDone(ServerId, u32),
    /// Look whether a server has finished with its disk.
    Drained(ServerId, u32),
    /// The next nodes of a snapshot are written.
    SnapshotStep(ServerId, u32),
    /// A server sends the next slice of a connection's output.
    Send(ServerId, ConnId),
    /// The read barrier of a client connection has ended.
    Resume(ServerId, ConnId),
    /// A client does something.
    Client(usize),
    /// What a client sent arrives, or what a server sent.
    Frame { wire: u64, channel: usize },
    /// The oracle of two voters updates its grant.
    Oracle,
    /// Something goes wrong.
    Fault,
    /// All servers lose power while a list is proposed.
    InterruptReconfig,
    /// A full disk has room again.
    DiskSpaceFreed(ServerId),
    /// A starved server is paused again.
    Starve(ServerId),
    /// A gray failure ends.
    Cure(ServerId),
    /// A partition ends.
    Heal(Vec<(ServerId, ServerId)>),
    /// A server starts.
    Start(ServerId),
}
