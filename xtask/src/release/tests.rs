use std::fs;

use clap::Parser as _;
use tempfile::TempDir;

use super::inputs::git;
use super::*;
use crate::process::stdout_of;

const README: &str = "It passes [0](docs/development/test-results.md#figures \"Tests\") tests.\n";

struct Checkout {
    folder: TempDir,
    runner: Runner,
}

impl Checkout {
    fn new() -> Self {
        let folder = TempDir::new().unwrap();
        let runner = Runner::new(folder.path().into(), folder.path().join("gate")).unwrap();
        let checkout = Checkout { folder, runner };
        checkout.git("init");
        for name in [
            "README.md",
            "docs/development/testing.md",
            "fuzz/Cargo.toml",
            "docs/development/benchmarks/x",
            "src/a",
        ] {
            checkout.write(name, if name == "README.md" { README } else { "" });
        }
        checkout.commit();
        checkout
    }

    fn git(&self, words: &str) {
        stdout_of(git(self.folder.path()).args(words.split(' '))).unwrap();
    }

    fn commit(&self) {
        self.git("add --all");
        self.git("-c user.name=test -c user.email=test@localhost commit --no-gpg-sign -m change");
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap()
    }

    fn run(&self, command: &str) -> Status {
        self.runner.run_if_due(&job(command), false).unwrap();
        self.runner.status(&job(command)).unwrap()
    }

    fn breaches(&self) -> String {
        pages::check(self.folder.path()).unwrap().concat()
    }
}

fn job(command: &str) -> Job {
    Job::new("simulator", command).reads("src").figure("Tests", r"(\d+) passed")
}

#[test]
fn a_job_runs_again_only_when_its_inputs_change() {
    let (checkout, command) = (Checkout::new(), "echo 7 passed | tee -a runs");
    for (changed, runs) in
        [("other", 1), ("src/notes.md", 1), ("another", 1), ("src/a", 2), ("src/b", 3)]
    {
        checkout.write(changed, "new");
        checkout.commit();
        assert_eq!(checkout.run(command), Status::Passed);
        assert_eq!(checkout.read("runs").lines().count(), runs, "{changed}");
    }
    checkout.write("src/uncommitted", "");
    assert_eq!(checkout.runner.status(&job(command)).unwrap(), Status::Outdated);
}

#[test]
fn uncommitted_inputs_are_refused() {
    let checkout = Checkout::new();
    checkout.write("src/a", "new");
    let error = checkout.runner.run_if_due(&job("echo 7 passed"), false).unwrap_err();
    assert!(error.to_string().contains("src/a"), "{error}");
}

#[test]
fn a_job_that_did_not_run_whole_has_failed() {
    let checkout = Checkout::new();
    for command in ["echo 7 passed; exit 2", "echo 7 passed; echo SKIPPED a: no Java", "true"] {
        assert_eq!(checkout.run(command), Status::Failed, "{command}");
        assert!(checkout.breaches().contains("README.md:1: quotes a figure"));
    }
    checkout.run("echo 7 passed | tee src/a");
    assert!(checkout.read(pages::RESULTS).contains("FAILED (its inputs changed"));
}

#[test]
fn a_job_leaves_no_process_behind() {
    let checkout = Checkout::new();
    let command = "exec 9>held; flock 9; set -m; sleep 300 & echo 7 passed";
    assert_eq!(checkout.run(command), Status::Passed);
    let held = fs::File::open(checkout.folder.path().join("held")).unwrap();
    testkit::poll::eventually(|| held.try_lock().is_ok());
}

#[test]
fn a_flaky_job_has_failed_until_its_inputs_change() {
    let (checkout, command) = (Checkout::new(), "echo 7 passed; ! mkdir tried");
    assert_eq!([command; 3].map(|it| checkout.run(it)), [Status::Failed; 3]);
    assert!(checkout.read(pages::RESULTS).contains("FAILED (flaky: it needed 2 attempts)"));
    checkout.write("src/a", "fixed");
    checkout.commit();
    assert_eq!(checkout.run(command), Status::Passed);
}

#[test]
fn a_recurring_job_always_runs_and_is_never_outdated() {
    for (name, status) in [("faults-soak", Status::Passed), ("bench-kill", Status::Measured)] {
        let checkout = Checkout::new();
        let job = Job::new(name, "echo >>runs").reads("src").recurring();
        checkout.runner.run_if_due(&job, false).unwrap();
        checkout.runner.run_if_due(&job, false).unwrap();
        assert_eq!(checkout.read("runs").lines().count(), 2);
        checkout.write("src/a", "new");
        checkout.commit();
        assert_eq!(checkout.runner.status(&job).unwrap(), status);
        assert!(checkout.read(pages::RESULTS).contains(&format!("| `{name}` | {status} |")));
    }
}

#[test]
fn no_other_job_can_start_while_one_runs() {
    let command = "flock --shared --nonblock -E 7 gate/machine.lock true; echo $? passed";
    let checkout = Checkout::new();
    checkout.run(command);
    assert_eq!(checkout.read("README.md"), README.replace("[0]", "[7]"));
}

#[test]
fn quotes_and_pages_have_to_agree_with_the_results() {
    let checkout = Checkout::new();
    checkout.run("echo 1002003 passed");
    assert_eq!(checkout.read("README.md"), README.replace("[0]", "[1,002,003]"));
    assert_eq!(checkout.breaches(), "");
    for page in ["README.md", "docs/development/testing.md", pages::RESULTS, pages::FAILOVER] {
        checkout.write(page, README);
        assert!(checkout.breaches().contains(&format!("{page}:1: disagrees")));
    }
}

#[test]
fn commands_parse_and_inputs_exist() {
    let (root, jobs) = (workspace_root(), jobs::all(&workspace_root()).unwrap());
    for job in &jobs {
        if let Some((_, words)) = job.command.split_once("cargo ") {
            assert!(crate::Args::try_parse_from(words.split(' ')).is_ok(), "{words}");
        }
        let exists = |path: &&str| path.starts_with(':') || root.join(path).exists();
        assert!(job.paths.iter().all(exists), "{job:?}");
    }
    let targets = fs::read_dir(root.join("fuzz/fuzz_targets")).unwrap().count();
    assert_eq!(select(&jobs, Tier::Gate, &["fuzz-".to_owned()]).unwrap().len(), targets);
    assert!(select(&jobs, Tier::Gate, &["fuzz-".to_owned(), "simualtor".to_owned()]).is_err());
}
