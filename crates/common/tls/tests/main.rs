//! The integration tests of this crate, in one program so that they are linked once.

mod certificates;
mod client_hostnames;
mod differential;
mod handshake;
mod key_choice;
mod quorum_hosts;
mod renewal;
mod separate_stores;
mod stores;
mod subjects;
