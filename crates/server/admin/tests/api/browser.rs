//! The files, the modes, and the checks of Host and Origin.

use testkit::poll::wait_until_async;

use super::Fixture;

const CHANGES: [&str; 9] = [
    "POST /api/node?path=/a",
    "PUT /api/node?path=/",
    "PUT /api/acl?path=/",
    "DELETE /api/node?path=/a&version=-1",
    "POST /api/import?path=/a",
    "POST /api/undelete?path=/a",
    "PUT /api/limits",
    "POST /api/transfer-leader",
    "POST /api/close-session?session=0x1",
];

#[tokio::test]
async fn the_files_are_compressed_cached_and_confined() {
    let Fixture { http, server } = &Fixture::start(&[]);
    let url = format!("http://127.0.0.1:{}/console/ (read-only)", http.port);
    wait_until_async("the address is logged", async || server.output().contains(&url)).await;
    for (from, to) in [("/", "console/"), ("/console", "console/"), ("/console/a/b", "./../")] {
        assert_eq!(http.send(&format!("GET {from}"), "").await.headers()["location"], to);
    }
    assert!(http.text("GET /console/", "").await.contains("app.js"));
    let mut compressed_bytes = 0;
    for file in ["", "app.js", "editor.js", "app.css", "icon.svg"] {
        let line = format!("GET /console/{file}");
        let response = http.with("accept-encoding", "br, gzip").send(&line, "").await;
        let headers = response.headers().clone();
        let policy = headers["content-security-policy"].to_str().unwrap();
        assert!(policy.starts_with("default-src 'none'") && !policy.contains("unsafe"));
        assert_eq!(headers["x-content-type-options"], "nosniff");
        assert_eq!(headers["content-encoding"], "gzip");
        compressed_bytes += response.bytes().await.unwrap().len();
        let cached = http.with("if-none-match", headers["etag"].to_str().unwrap());
        assert_eq!(cached.send(&line, "").await.status(), 304);
    }
    assert!(compressed_bytes <= 300_000, "{compressed_bytes}");
    http.refuses("GET /console/other.js", "", "404 not_found").await;
    http.refuses("GET /api/other", "", "404 not_found").await;
}

#[tokio::test]
async fn by_default_nothing_can_be_changed() {
    let Fixture { http, server: _server } = &Fixture::start(&[]);
    assert_eq!(http.get("/api/session").await["mode"], "read-only");
    for line in CHANGES {
        http.refuses(line, "{}", "403 read_only").await;
    }
    assert_eq!(http.get("/api/children").await["total"], 1);
}

#[tokio::test]
async fn off_or_a_mistyped_mode_leaves_only_the_older_routes() {
    for mode in ["off", "of"] {
        let Fixture { http, server } = &Fixture::start(&[("oxkeeper.console", mode)]);
        if mode != "off" {
            let is_named = async || server.output().contains("oxkeeper.console is \"of\"");
            wait_until_async("the mistake is logged", is_named).await;
        }
        for line in ["GET /", "GET /console/", "GET /api/session", "GET /api/node?path=/"] {
            http.refuses(line, "", "404 off").await;
        }
        assert_eq!(http.get("/members").await["standalone"], true);
    }
}

#[tokio::test]
async fn commands_keep_a_prefix_that_the_console_would_use() {
    for (prefix, target) in [("/api", "/api/ruok"), ("/", "/ruok")] {
        let Fixture { http, server: _server } = &Fixture::start(&[("admin.commandURL", prefix)]);
        assert_eq!(http.get(target).await["command"], "ruok");
        assert!(http.text(&format!("GET {prefix}"), "").await.contains(target));
    }
}

#[tokio::test]
async fn only_own_names_and_own_pages_are_served() {
    let hosts = ("oxkeeper.console.hosts", "Proxy.test:443, *.zk.test");
    let Fixture { http, server: _server } =
        &Fixture::start(&[hosts, ("oxkeeper.console", "read-write")]);
    for host in ["localhost:1", "[::1]:1", "192.0.2.1", "proxy.test.", "a.zk.test:1"] {
        let page = http.with("host", host).with("origin", &format!("https://{host}"));
        page.get("/api/session").await;
    }
    for host in ["other.test", "localhost.other.test", "azk.test", "127.0.0.1.other.test"] {
        for line in ["GET /console/", "GET /api/node?path=/"] {
            let error = http.with("host", host).refuses(line, "", "403 bad_host").await;
            assert!(super::str_of(&error["error"]).contains("oxkeeper.console.hosts"));
        }
    }
    let origins = ["https://other.test", "null", "http://127.0.0.1:1", "https://b.zk.test"];
    let foreign = origins.map(|origin| http.with("origin", origin));
    for page in foreign.into_iter().chain([http.with("sec-fetch-site", "cross-site")]) {
        let others = ["GET /api/node?path=/", "GET /commands/srst", "PUT /log_level"];
        for line in CHANGES.into_iter().chain(others) {
            page.refuses(line, "", "403 bad_origin").await;
        }
        // A link from elsewhere opens the console.
        page.text("GET /console/", "").await;
    }
    http.refuses("GET /api/node?path=/a", "", "404 no_node").await;
    http.with("origin", "https://proxy.test").ok("POST /api/node?path=/a", "").await;

    // Programs call the older routes by any name; a page under that name changes nothing.
    let renamed = http.with("host", "other.test");
    renamed.get("/commands/srst").await;
    let page = renamed.with("origin", "http://other.test");
    page.refuses("PUT /log_level", "DEBUG", "403 bad_host").await;

    // Nor does it read nodes. It sends no Origin with a GET.
    let page = renamed.with("accept-language", "en");
    page.get("/commands/ruok").await;
    page.refuses("GET /changes", "", "403 bad_host").await;
    let signed_in = page.with("authorization", "digest any:one");
    signed_in.refuses("GET /commands/snapshot", "", "403 bad_host").await;
    for program in [renamed, page.with("sec-fetch-mode", "cors")] {
        assert_eq!(program.send("GET /changes", "").await.status(), 200);
    }
}
