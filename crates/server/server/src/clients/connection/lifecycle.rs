//! Where a client connection is between its first bytes and its close.

use proto::SessionId;

/// The phase and the session of a connection.
///
/// ```text
///  New ──first frame──► Connecting ──reply from core──► Ready
///   │                                                     │
///   └─four-letter word──► Word              is_closing ◄──┘ after the last reply
/// ```
#[derive(Debug, Default)]
pub(in crate::clients) struct Lifecycle {
    phase: Phase,
    session: Option<SessionId>,
    /// The handshake resumes an existing session.
    renews: bool,
    has_moved: bool,
    is_draining: bool,
    is_closing: bool,
}

/// How far the handshake has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Phase {
    /// No frame has been received yet.
    #[default]
    New,
    /// The core is processing the handshake; further frames wait.
    Connecting,
    /// The session is established.
    Ready,
    /// The client sent a four-letter word.
    Word,
}

impl Lifecycle {
    /// The connection has begun with a four-letter word.
    pub(crate) fn received_word(&mut self) {
        self.phase = Phase::Word;
    }

    /// The connect request goes to the core. `renews` is true if it names an existing session.
    pub(crate) fn received_handshake(&mut self, renews: bool) {
        self.phase = Phase::Connecting;
        self.renews = renews;
    }

    /// The core has accepted the handshake. Returns whether it has created the session.
    #[must_use]
    pub(crate) fn establish(&mut self, session: SessionId) -> bool {
        self.phase = Phase::Ready;
        self.session = Some(session);
        !self.renews
    }

    /// The session has moved to another server.
    pub(crate) fn session_moved(&mut self) {
        self.has_moved = true;
    }

    /// Reads nothing more, and has the connection closed once its output is sent.
    pub(crate) fn close_after_flush(&mut self) {
        self.is_closing = true;
    }

    /// Takes no further frame, so that the connection can be closed with all requests answered.
    pub(crate) fn drain(&mut self) {
        self.is_draining = true;
    }

    /// `None` until the handshake has succeeded.
    pub(crate) fn session(&self) -> Option<SessionId> {
        self.session
    }

    /// Whether the next frame is the handshake.
    pub(crate) fn is_new(&self) -> bool {
        self.phase == Phase::New
    }

    /// Whether the core has yet to answer the handshake.
    pub(crate) fn is_connecting(&self) -> bool {
        self.phase == Phase::Connecting && !self.is_closing
    }

    /// Whether the next frame is a request.
    pub(crate) fn is_ready(&self) -> bool {
        self.phase == Phase::Ready
    }

    /// Whether the connection is for a four-letter word.
    pub(crate) fn is_word(&self) -> bool {
        self.phase == Phase::Word
    }

    /// Whether the core has been sent the handshake, and so must learn of the close.
    pub(crate) fn is_known_to_core(&self) -> bool {
        matches!(self.phase, Phase::Connecting | Phase::Ready)
    }

    /// Whether a frame may be processed now.
    pub(crate) fn takes_frames(&self) -> bool {
        !self.is_closing && !self.is_draining && matches!(self.phase, Phase::New | Phase::Ready)
    }

    /// Whether the session is at another server, so that the next input closes the connection.
    pub(crate) fn has_moved(&self) -> bool {
        self.has_moved
    }

    pub(crate) fn is_draining(&self) -> bool {
        self.is_draining
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.is_closing
    }
}
