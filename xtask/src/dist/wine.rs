//! A private Wine prefix in a temporary folder.

use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::Result;
use tempfile::TempDir;
use xshell::{Cmd, Shell, cmd};

const SYSTEM: &str = "drive_c/windows/system32";

/// Dropping it ends all its programs.
pub struct Wine {
    /// With the variables that select the prefix.
    sh: Shell,
    prefix: TempDir,
}

impl Wine {
    pub fn new() -> Result<Self> {
        let wine = Wine { sh: Shell::new()?, prefix: TempDir::new()? };
        wine.sh.set_var("WINEPREFIX", wine.prefix.path());
        // Wine prints no debug output and offers no further installs.
        wine.sh.set_var("WINEDEBUG", "-all");
        wine.sh.set_var("WINEDLLOVERRIDES", "mscoree=;mshtml=");
        wine.program("wineboot").arg("--init").run()?;
        // It is an older Windows by default, for which there is no Rust.
        wine.program("winecfg").args(["-v", "win10"]).run()?;
        wine.complete()?;
        Ok(wine)
    }

    /// Adds a library of Windows 10 that every program of Rust's wants, if it is missing.
    fn complete(&self) -> Result<()> {
        let library = self.prefix.path().join(SYSTEM).join("bcryptprimitives.dll");
        if library.exists() {
            return Ok(());
        }
        let names = self.prefix.path().join("bcryptprimitives.def");
        self.sh.write_file(&names, include_str!("bcryptprimitives.def"))?;
        let options = ["-shared", "-nostdlib", "-Wl,--entry=0"];
        cmd!(self.sh, "x86_64-w64-mingw32-gcc {options...} -o {library} {names} -ladvapi32")
            .run()?;
        Ok(())
    }

    /// A Windows command in `folder`, with its output in the file `said`. A pipe would never close:
    /// the first program starts services, which inherit it.
    pub fn command(&self, folder: &Path, words: &[&str], said: &Path) -> Result<Command> {
        let file = File::create(said)?;
        let mut command = Command::from(self.program("wine"));
        command.args(["cmd", "/c"]).args(words).current_dir(folder);
        command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file);
        Ok(command)
    }

    fn program(&self, name: &str) -> Cmd<'_> {
        self.sh.cmd(name).env_remove("DISPLAY")
    }

    /// Ends all programs at once, as a power failure does.
    pub fn kill_all(&self) -> Result<()> {
        self.program("wineserver").arg("--kill").run()?;
        // One that begins while another one ends is not found by its programs.
        Ok(self.program("wineserver").arg("--wait").run()?)
    }
}

impl Drop for Wine {
    fn drop(&mut self) {
        // There may be none left.
        let _ = self.kill_all();
    }
}
