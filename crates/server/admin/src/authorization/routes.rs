//! Routes together with what each requires of its caller.

use axum::Router;
use axum::handler::Handler;
use axum::http::Method;
use axum::routing::{MethodFilter, on};
use rbac::Capability;

/// What a route requires of its caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requirement {
    /// The route is open, even where authentication is required. Credentials are ignored.
    Public,
    /// As `Public`, and also on a client port: a command asks it before it knows how to log in.
    Discovery,
    /// The route is open, but usable credentials count: an administrator gets more memory.
    Anyone,
    /// The route is open, but credentials must be well-formed. It tells callers who they are.
    SignIn,
    /// The authentication that the server requires of clients, if any.
    Authenticated,
    /// The authentication that the server requires of clients, and a login that it can verify. Node
    /// ACLs then decide.
    Client,
    /// A capability, with the name of the operation in the log and the audit log.
    Capability(Capability, &'static str),
}

/// One method of one route.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Declaration {
    /// The HTTP method. GET includes HEAD.
    pub method: Method,
    /// The pattern, as the router has it.
    pub path: String,
    /// What the caller needs.
    pub requirement: Requirement,
}

/// A router whose routes are declared. The admin server refuses a route that is not.
pub struct Routes<S = ()> {
    pub(crate) router: Router<S>,
    pub(crate) declarations: Vec<Declaration>,
}

impl<S: Clone + Send + Sync + 'static> Default for Routes<S> {
    fn default() -> Self {
        Routes { router: Router::new(), declarations: Vec::new() }
    }
}

impl<S: Clone + Send + Sync + 'static> Routes<S> {
    /// Adds a route. `line` is a method and a path, such as `GET /livez`.
    ///
    /// # Panics
    /// If `line` has another form.
    #[must_use]
    pub fn route<H: Handler<T, S>, T: 'static>(
        mut self,
        line: &str,
        requirement: Requirement,
        handler: H,
    ) -> Self {
        let (method, path) = line.split_once(' ').expect("a method and a path");
        let method: Method = method.parse().expect("a method");
        let filter = MethodFilter::try_from(method.clone()).expect("a standard method");
        self.router = self.router.route(path, on(filter, handler));
        self.declarations.push(Declaration { method, path: path.to_owned(), requirement });
        self
    }

    /// Adds layers or state to the router.
    pub fn map<T>(self, change: impl FnOnce(Router<S>) -> Router<T>) -> Routes<T> {
        Routes { router: change(self.router), declarations: self.declarations }
    }

    #[must_use]
    pub(crate) fn merge(mut self, other: Routes<S>) -> Self {
        self.declarations.extend(other.declarations);
        Routes { router: self.router.merge(other.router), declarations: self.declarations }
    }
}

impl<S> Routes<S> {
    /// The router with the handlers.
    pub fn router(&self) -> &Router<S> {
        &self.router
    }

    /// Each route with its requirement.
    pub fn declarations(&self) -> &[Declaration] {
        &self.declarations
    }
}
