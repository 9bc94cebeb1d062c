//! `cargo xtask dist`: what operators install. Every target gets an archive laid out like Apache's
//! with an SBOM and a Python wheel, Linux also packages, and this machine's processor also an image and the chart.

mod chart;
mod check;
mod check_windows;
mod checksums;
pub mod cross;
mod deb;
mod dependencies;
mod image;
mod layout;
mod notices;
mod optional;
mod rpm;
mod sbom;
mod wheel;
mod wine;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use testkit::java::{ox_binary, target_dir, workspace_root};

use crate::pgo;

/// The Cargo profile of the distributed program.
pub const PROFILE: &str = "dist";
/// The release; the workspace has one version.
const VERSION: &str = env!("CARGO_PKG_VERSION");
/// Files of the checkout's root that go along with the manual.
const TOP_FILES: [&str; 5] =
    ["README.md", "CHANGELOG.md", "SECURITY.md", "ARCHITECTURE.md", "CONTRIBUTING.md"];
/// The manual and the files that it tells operators to use, by folder and ending.
const MANUAL: [(&str, &str); 5] = [
    ("docs", "md"),
    ("docs", "png"),
    ("docs", "svg"),
    ("deploy/monitoring", "json"),
    ("deploy/monitoring", "yml"),
];
/// Windows gets the C runtime linked in. Linux must not: a static glibc crashes in NSS modules.
const STATIC: [&str; 2] = ["-C", "target-feature=+crt-static"];

/// What differs between the systems that a distribution is for.
struct System {
    /// Rust's name of it, if it is not this machine's.
    target: Option<&'static str>,
    /// End of the names of folder and archive.
    name: &'static str,
    program: &'static str,
    /// What the names of its scripts end with.
    scripts: &'static str,
    strip: &'static str,
}

impl System {
    fn of(target: Option<&str>) -> &'static System {
        let foreign = [&WINDOWS, &LINUX_X86_64, &LINUX_AARCH64].into_iter();
        let mut foreign = foreign.filter(|system| system.target != Some(&*cross::host_target()));
        foreign.find(|system| system.target == target).unwrap_or(&LINUX)
    }

    fn is_windows(&self) -> bool {
        self.target == Some(WINDOWS_TARGET)
    }

    fn triple(&self) -> String {
        self.target.map_or_else(cross::host_target, str::to_owned)
    }

    /// As Rust and QEMU name it.
    fn processor(&self) -> &'static str {
        self.target.and_then(|target| target.split('-').next()).unwrap_or(std::env::consts::ARCH)
    }
}

const LINUX: System =
    System { target: None, name: "bin", program: "oxkeeper", scripts: "sh", strip: "strip" };
const X86_64_TARGET: &str = "x86_64-unknown-linux-gnu";
const AARCH64_TARGET: &str = "aarch64-unknown-linux-gnu";
const LINUX_X86_64: System = System {
    target: Some(X86_64_TARGET),
    name: "bin-x86_64",
    strip: "x86_64-linux-gnu-strip",
    ..LINUX
};
const LINUX_AARCH64: System = System {
    target: Some(AARCH64_TARGET),
    name: "bin-aarch64",
    strip: "aarch64-linux-gnu-strip",
    ..LINUX
};
const WINDOWS_TARGET: &str = "x86_64-pc-windows-gnu";
const WINDOWS: System = System {
    target: Some(WINDOWS_TARGET),
    name: "bin-windows",
    program: "oxkeeper.exe",
    scripts: "cmd",
    strip: "x86_64-w64-mingw32-strip",
};

/// Makes the distribution: archive, packages, wheel, container image, chart, SBOM and checksums.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Make it for another processor or for Windows; `interop/setup.sh cross` installs the tools.
    #[arg(long, value_parser = [X86_64_TARGET, AARCH64_TARGET, WINDOWS_TARGET])]
    target: Option<String>,
    /// The program to pack (default: it is built for glibc 2.17, and for this machine with PGO).
    #[arg(long)]
    binary: Option<PathBuf>,
    /// Pack the slow and large program that the tests use, which is built sooner. Without
    /// --target it needs the glibc of this machine.
    #[arg(long, conflicts_with = "binary")]
    dev: bool,
    /// Skip profile-guided optimization: half the build time, and a slightly slower program.
    #[arg(long, conflicts_with_all = ["binary", "dev"])]
    no_pgo: bool,
    /// Where to put what is made (default: dist in the checkout).
    #[arg(long)]
    out: Option<PathBuf>,
    /// Unpacks all elsewhere and starts, asks and stops a server with the scripts; what is for
    /// Windows under Wine. The program for another processor is run under qemu-user.
    /// Also installs, upgrades and removes the RPM, and verifies the checksums.
    #[arg(long)]
    check: bool,
}

