//! The program's software bill of materials in CycloneDX JSON.
//!
//! It has no timestamp or serial number, so the same sources give the same file.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use cargo_metadata::Package;
use serde_json::{Value, json};
use xshell::Shell;

use super::VERSION;
use super::dependencies::Dependencies;

pub fn write(sh: &Shell, dependencies: &Dependencies, target: &str, to: &Path) -> Result<()> {
    let lock = sh.read_file("Cargo.lock")?;
    let crates = dependencies.crates.iter().map(|package| crate_component(package, &lock));
    let mut components = crates.collect::<Result<Vec<_>>>()?;
    components.extend(dependencies.console_notices.lines().filter_map(npm_component));
    ensure!(
        components.len() > dependencies.crates.len(),
        "the console's LICENSES.txt names no library; run `npm run build` in console/"
    );
    let mut program = component("generic", "oxkeeper", VERSION, env!("CARGO_PKG_LICENSE"));
    program["type"] = json!("application");
    program["properties"] = json!([{ "name": "oxkeeper:target", "value": target }]);
    let sbom = json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": { "component": program },
        "components": components,
    });
    Ok(sh.write_file(to, format!("{sbom:#}\n"))?)
}

fn crate_component(package: &Package, lock: &str) -> Result<Value> {
    let Package { name, version, license, .. } = package;
    let version = &version.to_string();
    let licence = license
        .as_deref()
        .with_context(|| format!("{name} {version} names no licence; use a release that does"))?;
    let checksum = checksum(lock, name, version).with_context(|| {
        format!("Cargo.lock has no checksum of {name} {version}; take it from crates.io")
    })?;
    let mut entry = component("cargo", name, version, licence);
    entry["hashes"] = json!([{ "alg": "SHA-256", "content": checksum }]);
    Ok(entry)
}

fn checksum<'a>(lock: &'a str, name: &str, version: &str) -> Option<&'a str> {
    let field = |entry: &'a str, key: &str| -> Option<&'a str> {
        entry
            .lines()
            .find_map(|line| line.strip_prefix(key)?.strip_prefix(" = \"")?.strip_suffix('"'))
    };
    let entry = lock.split("[[package]]").find(|&entry| {
        field(entry, "name") == Some(name) && field(entry, "version") == Some(version)
    })?;
    field(entry, "checksum")
}

/// The library that a line of the console's notices introduces, if any.
fn npm_component(line: &str) -> Option<Value> {
    let (library, licence) = line.split_once(" (web console): ")?;
    let (name, version) = library.split_once(' ')?;
    Some(component("npm", name, version, licence))
}

fn component(ecosystem: &str, name: &str, version: &str, licence: &str) -> Value {
    let purl =
        format!("pkg:{ecosystem}/{}@{}", name.replace('@', "%40"), version.replace('+', "%2B"));
    // Old crates write a slash for OR, which SPDX does not allow.
    let expression = licence.split('/').map(str::trim).collect::<Vec<_>>().join(" OR ");
    json!({
        "type": "library",
        "bom-ref": purl,
        "name": name,
        "version": version,
        "purl": purl,
        "licenses": [{ "expression": expression }],
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checksum_belongs_to_one_version() {
        let lock = "[[package]]\nname = \"a\"\nversion = \"1.0.0\"\n\n\
                    [[package]]\nname = \"a\"\nversion = \"2.0.0\"\nchecksum = \"ff\"\n";
        assert_eq!(checksum(lock, "a", "1.0.0"), None);
        assert_eq!(checksum(lock, "a", "2.0.0"), Some("ff"));
    }

    #[test]
    fn package_urls_and_licences_have_their_standard_form() {
        let library = npm_component("@lezer/lr 1.4.0+b (web console): MIT / ISC").unwrap();
        assert_eq!(library["purl"], "pkg:npm/%40lezer/lr@1.4.0%2Bb");
        assert_eq!(library["licenses"][0]["expression"], "MIT OR ISC");
    }
}
