//! A private Wine prefix in a temporary folder.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use tempfile::TempDir;

use super::done;

const SYSTEM: &str = "drive_c/windows/system32";

/// Dropping it ends all its programs.
pub struct Wine(TempDir);

impl Wine {
    pub fn new() -> Result<Self> {
        let wine = Wine(TempDir::new().context("cannot make a temporary folder")?);
        done(wine.program("wineboot").arg("--init"), "wineboot (of the package wine)")?;
        // It is an older Windows by default, for which there is no Rust.
        done(wine.program("winecfg").args(["-v", "win10"]), "winecfg")?;
        wine.complete()?;
        Ok(wine)
    }

    /// Adds a library of Windows 10 that every program of Rust's wants, if it is missing.
    fn complete(&self) -> Result<()> {
        let library = self.0.path().join(SYSTEM).join("bcryptprimitives.dll");
        if library.exists() {
            return Ok(());
        }
        let names = self.0.path().join("bcryptprimitives.def");
        fs::write(&names, include_str!("bcryptprimitives.def"))?;
        let mut link = Command::new("x86_64-w64-mingw32-gcc");
        link.args(["-shared", "-nostdlib", "-Wl,--entry=0", "-o"]).arg(library);
        done(link.arg(names).arg("-ladvapi32"), "x86_64-w64-mingw32-gcc (of gcc-mingw-w64-x86-64)")
    }

    /// A Windows command in `folder`, with its output in the file `said`. A pipe would never close:
    /// the first program starts services, which inherit it.
    pub fn command(&self, folder: &Path, words: &[&str], said: &Path) -> Result<Command> {
        let file = File::create(said)?;
        let mut command = self.program("wine");
        command.args(["cmd", "/c"]).args(words).current_dir(folder);
        command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file);
        Ok(command)
    }

    fn program(&self, name: &str) -> Command {
        let mut command = Command::new(name);
        command.env("WINEPREFIX", self.0.path()).env_remove("DISPLAY");
        // Wine prints no debug output and offers no further installs.
        command.env("WINEDEBUG", "-all").env("WINEDLLOVERRIDES", "mscoree=;mshtml=");
        command
    }

    /// Ends all programs at once, as a power failure does.
    pub fn kill_all(&self) -> Result<()> {
        done(self.program("wineserver").arg("--kill"), "wineserver")?;
        // One that begins while another one ends is not found by its programs.
        done(self.program("wineserver").arg("--wait"), "wineserver")
    }
}

impl Drop for Wine {
    fn drop(&mut self) {
        // There may be none left.
        let _ = self.kill_all();
    }
}
