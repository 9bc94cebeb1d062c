//! The admin server: the HTTP ports of a server. It sees the server only through
//! [`server::control`]. Start at [`AdminServer::start`].
//!
//! The admin server has its own thread. Commands can block, so they run on a small thread pool;
//! client requests never wait for them. `router` declares what each route requires of its caller,
//! and `authorization` enforces it. Requests also arrive through the client ports, and from other
//! members.
//!
//! | path | answer |
//! | --- | --- |
//! | `/commands`, `/commands/<name>` | `commands`; the prefix is `admin.commandURL` |
//! | `/livez`, `/readyz` | `diagnostics::health`: 200, or 503 with the reason |
//! | `/ports` | `diagnostics::ports`: the other ports of this server |
//! | `/metrics` | `diagnostics::metrics`: the page for Prometheus; with its provider also on a port of its own |
//! | `/load`, `/slow_threshold` | `diagnostics::load`: the busiest clients, slow requests and events |
//! | `/examination` | `diagnostics::examination`: what all members tell `oxkeeper doctor` |
//! | `/changes` | `changes`: the change feed |
//! | `/log_level` | `diagnostics::log_level`: GET, or PUT to change it |
//! | `/members/...` | `members`: the server list, leader transfer, reconfiguration |
//! | `/servers/ID/...` | `members::forward`: a route of another member |
//! | `/sessions/...` | `sessions`: lists sessions, and closes one |
//! | `/settings/...` | `settings`: the running settings, their differences, and their reload |
//! | any, on the port of `-javaagent` | `jmx`: the page of the JMX exporter |
//! | `/backup/...` | `backup`: snapshots and transactions for `oxkeeper backup` and `undelete` |
//! | `/console_link`, `/console/sign-in` | `console::sign_in`: a link for a browser, and its use |
//! | `/`, `/console/`, `/api/...` | `console`: the web console; `api`: its routes that act as a client |

mod api;
mod authorization;
mod backup;
mod changes;
mod commands;
mod console;
mod context;
mod diagnostics;
mod http;
mod jmx;
mod members;
mod router;
mod sessions;
mod settings;

pub use authorization::access::Access;
pub use authorization::gate::Action;
pub use authorization::routes::{Declaration, Requirement, Routes};
pub use http::listen::AdminServer;
pub use http::request_memory::counted;
pub use http::route_error::{RouteError, json_response};
pub use http::slots::{Slot, Slots};
pub use jmx::exporter as jmx_exporter;
pub use rbac::Capability;
pub use router::admin_routes;
pub use server::control::MemberPort;
