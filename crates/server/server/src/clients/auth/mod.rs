//! Authentication of clients: auth packets and SASL.

mod ended_rights;
pub(crate) mod jaas;
mod packets;
mod sasl;
pub(crate) mod sasl_config;
mod user_reload;
mod users;
