//! The console's files, which are built from `console/` and embedded.

use std::io::Write;
use std::sync::{Arc, OnceLock};

use axum::extract::Path;
use axum::http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, ETAG, IF_NONE_MATCH, VARY,
};
use axum::http::{HeaderMap, HeaderName, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};
use flate2::write::GzEncoder;
use flate2::{Compression, Crc};

use crate::authorization::routes::Requirement::Public;
use crate::authorization::routes::Routes;
use crate::context::Admin;

struct Asset {
    name: &'static str,
    content_type: &'static str,
    bytes: &'static [u8],
    /// The ETag and the compressed bytes, from the first request on.
    prepared: OnceLock<(String, Option<Vec<u8>>)>,
}

macro_rules! asset {
    ($name:literal, $content_type:literal) => {
        Asset {
            name: $name,
            content_type: $content_type,
            bytes: include_bytes!(concat!("../../assets/console/", $name)),
            prepared: OnceLock::new(),
        }
    };
}

static ASSETS: [Asset; 5] = [
    asset!("index.html", "text/html; charset=utf-8"),
    asset!("app.js", "text/javascript; charset=utf-8"),
    asset!("editor.js", "text/javascript; charset=utf-8"),
    asset!("app.css", "text/css; charset=utf-8"),
    asset!("icon.svg", "image/svg+xml"),
];

/// The routes of the console's files. Redirects are relative, so that they work below a proxy's
/// prefix.
pub(super) fn routes(has_free_root: bool) -> Routes<Arc<Admin>> {
    let redirect = async || Redirect::temporary("console/");
    let routes = Routes::default()
        .route("GET /console", Public, redirect)
        .route("GET /console/", Public, async |headers: HeaderMap| ASSETS[0].respond(&headers))
        .route("GET /console/{*name}", Public, named);
    if has_free_root { routes.route("GET /", Public, redirect) } else { routes }
}

async fn named(Path(name): Path<String>, headers: HeaderMap) -> Response {
    match ASSETS.iter().find(|asset| asset.name == name) {
        Some(asset) => asset.respond(&headers),
        None if name.contains('.') => StatusCode::NOT_FOUND.into_response(),
        None => {
            let up = "../".repeat(name.matches('/').count());
            Redirect::temporary(&format!("./{up}")).into_response()
        }
    }
}

impl Asset {
    fn respond(&'static self, request: &HeaderMap) -> Response {
        let (etag, compressed) = self.prepared.get_or_init(|| self.prepare());
        let has = |name: HeaderName, part: &str| {
            request
                .get_all(name)
                .iter()
                .any(|value| value.to_str().is_ok_and(|text| text.contains(part)))
        };
        let headers = [
            (CONTENT_TYPE, self.content_type),
            (CACHE_CONTROL, "no-cache"),
            (VARY, "Accept-Encoding"),
            (ETAG, etag),
        ];
        match compressed {
            _ if has(IF_NONE_MATCH, etag) => (StatusCode::NOT_MODIFIED, headers).into_response(),
            Some(bytes) if has(ACCEPT_ENCODING, "gzip") => {
                (headers, [(CONTENT_ENCODING, "gzip")], bytes.as_slice()).into_response()
            }
            _ => (headers, self.bytes).into_response(),
        }
    }

    fn prepare(&self) -> (String, Option<Vec<u8>>) {
        let mut crc = Crc::new();
        let mut gzip = GzEncoder::new(Vec::new(), Compression::best());
        crc.update(self.bytes);
        let compressed = gzip.write_all(self.bytes).and_then(|()| gzip.finish());
        (format!("W/\"{:x}-{:08x}\"", self.bytes.len(), crc.sum()), compressed.ok())
    }
}
