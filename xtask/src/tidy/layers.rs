//! The layering of the workspace: a crate imports only from its own folder and earlier ones.
//! Dev-dependencies are not restricted.

use std::path::Path;

use cargo_metadata::{DependencyKind, Package};

/// Lowest first.
const LAYERS: &[&str] = &[
    SANS_IO,
    "crates/disk",
    "crates/common",
    "crates/oxkeeper-client",
    "crates/recipes",
    "crates/ops",
    "crates/server",
    COMMANDS,
    "crates/oxkeeper",
    "crates/test",
    "xtask",
];

/// The folder of the crates below the sans-IO line.
pub const SANS_IO: &str = "crates/core";

/// The crates in this folder are programs, and share only [`COMMANDS_LIBRARY`].
const COMMANDS: &str = "crates/cli";
const COMMANDS_LIBRARY: &str = "oxkeeper-command-line";

/// Crates that reach for a clock, socket, file, thread or random source, or know JSON.
const EFFECTS: &[&str] = &[
    "tokio",
    "mio",
    "socket2",
    "rustix",
    "libc",
    "nix",
    "getrandom",
    "rand",
    "fastrand",
    "chrono",
    "time",
    "tempfile",
    "serde_json",
    "crossbeam-channel",
    "parking_lot",
];

/// The folders whose code runs inside a server, and so must not import [`TERMINAL`].
const WITHOUT_TERMINAL: &[&str] = &["crates/ops", "crates/server"];

/// Crates that parse command lines, prompt or draw.
const TERMINAL: &[&str] = &["clap", "crossterm", "indicatif", "rustyline"];

/// Breaches of the layering in the checkout at `root`.
pub fn check(root: &Path, ours: &[Package]) -> Vec<String> {
    let layer_of = |package: &Package| {
        LAYERS.iter().position(|folder| package.manifest_path.starts_with(root.join(folder)))
    };
    let mut breaches = Vec::new();
    for package in ours {
        let mut report = |what: String| breaches.push(format!("{}: {what}", package.name));
        let Some(layer) = layer_of(package) else {
            report("is in none of the folders of xtask/src/tidy/layers.rs".to_owned());
            continue;
        };
        let folder = LAYERS[layer];
        for import in &package.dependencies {
            if import.kind == DependencyKind::Development {
                continue;
            }
            let name = import.name.as_str();
            let imported = ours.iter().find(|other| other.name == name);
            let imported_layer = imported.and_then(layer_of);
            if imported_layer > Some(layer) {
                report(format!("must not import {name}, which is in a later folder"));
            }
            if folder == COMMANDS && imported_layer == Some(layer) && name != COMMANDS_LIBRARY {
                report(format!("{name} is a program too; use a library"));
            }
            if WITHOUT_TERMINAL.contains(&folder) && TERMINAL.contains(&name) {
                report(format!("is a library and returns values, no {name} there"));
            }
            if folder == SANS_IO && EFFECTS.contains(&name) {
                report(format!("is below the sans-IO line, no {name} there"));
            }
        }
    }
    breaches
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn package(folder: &str, name: &str, imports: &[(&str, Option<&str>)]) -> Package {
        let dependencies = imports.iter().map(|(name, kind)| {
            json!({
                "name": name, "kind": kind, "req": "*",
                "optional": false, "uses_default_features": true, "features": [],
            })
        });
        let package = json!({
            "name": name, "id": name, "version": "1.0.0", "targets": [], "features": {},
            "manifest_path": format!("/crates/{folder}/{name}/Cargo.toml"),
            "dependencies": Vec::from_iter(dependencies),
        });
        serde_json::from_value(package).unwrap()
    }

    #[test]
    fn imports_go_down_only() {
        let packages = [
            package("core", "proto", &[("storage", None), ("tokio", None)]),
            package(
                "core",
                "tree",
                &[("proto", None), ("tokio", Some("dev")), ("storage", Some("dev"))],
            ),
            package("disk", "storage", &[("tree", None), ("rustix", None)]),
            package("attic", "old", &[]),
        ];
        let breaches = check(Path::new("/"), &packages);
        assert_eq!(breaches.len(), 3, "{breaches:?}");
        assert_eq!(breaches[0], "proto: must not import storage, which is in a later folder");
    }

    #[test]
    fn only_commands_use_the_terminal() {
        let packages = [
            package("ops", "backup", &[("indicatif", None)]),
            package("cli", "commands", &[("indicatif", None)]),
        ];
        let breaches = check(Path::new("/"), &packages);
        assert_eq!(breaches, ["backup: is a library and returns values, no indicatif there"]);
    }

    #[test]
    fn a_program_is_no_library_for_another() {
        let packages = [
            package("cli", COMMANDS_LIBRARY, &[]),
            package("cli", "bench", &[]),
            package("cli", "commands", &[(COMMANDS_LIBRARY, None), ("bench", None)]),
        ];
        let breaches = check(Path::new("/"), &packages);
        assert_eq!(breaches, ["commands: bench is a program too; use a library"]);
    }
}
