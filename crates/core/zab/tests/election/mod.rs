//! Elections among servers with instant message delivery, and single elections with scripted
//! inputs.

mod cluster;
mod ensembles;
mod one_server;
mod oracle;
