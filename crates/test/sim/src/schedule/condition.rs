use proto::ServerId;
use zab::Epoch;

use crate::world::Point;

/// A fact that holds, or with `not` before it one that does not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Condition {
    pub(crate) fact: Fact,
    pub(crate) wanted: bool,
}

/// Something that can be seen from outside.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Fact {
    /// `3 leads`, `3 leads epoch 2`: it is established.
    Leads(ServerId, Option<Epoch>),
    /// `1 follows 3`: it serves clients with 3 as its leader.
    Follows(ServerId, ServerId),
    /// `1 looks` for a leader.
    Looks(ServerId),
    /// `1 is intact`: it trusts its history, and its tree is right.
    Intact(ServerId),
    /// `1 2 serve`
    Serve(Vec<ServerId>),
    /// `1 2 have /a`, in their trees.
    Have(Vec<ServerId>, String),
    /// `held log 1`: something waits there.
    Held(Point),
    /// `client 0 connected`: it has a session and a server.
    Connected(usize),
    /// `client 0 has connected 2 times`, with a session.
    Connections(usize, usize),
    /// `client 0 has heard 1 events`
    Events(usize, usize),
    /// `client 0 answered`: its last request was, with success.
    Answered(usize),
    /// `client 0 refused`: its last request was answered with an error.
    Refused(usize),
}
