//! The console's routes and guards, against real servers.

mod browser;
mod clients;
mod ensemble;
mod history;
mod identity;
mod memory;
mod protection;
#[cfg(target_os = "linux")]
mod secure_members;
mod subtrees;
mod tree;

use std::time::Duration;

use client::{AclList, Client, NewNode};
use ops::subtree;
use reqwest::{Method, RequestBuilder, Response};
use serde_json::{Value, json};
use testkit::http::{TOKEN, token, token_in};
use testkit::java::{ServerKind, ServerOptions};
use testkit::process::{ServerProcess, free_port, loopback};

/// Only a failing test waits this long.
const TIMEOUT: Duration = Duration::from_secs(60);
const ALICE: &str = "alice:pass word";
/// The setting that makes [`ALICE`] the super user.
const ALICE_IS_SUPER: (&str, &str) =
    ("DigestAuthenticationProvider.superDigest", "alice:QJzwq7DREfgqSXGIuvz73G1hRlk=");

/// A caller of one admin port.
#[derive(Clone)]
struct Http {
    http: reqwest::Client,
    port: u16,
    headers: Vec<(&'static str, String)>,
}

impl Http {
    fn new(port: u16) -> Self {
        let builder = reqwest::Client::builder().no_proxy().tls_certs_only([]).timeout(TIMEOUT);
        let http = builder.redirect(reqwest::redirect::Policy::none()).build().unwrap();
        Http { http, port, headers: Vec::new() }
    }

    /// A caller with the token of the running server.
    fn administrator(port: u16) -> Self {
        Http::new(port).with(TOKEN, &token(loopback(port)))
    }

    /// A caller of the same port without credentials.
    fn anonymous(&self) -> Self {
        Http::new(self.port)
    }

    fn with(&self, name: &'static str, value: &str) -> Self {
        let mut changed = self.clone();
        changed.headers.push((name, value.to_owned()));
        changed
    }

    fn signed_in(&self, credentials: &str) -> Self {
        use base64::prelude::{BASE64_STANDARD, Engine};
        self.with("authorization", &format!("Basic {}", BASE64_STANDARD.encode(credentials)))
    }

    /// `line` is a method and a target.
    fn request(&self, line: &str) -> RequestBuilder {
        let (method, target) = line.split_once(' ').unwrap();
        let url = format!("http://127.0.0.1:{}{target}", self.port);
        let request = self.http.request(method.parse::<Method>().unwrap(), url);
        self.headers.iter().fold(request, |request, (name, value)| request.header(*name, value))
    }

    async fn send(&self, line: &str, body: impl ToString) -> Response {
        self.request(line).body(body.to_string()).send().await.unwrap()
    }

    async fn text(&self, line: &str, body: impl ToString) -> String {
        let response = self.send(line, body).await;
        let (status, text) = (response.status(), response.text().await.unwrap());
        assert_eq!(status, 200, "{line}: {text}");
        text
    }

    async fn ok(&self, line: &str, body: impl ToString) -> Value {
        serde_json::from_str(&self.text(line, body).await).unwrap()
    }

    async fn get(&self, target: &str) -> Value {
        self.ok(&format!("GET {target}"), "").await
    }

    /// `expected` is a status and a code.
    async fn refuses(&self, line: &str, body: impl ToString, expected: &str) -> Value {
        let response = self.send(line, body).await;
        let (status, text) = (response.status().as_u16(), response.text().await.unwrap());
        let error: Value = serde_json::from_str(&text).expect(&text);
        assert_eq!(format!("{status} {}", str_of(&error["code"])), expected, "{line}: {text}");
        assert!(error["error"].is_string(), "{line}: {text}");
        error
    }

    /// The list `field` of all pages or steps.
    async fn all(&self, target: &str, field: &str) -> Vec<Value> {
        let (mut items, mut cursor) = (Vec::new(), String::new());
        loop {
            let page = self.get(&format!("{target}&cursor={cursor}")).await;
            items.extend(page[field].as_array().unwrap().iter().cloned());
            let Some(next) = page["next"].as_str() else { return items };
            cursor = next.to_owned();
        }
    }
}

/// A standalone server.
struct Fixture {
    server: ServerProcess,
    http: Http,
}

impl Fixture {
    fn writable() -> Self {
        Fixture::start(&[("oxkeeper.console", "read-write")])
    }

    fn start(settings: &[(&str, &str)]) -> Self {
        let port = free_port().unwrap();
        let options = ServerOptions::new().property("zookeeper.admin.enableServer", true);
        let options = options.config("admin.serverPort", port).config("forceSync", "no");
        let options = settings.iter().fold(options, |it, (key, value)| it.config(key, value));
        let server = options.start(ServerKind::Ox).unwrap();
        let token = token_in(&server.folder().join("data/version-2"));
        Fixture { server, http: Http::new(port).with(TOKEN, &token) }
    }

    async fn client(&self) -> Client {
        connect(&self.server.connect_string()).await
    }
}

/// A client that is signed in as [`ALICE`].
async fn connect(servers: &str) -> Client {
    let client = Client::connect(servers).await.unwrap();
    client.add_auth("digest", ALICE.as_bytes()).await.unwrap();
    client
}

fn acl(entries: &[&str]) -> AclList {
    subtree::parse_acl(&entries.iter().map(ToString::to_string).collect::<Vec<_>>()).unwrap()
}

/// A node that only its creator may use.
fn private(data: &str) -> NewNode<'_> {
    NewNode::from(data.as_bytes()).acl(acl(&["auth::cdrwa"]))
}

async fn create_all(client: &Client, paths: impl IntoIterator<Item = String>) {
    let sent: Vec<_> = paths.into_iter().map(|path| client.create(&path, "x")).collect();
    for reply in sent {
        reply.await.unwrap();
    }
}

fn str_of(value: &Value) -> &str {
    value.as_str().unwrap_or("(no string)")
}

/// One field of each item.
fn column<'a>(items: impl IntoIterator<Item = &'a Value>, field: &str) -> Value {
    json!(items.into_iter().map(|item| &item[field]).collect::<Vec<_>>())
}

fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("no list: {value}"))
}

fn lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}