/// Makes the distribution; exit code 1 when it does not do what it should.
pub fn run(args: &Args) -> Result<ExitCode> {
    let root = workspace_root();
    let system = System::of(args.target.as_deref());
    let binary = match &args.binary {
        Some(binary) => binary.clone(),
        None if args.dev && args.target.is_none() => {
            crate::process::provide_program()?;
            ox_binary()?
        }
        None if args.dev || system.target.is_some() => build(system, args.dev)?,
        None => release(!args.no_pgo)?,
    };
    ensure!(binary.is_file(), "{} is not there; without options it is built", binary.display());
    if system.target.is_none() {
        check_version(&binary)?;
    }
    let out = args.out.clone().unwrap_or_else(|| root.join("dist"));
    let name = format!("oxkeeper-{VERSION}-{}", system.name);
    let folder = out.join(&name);
    let dependencies = dependencies::read(&root, system.target)?;
    assemble(&root, &binary, &folder, system, &notices::text(&dependencies)?)?;
    let program = folder.join("lib").join(system.program);
    let archive = out.join(format!("{name}.tar.gz"));
    pack(&out, &name, &archive)?;
    let sbom = out.join(format!("{name}.cdx.json"));
    sbom::write(&root, &dependencies, &system.triple(), &sbom)?;
    let wheel = wheel::pack(&root, &folder, &out, system)?;
    for made in [&program, &archive, &sbom, &wheel] {
        print_size(made)?;
    }
    if args.check {
        check_archive(system, &archive, &name, &program)?;
    }
    if args.check && system.target.is_none() {
        wheel::check(&root, &wheel)?;
    }
    if !system.is_windows() {
        make_packages(args, system, &folder, &out)?;
    }
    if system.target.is_none() {
        make_image_and_chart(args, &folder, &out)?;
    }
    print_size(&checksums::write(&out)?)?;
    if args.check {
        checksums::check(&out)?;
    }
    Ok(ExitCode::SUCCESS)
}

fn check_archive(system: &System, archive: &Path, name: &str, program: &Path) -> Result<()> {
    let has = |emulator: &str| optional::has_or_skip(emulator, "cross", "the test of the archive");
    if system.target.is_none() {
        check::archive(archive, name)?;
    } else if system.is_windows() {
        if has("wine")? {
            check_windows::archive(archive, name)?;
        }
    } else if has(&format!("qemu-{}", system.processor()))? {
        cross::check_emulated(program, system.processor())?;
    }
    Ok(())
}

fn make_packages(args: &Args, system: &System, folder: &Path, out: &Path) -> Result<()> {
    let root = workspace_root();
    let temp = TempDir::new().context("cannot make a temporary folder")?;
    let files = temp.path().join("files");
    layout::fill(&root, folder, &files)?;
    let deb = deb::pack(&root, &files, out, system.processor())?;
    print_size(&deb)?;
    if args.check && system.target.is_none() {
        check::package(&deb)?;
        deb::check_under_systemd(&root, &deb)?;
    }
    if let Some(rpm) = rpm::pack(&root, &files, out, system.processor(), args.dev)? {
        print_size(&rpm)?;
        if args.check {
            rpm::check(&root, &rpm)?;
        }
    }
    Ok(())
}

fn make_image_and_chart(args: &Args, folder: &Path, out: &Path) -> Result<()> {
    let root = workspace_root();
    if let Some(image) = image::pack(&root, folder, out)? {
        print_size(&image.archive)?;
        println!("dist: the unpacked image has {} bytes", image.unpacked_bytes);
        if args.check {
            image.check(&root)?;
        }
    }
    if let Some(chart) = chart::pack(&root, out)? {
        print_size(&chart)?;
    }
    Ok(())
}

fn print_size(made: &Path) -> Result<()> {
    println!("dist: {} ({} bytes)", made.display(), fs::metadata(made)?.len());
    Ok(())
}

/// Builds the program that is shipped for Linux.
pub fn release(with_pgo: bool) -> Result<PathBuf> {
    if with_pgo { pgo::build() } else { build(&LINUX, false) }
}

fn build(system: &System, is_dev: bool) -> Result<PathBuf> {
    let (profile, folder) = if is_dev { ("dev", "debug") } else { (PROFILE, PROFILE) };
    let target = system.triple();
    if system.is_windows() {
        cross::add_target(&target)?;
        done(cargo_rustc(profile, &target).arg("--").args(STATIC), "cargo rustc")?;
        return Ok(target_dir().join(target).join(folder).join(system.program));
    }
    let program = cross::target_dir().join(&target).join(folder).join(system.program);
    done(&mut cross::rustc_for_old_glibc(profile, &target)?, "cargo-zigbuild rustc")?;
    cross::check_glibc(&program)?;
    Ok(program)
}

