use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use diagnosis::evidence::{Evidence, Request};
use diagnosis::{Finding, Report, Target};
use tempfile::TempDir;

/// A fault: the check that must name it, a part of its command, and how it is staged.
pub type Fault = (&'static str, &'static str, fn(&Site) -> Evidence);

/// A folder for one case, with a healthy machine around it.
pub struct Site {
    root: TempDir,
    /// Configurations are written with a byte order mark, CRLF, odd blanks and no final newline.
    is_untidy: bool,
    last_request: RefCell<Option<Request>>,
}

impl Site {
    pub fn new() -> Self {
        Site::with_style(false)
    }

    fn with_style(is_untidy: bool) -> Self {
        let mut builder = tempfile::Builder::new();
        builder.prefix(if is_untidy { "it's a & \"b\" | c; 数据 (x)" } else { "site" });
        // In memory where there is such a place: a busy disk would make a hundred cases slow.
        let root = builder.tempdir_in("/dev/shm").or_else(|_| builder.tempdir());
        let site = Site { root: root.expect("a folder"), is_untidy, last_request: None.into() };
        site.write("proc/meminfo", "MemTotal: 16000000 kB\nMemAvailable: 12000000 kB\n");
        site
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    /// Writes a file and its folders; `%` stands for this folder.
    pub fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.path(name);
        fs::create_dir_all(path.parent().expect("a parent")).expect("folders");
        let mut text = text.to_owned();
        if self.is_untidy && (name.ends_with(".cfg") || name.ends_with("myid")) {
            let lines = text.lines().map(|line| format!("\t{} ", line.replacen('=', " =\t", 1)));
            text = format!("\u{feff}{}", lines.collect::<Vec<_>>().join("\r\n"));
        }
        fs::write(&path, text.replace('%', &self.root.path().display().to_string())).expect("file");
        path
    }

    /// Writes a configuration that is all right but for the lines given, and looks at it.
    pub fn config(&self, lines: &str) -> Evidence {
        let text = format!(
            "dataDir=%/data\ntickTime=2000\nadmin.enableServer=false\nautopurge.purgeInterval=24\n{lines}"
        );
        self.diagnose(&[Target::Config(self.write("zoo.cfg", &text))])
    }

    pub fn diagnose(&self, targets: &[Target]) -> Evidence {
        // Generous, because the diagnosis ends as soon as all probes have.
        self.diagnose_targets(targets, Duration::from_secs(60))
    }

    pub fn diagnose_targets(&self, targets: &[Target], time: Duration) -> Evidence {
        // Nobody listens on port 1.
        let request =
            Request { targets: targets.to_vec(), admin_port: 1, time, system: self.path("") };
        self.last_request.replace(Some(request.clone()));
        Evidence::gather(&request).expect("there is something to look at")
    }

    pub fn diagnose_data(&self, name: &str) -> Evidence {
        self.diagnose(&[Target::Data(self.path(name))])
    }

    /// The report as the real program would make it; `None` if that is not built.
    pub fn report(&self, mut evidence: Evidence) -> Option<Report> {
        let program = testkit::java::ox_binary();
        let program = program.inspect_err(|why| testkit::java::skip("doctor's commands", why));
        evidence.installation.program = program.ok()?;
        evidence.installation.is_on_path = false;
        Some(Report::new(&evidence))
    }

    /// Runs the command of a finding. It has to succeed, and either remove the fault and keep the
    /// data, or leave every file as it was.
    pub fn run_command(&self, finding: &Finding) -> Result<(), String> {
        let look_again = || {
            let request = self.last_request.borrow().clone().expect("an earlier look");
            Evidence::gather(&request).expect("there is something to look at")
        };
        let trees = |evidence: &Evidence| -> Vec<_> {
            let contents = evidence.data.iter().filter_map(|data| data.history.contents());
            let written = contents.filter(|tree| tree.last_zxid.0 > 0);
            written.map(|tree| (tree.last_zxid, tree.digest)).collect()
        };
        let trees_before = finding.cures.then(|| trees(&look_again()));
        let files_before = read_all(self.root.path());
        let mut shell = Command::new("bash");
        shell.args(["-c", &finding.next]).current_dir("/").stdin(Stdio::null());
        let output = shell.output().expect("bash runs");
        if !output.status.success() || finding.next.is_empty() {
            return Err(format!("{} failed: {output:?}", finding.next));
        }
        let Some(trees_before) = trees_before else {
            let files = read_all(self.root.path());
            let is_kept = files_before.iter().all(|(path, bytes)| files.get(path) == Some(bytes));
            return is_kept.then_some(()).ok_or(format!("{} changed a file", finding.next));
        };
        let after = look_again();
        // A later zxid: logs that the server did not see before.
        let is_kept = |old: &(_, _)| trees(&after).iter().any(|new| new == old || new.0 > old.0);
        if !trees_before.iter().all(is_kept) {
            return Err(format!("{} lost data", finding.next));
        }
        let report = Report::new(&after);
        let is_same = |other: &Finding| other.check == finding.check;
        let is_refused =
            after.data.iter().any(|data| data.has_history()) && trees(&after).is_empty();
        if report.findings.iter().any(is_same) || is_refused {
            return Err(format!("{} did not cure it:\n{report}", finding.next));
        }
        Ok(())
    }
}

/// Stages every fault, tidy and untidy, demands its name and command, and runs that command.
#[track_caller]
pub fn must_name(faults: &[Fault]) {
    let mut missed = Vec::new();
    for ((at, (check, next, stage)), is_untidy) in
        faults.iter().enumerate().flat_map(|fault| [(fault, false), (fault, true)])
    {
        let site = Site::with_style(is_untidy);
        let Some(report) = site.report(stage(&site)) else { return };
        let is_named = |finding: &&Finding| {
            finding.check == *check && finding.next.contains(next) && !finding.what.is_empty()
        };
        let finding = report.findings.iter().find(is_named);
        let finding = finding.ok_or(format!("no {next:?} in\n{report}"));
        if let Err(why) = finding.and_then(|finding| site.run_command(finding)) {
            missed.push(format!("fault {at}, {check}: {why}"));
        }
    }
    assert!(missed.is_empty(), "{}", missed.join("\n\n"));
}

fn read_all(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(dir).expect("listed").map(|entry| entry.expect("an entry").path());
    let read = |path: PathBuf| match fs::read(&path) {
        Ok(bytes) => BTreeMap::from([(path, bytes)]),
        Err(_) => read_all(&path),
    };
    paths.flat_map(read).collect()
}

/// Copies files, not folders.
pub fn copy_all(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a folder");
    for entry in fs::read_dir(from).expect("listed") {
        let path = entry.expect("an entry").path();
        fs::copy(&path, to.join(path.file_name().expect("a name"))).expect("copied");
    }
}
