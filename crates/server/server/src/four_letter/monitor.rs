//! The four-letter word `mntr`.

use crate::control::ServerHandle;

/// The answer of `mntr`.
pub(super) fn text(server: &ServerHandle) -> String {
    let mut out = String::new();
    let mut put = |key: &str, value: &str| {
        out += &format!("zk_{key}\t{value}\n");
    };
    put("version", &server.version().full());
    for (key, text) in server.role() {
        put(key, &text);
    }
    server.mntr_entries(&mut |key, value| put(key, &value.text()));
    out
}