/// Builds the program with this machine's C compiler and linker.
pub fn cargo_rustc(profile: &str, target: &str) -> Command {
    let mut command = rustc(Command::new(crate::cargo_program()), profile);
    command.args(["--target", target]);
    command
}

/// Builds the server with `cargo`, or a program that takes its options.
fn rustc(mut cargo: Command, profile: &str) -> Command {
    cargo.args(["rustc", "--locked", "--profile", profile, "-p", "oxkeeper", "--bin", "oxkeeper"]);
    cargo.current_dir(workspace_root());
    cargo
}

fn check_version(binary: &Path) -> Result<()> {
    let output = Command::new(binary)
        .arg("version")
        .output()
        .with_context(|| format!("cannot run {}", binary.display()))?;
    let version = String::from_utf8_lossy(&output.stdout);
    ensure!(
        version.contains(&format!("-oxkeeper-{VERSION}-")),
        "{} is not version {VERSION}: it says {:?}; build it again",
        binary.display(),
        version.trim_end()
    );
    Ok(())
}

/// Fills `folder`, from scratch.
fn assemble(
    root: &Path,
    binary: &Path,
    folder: &Path,
    system: &System,
    notices: &str,
) -> Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder).with_context(|| format!("cannot clear {}", folder.display()))?;
    }
    for sub in ["lib", "logs"] {
        fs::create_dir_all(folder.join(sub))
            .with_context(|| format!("cannot make {}", folder.join(sub).display()))?;
    }
    copy_files(&root.join("bin"), &folder.join("bin"), system.scripts)?;
    if system.scripts == "sh" {
        copy(&root.join("bin/oxkeeper"), &folder.join("bin/oxkeeper"))?;
    }
    copy_files(&root.join("conf"), &folder.join("conf"), "cfg")?;
    copy_manual(root, folder)?;
    copy(&root.join("LICENSE"), &folder.join("LICENSE"))?;
    fs::write(folder.join("THIRD-PARTY.txt"), notices).context("cannot write THIRD-PARTY.txt")?;
    // Line tables are most of the dist build and are only needed for debugging.
    let mut strip = Command::new(system.strip);
    strip.arg("-o").arg(folder.join("lib").join(system.program)).arg(binary);
    done(&mut strip, &format!("{} (of binutils)", system.strip))
}

fn copy_manual(from: &Path, to: &Path) -> Result<()> {
    for (folder, ending) in MANUAL {
        copy_files(&from.join(folder), &to.join(folder), ending)?;
    }
    TOP_FILES.iter().try_for_each(|name| copy(&from.join(name), &to.join(name)))
}

/// Copies the files with this ending, and those of the folders below.
fn copy_files(from: &Path, to: &Path, ending: &str) -> Result<()> {
    let entries = fs::read_dir(from).with_context(|| format!("cannot read {}", from.display()))?;
    for entry in entries {
        let path = entry?.path();
        let Some(name) = path.file_name() else { continue };
        if path.is_dir() {
            copy_files(&path, &to.join(name), ending)?;
        } else if path.extension().is_some_and(|found| found == ending) {
            fs::create_dir_all(to).with_context(|| format!("cannot make {}", to.display()))?;
            copy(&path, &to.join(name))?;
        }
    }
    Ok(())
}

/// Permissions go along: scripts stay executable.
fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::copy(from, to)
        .map(drop)
        .with_context(|| format!("cannot copy {} to {}", from.display(), to.display()))
}

/// Owners and order are fixed, so that an archive does not reveal who made it.
fn pack(out: &Path, name: &str, archive: &Path) -> Result<()> {
    let mut command = Command::new("tar");
    command.args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-czf"]);
    command.arg(archive).arg("-C").arg(out).arg(name);
    done(&mut command, "tar")
}

/// Installs these Python packages into an environment of their own, once. Returns its `bin`.
fn python_tools(folder: &Path, packages: &[&str]) -> Result<PathBuf> {
    let (bin, stamp) = (folder.join("bin"), folder.join(packages.join(",")));
    if !stamp.exists() {
        let mut venv = Command::new("python3");
        done(
            venv.args(["-m", "venv", "--clear"]).arg(folder),
            "python3 -m venv (of python3-venv)",
        )?;
        let mut pip = Command::new(bin.join("pip"));
        pip.args(["install", "--quiet", "--disable-pip-version-check"]).args(packages);
        done(&mut pip, "pip install")?;
        fs::write(&stamp, "").with_context(|| format!("cannot create {}", stamp.display()))?;
    }
    Ok(bin)
}

/// Runs a command and fails unless it succeeds.
pub fn done(command: &mut Command, what: &str) -> Result<()> {
    let status = command.status().with_context(|| format!("cannot run {what}"))?;
    ensure!(status.success(), "{what} ended with {status}");
    Ok(())
}
