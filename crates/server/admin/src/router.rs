//! The routes of the admin port, and the layers that a request passes.

use std::sync::Arc;

use admin_types::routes::{ACCESS_STATUS, CONSOLE_LINK, SERVERS};
use axum::extract::State;
use axum::middleware::from_fn_with_state;
use axum::{Extension, Router};
use config::Config;
use rbac::Capability::{Administer, Observe, Operate};
use tracing::warn;

use super::authorization::access::Access;
use super::authorization::gate::{self, Gate};
use super::authorization::routes::Requirement::{self, Authenticated, Client, Public};
use super::authorization::routes::{Declaration, Routes};
use super::commands::{self, dispatch};
use super::context::Admin;
use super::diagnostics::{
    access_status, examination, health, load, log_level, metrics, ports, top_paths,
};
use super::jmx::Exporter;
use super::{api, backup, changes, console, members, sessions, settings};

/// All routes and commands of an admin port with this configuration.
pub fn admin_routes(config: &Config) -> Routes<impl Sized + use<>> {
    let mut routes = routes(config, api::routes());
    let prefix = config.admin.command_url.trim_end_matches('/');
    routes.declarations.extend(commands::table::ALL.iter().map(|command| Declaration {
        method: command.method(),
        path: format!("{prefix}/{}", command.names[0]),
        requirement: command.requirement,
    }));
    routes
}

/// The routes of the admin port. Commands are not among them, because their prefix may overlap any
/// route.
fn routes(config: &Config, client_routes: Routes) -> Routes<Arc<Admin>> {
    routes_without_console().merge(console::routes(config, client_routes))
}

fn routes_without_console() -> Routes<Arc<Admin>> {
    let observe = |operation| Requirement::Capability(Observe, operation);
    let operate = |operation| Requirement::Capability(Operate, operation);
    Routes::default()
        .route("GET /livez", Public, health::live)
        .route("GET /readyz", Public, health::ready)
        .route(&format!("GET {}", net::Ports::ROUTE), Requirement::Discovery, ports::get)
        .route("GET /log_level", observe("logLevel"), log_level::get)
        .route("PUT /log_level", operate("logLevel"), log_level::put)
        .route("GET /members", Authenticated, members::list::list)
        .route("POST /members/reconfig", operate("reconfig"), members::changes::reconfig)
        .route(
            "POST /members/transfer-leader",
            members::changes::TRANSFER,
            members::changes::transfer_leader,
        )
        .route(&format!("GET {}", admin_types::query::ROUTE), observe("load"), load::get)
        .route(
            &format!("PUT {}", admin_types::slow::THRESHOLD_ROUTE),
            operate("slowThreshold"),
            load::put_threshold,
        )
        .route(&format!("GET {SERVERS}"), Authenticated, members::forward::servers)
        .route(
            &format!("GET {ACCESS_STATUS}"),
            Requirement::Capability(Administer, "access"),
            access_status::get,
        )
        .route(&format!("POST {CONSOLE_LINK}"), Requirement::SignIn, console::sign_in::link)
        .route("GET /sessions", sessions::LIST, sessions::list)
        .route("POST /sessions/close", sessions::CLOSE, sessions::close)
        .route(&format!("GET {}", admin_types::settings::ROUTE), observe("settings"), settings::get)
        .route(
            &format!("POST {}", admin_types::settings::RELOAD_ROUTE),
            operate("reloadSettings"),
            settings::reload,
        )
        .route(
            &format!("GET {}", admin_types::settings::DIFF_ROUTE),
            observe("settings"),
            settings::diff,
        )
        .route(
            &format!("GET {}", admin_types::examination::ROUTE),
            observe("doctor"),
            examination::get,
        )
        .route("GET /top_paths", observe("topPaths"), top_paths::top)
        .route("GET /changes", Client, changes::get)
        .merge(metrics_routes())
        .merge(backup::routes::routes())
}

fn metrics_routes() -> Routes<Arc<Admin>> {
    Routes::default().route("GET /metrics", Public, metrics::get)
}

/// The router of the admin port.
pub(super) fn router(admin: Arc<Admin>, client_routes: Routes) -> Router {
    if let Some(warning) = &admin.server.config().admin.console.warning {
        warn!("{warning}");
    }
    guarded(&admin, routes(admin.server.config(), client_routes))
        .route_layer(from_fn_with_state(admin.clone(), console::guard))
        .fallback(dispatch::command)
        .with_state(admin)
}

/// The router for the client ports and for other members, without the console and Java's commands.
pub(super) fn handover_router(admin: Arc<Admin>) -> Router {
    guarded(&admin, routes_without_console()).with_state(admin)
}

/// The router of the Prometheus provider's own port.
pub(super) fn metrics_router(admin: Arc<Admin>) -> Router {
    guarded(&admin, metrics_routes()).with_state(admin)
}

/// The router of the JMX exporter's port. The agent answers at every path.
pub(super) fn jmx_router(admin: Arc<Admin>, exporter: Arc<Exporter>) -> Router {
    let page = move |State(admin): State<Arc<Admin>>, Extension(access): Extension<Access>| async move {
        exporter.answer(&admin, &access).await
    };
    let routes = Routes::default()
        .route("GET /-/healthy", Public, async || "Exporter is Healthy.")
        .route("GET /", Public, page.clone())
        .route("GET /{*path}", Public, page);
    guarded(&admin, routes).with_state(admin)
}

fn guarded(admin: &Arc<Admin>, routes: Routes<Arc<Admin>>) -> Router<Arc<Admin>> {
    let state = Gate { admin: admin.clone(), declarations: routes.declarations.into() };
    routes.router.route_layer(from_fn_with_state(state, gate::guard))
}
