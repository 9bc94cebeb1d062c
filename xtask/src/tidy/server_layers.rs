//! The layering of the server's modules, which keeps them free of import cycles.

/// Lowest first. A module may import itself and those before it.
const LAYERS: &[&str] = &[
    "clock",
    "failure",
    "system",
    "tree_lock",
    "epoch_clock",
    "settings",
    "live",
    "status",
    "observe",
    "access",
    "memory",
    "shared",
    "limits",
    "pipeline",
    "clients",
    "ensemble",
    "control",
    "four_letter",
    "start",
    "recover",
    "lib",
];

/// Violations in one source file of the workspace.
pub fn check(file: &str, code: &str) -> Vec<String> {
    let Some(path) = file.strip_prefix("crates/server/server/src/") else { return Vec::new() };
    let Some(own) = layer(path) else {
        return vec![format!("{file}: its module is missing from xtask's server layers")];
    };
    let imports = code.split("crate::").skip(1);
    let upward = imports.filter(|import| layer(import).is_none_or(|layer| layer > own));
    upward.map(|import| format!("{file}: must not import crate::{}", module(import))).collect()
}

fn module(path: &str) -> &str {
    path.split(|symbol: char| !symbol.is_alphanumeric() && symbol != '_').next().unwrap_or_default()
}

fn layer(path: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| *layer == module(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_go_down_only() {
        let file = "crates/server/server/src/pipeline/core.rs";
        let breaches = check(file, "use crate::shared::Shared;\nuse crate::control::Version;");
        assert_eq!(breaches, [format!("{file}: must not import crate::control")]);
        assert_eq!(check("crates/server/server/src/misc.rs", "").len(), 1);
        assert!(check("crates/core/zab/src/lib.rs", "use crate::control;").is_empty());
    }
}
