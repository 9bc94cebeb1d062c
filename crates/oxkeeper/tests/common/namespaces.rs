//! Linux namespaces for a test host.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::thread;

/// A process that keeps its namespaces alive until this value is dropped.
pub struct Namespaces(Child);

impl Namespaces {
    /// Runs `unshare`, whose script must end with `echo ready; exec cat`. Without root it prints a
    /// note and returns `None`.
    pub fn create(unshare: &mut Command) -> Option<Self> {
        if !rustix::process::geteuid().is_root() {
            testkit::java::skip(thread::current().name().unwrap_or("a test"), &"it needs root");
            return None;
        }
        if !testkit::java::has_program("unshare") {
            return None;
        }
        let mut init = unshare.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(init.stdout.take().unwrap()).read_line(&mut line).unwrap();
        assert_eq!(line, "ready\n", "no namespaces; interop/setup.sh hosts installs the tools");
        Some(Namespaces(init))
    }

    /// The target for `nsenter`.
    pub fn pid(&self) -> u32 {
        self.0.id()
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        // `wait` closes standard input, which ends `cat`.
        let _ = self.0.wait();
    }
}
