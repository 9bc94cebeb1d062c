//! Who changed it, why it was slow, and what happened.

mod events;
mod slow;
mod writers;

use serde_json::Value;
use testkit::http;
use testkit::process::loopback;

use crate::cluster::{Cluster, SUPER};
use crate::program::{oxkeeper, texts};

const SETTINGS: &str = "oxkeeper.admin.superUserOnly=true";

impl Cluster {
    /// Runs a command without credentials, in the cluster's folder.
    fn try_command(&self, via: usize, line: &str) -> (i32, String, String) {
        let mut command = oxkeeper(&Vec::from_iter(line.split(' ')));
        command.arg(format!("--servers=127.0.0.1:{}", self.ports[via - 1][0]));
        texts(&command.current_dir(&self.folder).output().unwrap())
    }

    #[track_caller]
    pub(crate) fn administer(&self, via: usize, line: &str) -> String {
        let (code, out, err) = self.try_command(via, &format!("{line} {SUPER}"));
        assert_eq!(code, 0, "{line}: {out}{err}");
        out
    }

    /// One list of a command's JSON.
    #[track_caller]
    fn rows(&self, via: usize, line: &str, list: &str) -> Vec<Value> {
        let json = self.administer(via, &format!("{line} --json"));
        serde_json::from_str::<Value>(&json).unwrap()[list].as_array().unwrap().clone()
    }

    fn get(&self, id: usize, path: &str) -> String {
        let login = [("Authorization", "digest super:secret")];
        let answer = http::open(loopback(self.ports[id - 1][3]), path, &login, None).unwrap();
        std::io::read_to_string(answer.body).unwrap()
    }

    fn get_json(&self, id: usize, path: &str) -> Value {
        serde_json::from_str(&self.get(id, path)).unwrap()
    }
}
