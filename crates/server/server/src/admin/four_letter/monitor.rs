use crate::admin::handle::ServerHandle;
use crate::admin::metrics::gauges;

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
    gauges::mntr_entries(server, &mut |key, value| put(key, &value.text()));
    out
}
