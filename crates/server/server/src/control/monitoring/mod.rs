//! What monitoring reads from a running server, through four-letter words and over HTTP alike.

pub(crate) mod counters;
pub(super) mod environment;
pub(super) mod figures;
mod gauges;
pub(super) mod member_ports;
pub(super) mod metrics;
pub(super) mod ports;
pub(super) mod sampler;
mod standing;
