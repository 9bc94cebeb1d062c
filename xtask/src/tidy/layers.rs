//! The layering of the workspace: imports go down only.

use super::metadata::{Package, short_name};

/// Each crate by its folder name, lowest first, with the crates that it may import besides
/// [`WIRE`]. Dev-dependencies are not restricted.
const MAY_IMPORT: &[(&str, &str)] = &[
    // Below the sans-IO line.
    ("jute", ""),
    ("proto", ""),
    ("kerberos", ""),
    ("sasl", "kerberos"),
    ("tree", ""),
    ("membership", ""),
    ("zab", "membership"),
    ("rbac", ""),
    ("peer", "zab membership tree rbac"),
    // Files.
    ("storage", "tree"),
    ("persistence", "storage peer zab membership tree"),
    ("history", "storage peer tree"),
    // Settings and network.
    ("net", ""),
    ("config", "net membership sasl"),
    ("tenancy", ""),
    ("tls", ""),
    ("queues", ""),
    ("jmx-exporter", ""),
    ("credentials", "net sasl kerberos"),
    ("quorum-net", "credentials net queues zab membership sasl"),
    (
        "server",
        "quorum-net credentials net queues jmx-exporter tenancy tls config history persistence storage peer zab membership tree sasl kerberos rbac",
    ),
    // Client libraries.
    ("client", "credentials net tls sasl kerberos"),
    ("client-compat", "client"),
    ("recipes", "client"),
    ("admin-client", "tls"),
    // Libraries of the programs.
    ("commons-cli", ""),
    ("subtree", "client"),
    ("command-line", "admin-client recipes client net tenancy tls config"),
    ("tenancy-client", "command-line admin-client client tenancy"),
    ("rbac-client", "command-line subtree client tenancy rbac"),
    ("backup", "command-line subtree admin-client client history storage peer tree rbac"),
    ("diagnosis", "admin-client net tenancy tls config storage tree"),
    // Programs.
    ("bench", "command-line client credentials net sasl tls"),
    ("toolkit", "commons-cli config storage tree"),
    ("shell", "command-line subtree commons-cli recipes client net tls config storage"),
    (
        "commands",
        "backup tenancy-client rbac-client command-line subtree admin-client recipes client net tenancy tls config rbac",
    ),
    ("migrate", "diagnosis command-line client server jmx-exporter net tls config membership"),
    ("doctor", "diagnosis tenancy-client command-line net tls config"),
    (
        "console-api",
        "backup diagnosis tenancy-client rbac-client command-line subtree recipes client server tenancy config history",
    ),
    (
        "oxkeeper",
        "console-api migrate doctor commands shell toolkit bench diagnosis command-line server net config storage",
    ),
    // Tests and development.
    ("sim", "persistence storage peer zab membership tree rbac"),
    ("model", ""),
    ("testkit", "net zab membership sasl"),
    ("conformance", "testkit net tls config storage peer zab membership tree sasl kerberos"),
    ("workspace-hack", ""),
    ("xtask", "workspace-hack conformance testkit sim bench config storage rbac"),
];

/// None of these imports another: what two of them need belongs in a library.
const PROGRAMS: [&str; 6] = ["bench", "toolkit", "shell", "commands", "doctor", "console-api"];

/// The wire format, which every crate above it may import.
const WIRE: [&str; 2] = ["jute", "proto"];

/// The crates below the sans-IO line.
pub const SANS_IO: &[&str] =
    &["jute", "proto", "tree", "membership", "zab", "kerberos", "sasl", "rbac", "peer"];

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

/// Breaches of the layering.
pub fn check(packages: &[Package]) -> Vec<String> {
    let ours: Vec<&Package> = packages.iter().filter(|package| package.is_ours()).collect();
    let mut breaches = Vec::new();
    for package in &ours {
        let Some(allowed) = allowed_imports(package.short_name()) else {
            breaches
                .push(format!("{}: has no row in xtask/src/tidy/layers.rs", package.short_name()));
            continue;
        };
        let imports = package.dependencies.iter().filter(|import| import.is_normal());
        for import in imports {
            let name = short_name(&import.name);
            if ours.iter().any(|package| package.short_name() == name) && !allowed.contains(&name) {
                breaches.push(format!("{}: must not import {name}", package.short_name()));
            }
            if PROGRAMS.contains(&package.short_name()) && PROGRAMS.contains(&name) {
                let program = package.short_name();
                breaches.push(format!("{program}: {name} is a program too; use a library"));
            }
            if SANS_IO.contains(&package.short_name()) && EFFECTS.contains(&name) {
                let crate_name = package.short_name();
                breaches.push(format!("{crate_name}: is below the sans-IO line, no {name} there"));
            }
        }
    }
    breaches
}

fn allowed_imports(name: &str) -> Option<Vec<&'static str>> {
    let (_, listed) = MAY_IMPORT.iter().find(|(known, _)| *known == name)?;
    let wire = WIRE.into_iter().take_while(|lower| *lower != name);
    Some(wire.chain(listed.split_whitespace()).collect())
}

#[cfg(test)]
mod tests {
    use super::super::metadata::Dependency;
    use super::*;

    fn package(name: &str, imports: &[(&str, Option<&str>)]) -> Package {
        let dependency = |(name, kind): &(&str, Option<&str>)| Dependency {
            name: (*name).into(),
            kind: kind.map(Into::into),
        };
        Package {
            name: name.into(),
            source: None,
            links: None,
            targets: Vec::new(),
            dependencies: imports.iter().map(dependency).collect(),
        }
    }

    #[test]
    fn imports_go_down_only() {
        let packages = [
            package("jute", &[("proto", None), ("tokio", None)]),
            package("proto", &[("jute", None), ("tokio", Some("dev")), ("server", Some("dev"))]),
            package("attic", &[]),
        ];
        let breaches = check(&packages);
        assert_eq!(breaches.len(), 3, "{breaches:?}");
        assert_eq!(breaches[0], "jute: must not import proto");
    }

    #[test]
    fn a_program_is_no_library_for_another() {
        let breaches = check(&[package("shell", &[]), package("commands", &[("shell", None)])]);
        assert!(breaches.iter().any(|it| it.contains("shell is a program too")), "{breaches:?}");
    }

    #[test]
    fn the_table_has_no_upward_line() {
        for (at, (name, allowed)) in MAY_IMPORT.iter().enumerate() {
            for import in allowed.split_whitespace() {
                let row = MAY_IMPORT.iter().position(|(known, _)| *known == import);
                assert!(row.is_some_and(|row| row < at), "{name} -> {import}");
            }
        }
    }
}
