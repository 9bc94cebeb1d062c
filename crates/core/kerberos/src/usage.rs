//! Key usage numbers (RFC 4120, section 7.5.1; RFC 4121, section 2).

/// The pre-authentication timestamp of an AS-REQ.
pub const PA_ENC_TIMESTAMP: u32 = 1;
/// The encrypted part of a ticket.
pub const TICKET: u32 = 2;
/// The encrypted part of an AS-REP.
pub const AS_REP: u32 = 3;
/// The checksum over the body of a TGS-REQ.
pub const TGS_REQ_CHECKSUM: u32 = 6;
/// The authenticator of a TGS-REQ.
pub const TGS_REQ_AUTHENTICATOR: u32 = 7;
/// The encrypted part of a TGS-REP.
pub const TGS_REP: u32 = 8;
/// The authenticator of an AP-REQ.
pub const AUTHENTICATOR: u32 = 11;
/// The encrypted part of an AP-REP.
pub const AP_REP: u32 = 12;
/// Wrap tokens from the service.
pub const ACCEPTOR: u32 = 22;
/// Wrap tokens from the client.
pub const INITIATOR: u32 = 24;
