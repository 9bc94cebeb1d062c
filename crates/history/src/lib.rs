//! The committed changes of a server.
