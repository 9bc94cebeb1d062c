//! What is timed. Each job finds the tree at `/t`, and `/t` again in `t.jsonl` and `pulled`.

/// How a job reaches the server.
#[derive(Debug, Clone, Copy)]
pub enum Call {
    /// The arguments of `oxkeeper`.
    Command(&'static str),
    /// The method and the target of a request to the admin port.
    Api(&'static str, &'static str),
}

pub struct Job {
    pub call: Call,
    /// Commands that run first, and are not timed. `/w` does not exist before them.
    pub prepare: &'static [&'static str],
    /// The same job in Apache's shell.
    pub java: Option<&'static str>,
}

const COPY: &[&str] = &["cp /t /w"];
/// Every value differs from `t.jsonl`.
const OTHER_COPY: &[&str] = &["import /w other.jsonl"];

const fn command(words: &'static str) -> Job {
    Job { call: Call::Command(words), prepare: &[], java: None }
}

const fn api(method: &'static str, target: &'static str) -> Job {
    Job { call: Call::Api(method, target), prepare: &[], java: None }
}

impl Job {
    const fn after(self, prepare: &'static [&'static str]) -> Self {
        Job { prepare, ..self }
    }

    const fn in_java(self, words: &'static str) -> Self {
        Job { java: Some(words), ..self }
    }

    pub fn reads_history(&self) -> bool {
        ["undelete", "changes", "history"].iter().any(|word| self.name().contains(word))
    }

    pub fn name(&self) -> String {
        match self.call {
            Call::Command(words) => words.to_owned(),
            Call::Api(method, target) => format!("{method} {target}"),
        }
    }
}

pub const JOBS: &[Job] = &[
    command("ls /t").in_java("ls /t"),
    command("ls -l /t"),
    command("ls -R /t").in_java("ls -R /t"),
    command("tree /t"),
    command("du /t"),
    command("find /t --name state"),
    command("find /t --data x"),
    command("find /w --older-than 0 --delete --yes").after(COPY),
    command("export /t out.jsonl"),
    command("import /w t.jsonl"),
    command("import --overwrite /w t.jsonl").after(OTHER_COPY),
    command("import --overwrite --prune --yes /t t.jsonl"),
    command("diff /t /w").after(COPY),
    command("cp /t /w"),
    command("mv /w/a /w/b").after(&["cp /t /w/a"]),
    command("acl get -R /t"),
    command("acl set -R /w world:anyone:cdrw")
        .after(COPY)
        .in_java("setAcl -R /w world:anyone:cdrw"),
    command("rm -r /w").after(COPY).in_java("deleteall /w"),
    command("txn script.txt"),
    command("cli ls -R /t").in_java("ls -R /t"),
    command("cli tree /t"),
    command("cli find /t -data x"),
    command("cli export /t out.jsonl"),
    command("cli import -f /w t.jsonl").after(OTHER_COPY),
    command("cli diff /t t.jsonl"),
    command("cli setAcl -R /w world:anyone:cdrw")
        .after(COPY)
        .in_java("setAcl -R /w world:anyone:cdrw"),
    command("cli deleteall /w").after(COPY).in_java("deleteall /w"),
    command("config pull /t fresh"),
    command("config push pulled /w"),
    command("lock --status /queue"),
    command("lock --list /locks"),
    command("discover --list"),
    command("undelete --yes /w").after(&["cp /t /w", "rm -r /w"]),
    command("changes /one --since 1s").after(&["set /one v"]),
    command("history /one").after(&["set /one v"]),
    api("GET", "/changes?path=/one&last=1").after(&["set /one v"]),
    api("GET", "/api/children?path=/t&order=name"),
    api("GET", "/api/search?path=/t&data=x"),
    api("GET", "/api/export?path=/t"),
    api("POST", "/api/import?path=/w"),
    api("POST", "/api/import?path=/w&overwrite=true").after(OTHER_COPY),
    api("POST", "/api/copy?path=/t&to=/w"),
    api("POST", "/api/move?path=/w/a&to=/w/b").after(&["cp /t /w/a"]),
    api("PUT", "/api/acl?path=/w&recursive=true").after(COPY),
    api("DELETE", "/api/node?path=/w&recursive=true&version=-1").after(COPY),
];
