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
use std::path::{self, Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Result, ensure};
use tempfile::TempDir;
use testkit::java::{ox_binary, target_dir, workspace_root};
use xshell::{Cmd, Shell, cmd};

use crate::pgo;
use crate::process::shell;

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
/// Options of tar that fix owners and order, so that an archive does not reveal who made it.
const ANONYMOUS: [&str; 4] = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner"];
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
    /// Optimize with this profile, such as the unpacked one of a release, instead of training.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["target", "binary", "dev", "no_pgo"])]
    pgo_profile: Option<PathBuf>,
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
    let sh = &shell()?;
    let system = System::of(args.target.as_deref());
    let binary = provide_binary(sh, args, system)?;
    ensure!(binary.is_file(), "{} is not there; without options it is built", binary.display());
    if system.target.is_none() {
        check_version(sh, &binary)?;
    }
    let out = path::absolute(args.out.clone().unwrap_or_else(|| workspace_root().join("dist")))?;
    let name = format!("oxkeeper-{VERSION}-{}", system.name);
    let folder = out.join(&name);
    let dependencies = dependencies::read(sh, system.target)?;
    assemble(sh, &binary, &folder, system, &notices::text(&dependencies)?)?;
    let program = folder.join("lib").join(system.program);
    let archive = out.join(format!("{name}.tar.gz"));
    cmd!(sh, "tar {ANONYMOUS...} -czf {archive} -C {out} {name}").run()?;
    let sbom = out.join(format!("{name}.cdx.json"));
    sbom::write(sh, &dependencies, &system.triple(), &sbom)?;
    let wheel = wheel::pack(sh, &folder, &out, system)?;
    for made in [&program, &archive, &sbom, &wheel] {
        print_size(made)?;
    }
    pack_profile(sh, &binary, &out.join(format!("{name}.profdata.xz")))?;
    if args.check {
        check_archive(sh, system, &archive, &name, &program)?;
    }
    if args.check && system.target.is_none() {
        wheel::check(sh, &wheel)?;
    }
    if !system.is_windows() {
        make_packages(sh, args, system, &folder, &out)?;
    }
    if system.target.is_none() {
        make_image_and_chart(sh, args, &folder, &out)?;
    }
    print_size(&checksums::write(sh, &out)?)?;
    if args.check {
        checksums::check(sh, &out)?;
    }
    Ok(ExitCode::SUCCESS)
}

/// The absolute path of the program to pack, which is built unless `--binary` names it.
fn provide_binary(sh: &Shell, args: &Args, system: &System) -> Result<PathBuf> {
    if let Some(binary) = &args.binary {
        Ok(path::absolute(binary)?)
    } else if let Some(profile) = &args.pgo_profile {
        pgo::optimize(&path::absolute(profile)?)
    } else if args.dev && args.target.is_none() {
        crate::process::provide_program()?;
        Ok(path::absolute(ox_binary()?)?)
    } else if args.dev || system.target.is_some() {
        build(sh, system, args.dev)
    } else {
        release(!args.no_pgo)
    }
}

/// A program without a profile must not be released with that of an earlier build.
fn pack_profile(sh: &Shell, binary: &Path, packed: &Path) -> Result<()> {
    let profile = pgo::profile_of(binary);
    if !profile.is_file() {
        return Ok(sh.remove_path(packed)?);
    }
    sh.write_file(packed, cmd!(sh, "xz --stdout {profile}").output()?.stdout)?;
    print_size(packed)
}

fn check_archive(
    sh: &Shell,
    system: &System,
    archive: &Path,
    name: &str,
    program: &Path,
) -> Result<()> {
    let has =
        |emulator: &str| optional::has_or_skip(sh, emulator, "cross", "the test of the archive");
    if system.target.is_none() {
        check::archive(sh, archive, name)?;
    } else if system.is_windows() {
        if has("wine")? {
            check_windows::archive(sh, archive, name)?;
        }
    } else if has(&format!("qemu-{}", system.processor()))? {
        cross::check_emulated(sh, program, system.processor())?;
    }
    Ok(())
}

fn make_packages(
    sh: &Shell,
    args: &Args,
    system: &System,
    folder: &Path,
    out: &Path,
) -> Result<()> {
    let temp = TempDir::new()?;
    let files = temp.path().join("files");
    layout::fill(sh, folder, &files)?;
    let deb = deb::pack(sh, &files, out, system.processor())?;
    print_size(&deb)?;
    if args.check && system.target.is_none() {
        check::package(sh, &deb)?;
        deb::check_under_systemd(sh, &deb)?;
    }
    if let Some(rpm) = rpm::pack(sh, &files, out, system.processor(), args.dev)? {
        print_size(&rpm)?;
        if args.check {
            rpm::check(sh, &rpm)?;
        }
    }
    Ok(())
}

