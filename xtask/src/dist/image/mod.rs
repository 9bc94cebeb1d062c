//! The container image as an archive, made without a container engine. Its files come from the
//! script that the `Dockerfile` runs, and its settings from the `Dockerfile` itself.

mod dockerfile;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tempfile::TempDir;
use xshell::{Shell, cmd};

use super::optional::run_or_skip;
use super::{ANONYMOUS, VERSION, deb};

pub struct Image {
    pub archive: PathBuf,
    pub unpacked_bytes: u64,
}

impl Image {
    /// Unpacks it and runs it as compose files do.
    pub fn check(&self, sh: &Shell) -> Result<()> {
        let archive = &self.archive;
        run_or_skip(cmd!(sh, "interop/deploy/run.sh image {archive}"), "the test of the image")
            .map(drop)
    }
}

/// Writes an OCI archive that `docker load` reads too. `None` if this machine lacks its programs.
pub fn pack(sh: &Shell, distribution: &Path, out: &Path) -> Result<Option<Image>> {
    let text = sh.read_file("Dockerfile")?;
    let config = dockerfile::configuration(&text).context("Dockerfile")?;
    let temp = TempDir::new().context("cannot make a temporary folder")?;
    let (files, layout) = (temp.path().join("files"), temp.path().join("layout"));
    if !run_or_skip(cmd!(sh, "deploy/image/assemble.sh {distribution} {files}"), "the image")? {
        return Ok(None);
    }
    fs::create_dir_all(layout.join("blobs/sha256"))?;
    let scratch = temp.path().join("blob");
    tar(sh, &files, &scratch)?;
    let unpacked_bytes = fs::metadata(&scratch)?.len();
    let layer = store(sh, &layout, &scratch, "layer.v1.tar")?;
    let store_json = |value: Value, kind| {
        fs::write(&scratch, value.to_string())?;
        store(sh, &layout, &scratch, kind)
    };
    let architecture = deb::architecture(std::env::consts::ARCH)?;
    let rootfs = json!({ "type": "layers", "diff_ids": [layer["digest"]] });
    let config =
        json!({ "architecture": architecture, "os": "linux", "config": config, "rootfs": rootfs });
    let config = store_json(config, "config.v1+json")?;
    let manifest = json!({
        "schemaVersion": 2,
        "mediaType": media_type("manifest.v1+json"),
        "config": config,
        "layers": [layer],
    });
    let mut manifest = store_json(manifest, "manifest.v1+json")?;
    let name = format!("oxkeeper:{VERSION}");
    manifest["annotations"] = json!({
        "org.opencontainers.image.ref.name": VERSION,
        // How containerd spells a local name.
        "io.containerd.image.name": format!("docker.io/library/{name}"),
    });
    let docker = json!([{ "Config": path(&config), "RepoTags": [name], "Layers": [path(&layer)] }]);
    for (file, content) in [
        ("oci-layout", json!({ "imageLayoutVersion": "1.0.0" })),
        ("index.json", json!({ "schemaVersion": 2, "manifests": [manifest] })),
        ("manifest.json", docker),
    ] {
        fs::write(layout.join(file), content.to_string())?;
    }
    let archive = out.join(format!("oxkeeper-{VERSION}-image-{architecture}.tar"));
    tar(sh, &layout, &archive)?;
    Ok(Some(Image { archive, unpacked_bytes }))
}

/// The same files give the same bytes.
fn tar(sh: &Shell, folder: &Path, archive: &Path) -> Result<()> {
    let entries = fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name()));
    let mut names = entries.collect::<Result<Vec<_>>>()?;
    names.sort();
    Ok(cmd!(sh, "tar {ANONYMOUS...} --mtime=@0 -cf {archive} -C {folder} {names...}").run()?)
}

/// Moves a file into the layout, and returns its descriptor.
fn store(sh: &Shell, layout: &Path, file: &Path, kind: &str) -> Result<Value> {
    let line = cmd!(sh, "sha256sum {file}").read()?;
    let sum = line.get(..64).context("sha256sum has printed no checksum")?;
    let size = fs::metadata(file)?.len();
    let descriptor =
        json!({ "mediaType": media_type(kind), "digest": format!("sha256:{sum}"), "size": size });
    fs::rename(file, layout.join(path(&descriptor)))?;
    Ok(descriptor)
}

fn media_type(kind: &str) -> String {
    format!("application/vnd.oci.image.{kind}")
}

fn path(descriptor: &Value) -> String {
    format!("blobs/{}", descriptor["digest"].as_str().unwrap_or_default().replace(':', "/"))
}