fn make_image_and_chart(sh: &Shell, args: &Args, folder: &Path, out: &Path) -> Result<()> {
    if let Some(image) = image::pack(sh, folder, out)? {
        print_size(&image.archive)?;
        println!("dist: the unpacked image has {} bytes", image.unpacked_bytes);
        if args.check {
            image.check(sh)?;
        }
    }
    if let Some(chart) = chart::pack(sh, out)? {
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
    if with_pgo { pgo::build() } else { build(&shell()?, &LINUX, false) }
}

fn build(sh: &Shell, system: &System, is_dev: bool) -> Result<PathBuf> {
    let (profile, folder) = if is_dev { ("dev", "debug") } else { (PROFILE, PROFILE) };
    let target = system.triple();
    if system.is_windows() {
        cross::add_target(sh, &target)?;
        cargo_rustc(sh, profile, &target).arg("--").args(STATIC).run()?;
        return Ok(target_dir().join(target).join(folder).join(system.program));
    }
    let program = cross::target_dir().join(&target).join(folder).join(system.program);
    cross::rustc_for_old_glibc(sh, profile, &target)?.run()?;
    cross::check_glibc(sh, &program)?;
    Ok(program)
}

/// Builds the program with this machine's C compiler and linker.
pub fn cargo_rustc<'a>(sh: &'a Shell, profile: &str, target: &str) -> Cmd<'a> {
    rustc(sh, crate::cargo_program().as_ref(), profile, target)
}

/// Builds the server with `cargo`, or a program that takes its options.
fn rustc<'a>(sh: &'a Shell, cargo: &Path, profile: &str, target: &str) -> Cmd<'a> {
    cmd!(
        sh,
        "{cargo} rustc --locked -p oxkeeper --bin oxkeeper --profile {profile} --target {target}"
    )
}

fn check_version(sh: &Shell, binary: &Path) -> Result<()> {
    let version = cmd!(sh, "{binary} version").read()?;
    ensure!(
        version.contains(&format!("-oxkeeper-{VERSION}-")),
        "{} is not version {VERSION}: it says {version:?}; build it again",
        binary.display()
    );
    Ok(())
}

/// Fills `folder`, from scratch.
fn assemble(
    sh: &Shell,
    binary: &Path,
    folder: &Path,
    system: &System,
    notices: &str,
) -> Result<()> {
    sh.remove_path(folder)?;
    let program = sh.create_dir(folder.join("lib"))?.join(system.program);
    sh.create_dir(folder.join("logs"))?;
    copy_files(sh, Path::new("bin"), &folder.join("bin"), system.scripts)?;
    if system.scripts == "sh" {
        sh.copy_file("bin/oxkeeper", folder.join("bin"))?;
    }
    copy_files(sh, Path::new("conf"), &folder.join("conf"), "cfg")?;
    copy_manual(sh, &sh.current_dir(), folder)?;
    sh.copy_file("LICENSE", folder)?;
    sh.write_file(folder.join("THIRD-PARTY.txt"), notices)?;
    // Line tables are most of the dist build and are only needed for debugging.
    let strip = system.strip;
    Ok(cmd!(sh, "{strip} -o {program} {binary}").run()?)
}

fn copy_manual(sh: &Shell, from: &Path, to: &Path) -> Result<()> {
    for (folder, ending) in MANUAL {
        copy_files(sh, &from.join(folder), &to.join(folder), ending)?;
    }
    for name in TOP_FILES {
        sh.copy_file(from.join(name), to.join(name))?;
    }
    Ok(())
}

/// Copies the files with this ending, and those of the folders below, with their permissions.
fn copy_files(sh: &Shell, from: &Path, to: &Path, ending: &str) -> Result<()> {
    for path in sh.read_dir(from)? {
        let Some(name) = path.file_name() else { continue };
        if path.is_dir() {
            copy_files(sh, &path, &to.join(name), ending)?;
        } else if path.extension().is_some_and(|found| found == ending) {
            sh.copy_file(&path, sh.create_dir(to)?)?;
        }
    }
    Ok(())
}

/// Installs these Python packages into an environment of their own, once. Returns its `bin`.
fn python_tools(sh: &Shell, folder: &Path, packages: &[&str]) -> Result<PathBuf> {
    let (bin, stamp) = (folder.join("bin"), folder.join(packages.join(",")));
    if !stamp.exists() {
        cmd!(sh, "python3 -m venv --clear {folder}").run()?;
        cmd!(sh, "{bin}/pip install --quiet --disable-pip-version-check {packages...}").run()?;
        sh.write_file(stamp, "")?;
    }
    Ok(bin)
}
