//! Runs every example of every `--help`. An example must exit with 0, unless a table here says more.

use std::process::Command;

use testkit::keys::Keys;

use super::host::{Host, Server};

/// The examples that need a host without a server.
const OFFLINE: [&str; 6] =
    ["server", "ensemble", "purge", "txnlog", "snapshot", "accept-data-loss"];

/// Sample values, and those of this test. S3 has tests of its own.
const SAMPLES: &[(&str, &str)] = &[
    (" 0x1a:2@1772357467455", " $(created /app)"),
    (" 0x100000a2f", " $(created /app)"),
    (" 0x1000a3f20001", " $(session)"),
    (" /backup/zk", " $PWD/backup/zk"),
    (" s3://bucket/zk", " $PWD/backup/bucket"),
    (" /var/lib/", " $PWD/lib/"),
    (" /logs/", " $PWD/logs/"),
    (" init admin", " init admin --password-stdin < password.txt"),
    (" --for 1m", " --for 1s"),
    (" /etc/nginx/", " $PWD/etc/"),
];

const ENVIRONMENT: &str =
    "set -o pipefail; export HOME=$PWD PATH=$PWD:$PATH; unset XDG_CONFIG_HOME XDG_STATE_HOME";

/// The programs and files that the examples name.
const FILES: &str = r#"
for name in job.sh backup.sh restart.sh scheduler web-server pg_isready; do echo '#!/bin/sh' > $name; done
mkdir -p bin nginx etc conf lib .local/share/bash-completion/completions .config/fish/completions
printf '#!/bin/sh\ntouch reloaded' > bin/nginx
printf '#!/bin/sh\ngrep -q progname && cat > /dev/null' > ncdu
printf '#!/bin/sh\noxkeeper create /tested' > bin/pytest
chmod +x *.sh scheduler web-server pg_isready ncdu bin/nginx bin/pytest
echo 'listen 80' > nginx/site.conf
echo 'workers = 4' > config.txt
echo old > password.txt; echo new > new.txt
echo 'ls /' > script.txt"#;

/// Five machines on a bridge. The first is the test host.
const NETWORK: &str = "
mount -t tmpfs none /run
ip link add lan type bridge; ip address add 10.0.0.1/24 dev lan; ip link set lan up
echo 10.0.0.1 zk1 >> hosts
for n in 2 3 4 5; do
    ip netns add zk$n
    ip link add to$n type veth peer name eth0 netns zk$n; ip link set to$n master lan up
    ip -n zk$n address add 10.0.0.$n/24 dev eth0; ip -n zk$n link set eth0 up; ip -n zk$n link set lo up
    echo 10.0.0.$n zk$n >> hosts
done";

/// What runs before the examples that contain the text. Every match counts.
const BEFORE: &[(&str, &str)] = &[
    ("oxkeeper access", "export OXKEEPER_AUTH=digest:super:secret"),
    ("access disable", "ANSWER=y"),
    ("user add alice", "for it in app kafka backup; do oxkeeper role grant $it --capability observe; done"),
    ("/app", "oxkeeper rm -rf /app; oxkeeper create -p /app/config v0"),
    ("create -p /app/config", "oxkeeper rm /app/config"),
    ("oxkeeper edit", "export VISUAL='sed -i s/v0/v1/'"),
    ("txn change.txt", "echo 'create /changed' > change.txt"),
    ("/app/secret", "oxkeeper create /app/secret s --auth digest:user:password --acl auth::cdrwa"),
    (" 0x", r#"created() { oxkeeper stat $1 | sed -n 's/^czxid: //p'; }"#),
    ("--at 0x", "oxkeeper backup --to backup/zk"),
    ("get -s /a", "oxkeeper create -p /a"),
    ("get --raw /a", "oxkeeper create -p /a"),
    (
        "--owner",
        "oxkeeper create -p /locks/a; coproc oxkeeper cli; echo create -e /locks/a/lock-0001 >&${COPROC[1]}
        timeout 100 sh -c 'until oxkeeper stat /locks/a/lock-0001; do sleep 0.1; done'",
    ),
    (
        "session close",
        "coproc oxkeeper cli; echo create -e /held >&${COPROC[1]}
        timeout 100 sh -c 'until oxkeeper stat /held; do sleep 0.1; done'
        session() { oxkeeper stat /held | sed -n 's/^ephemeral.*: //Ip'; }",
    ),
    ("undelete", "oxkeeper rm -r /app"),
    ("undelete /app", "ANSWER=y"),
    ("--overwrite /app", "ANSWER=y"),
    ("restore --from /backup/zk --data-dir", "mv lib/zookeeper lib/running; ANSWER=y"),
    ("restore --from s3", "rm -r lib/zookeeper"),
("restore --from /var/lib", "rm -rf lib/zookeeper; mv lib/running lib/zookeeper"),
    ("2281", "export CLIENT_JVMFLAGS=-Dzookeeper.ssl.trustStore.location=ca.pem"),
    ("doctor --fix", "ANSWER=n"),
    ("doctor", "ACCEPTED=1"),
    ("purge /logs", "mkdir -p logs; cp -r lib/zookeeper logs"),
];

/// Examples that keep running, and a command that succeeds once they have done their work. `$LOG` is their output.
const RUNNING: &[(&str, &str)] = &[
    ("watch /app/config --exec", "grep v0 app.conf"),
    ("watch /app/config", "grep v0 $LOG"),
    ("watch -r /app", "oxkeeper set /app/config v1; grep /app/config $LOG"),
    ("elect --observe", "oxkeeper elect --id me /scheduler -- sleep 0.2; grep me $LOG"),
    ("--check", "oxkeeper discover postgres | grep 5432"),
    ("discover --watch", "test -s $LOG"),
    ("config pull", "test -e reloaded -a -e etc/conf.d/site.conf"),
    ("changes /app --follow --json", "oxkeeper set /app/config v1; grep /app/config $LOG"),
    ("changes /app --follow", "oxkeeper set /app/config v1; grep /app/config $LOG"),
    ("--follow --keep", "oxkeeper backup verify backup/bucket"),
    ("server --port 2182", "oxkeeper ls --admin localhost:8081"),
    ("ensemble --servers 5", "oxkeeper status | grep '5 of 5'"),
    ("ensemble --tls", "oxkeeper status --tls-dir secure/tls/client | grep '3 of 3'"),
    ("oxkeeper ensemble", "oxkeeper status | grep '3 of 3'"),
];

/// Examples that name a past or a loss which a new ensemble does not have, and their answers.
const REFUSED: &[(&str, &str)] = &[
    ("member recover", "the old quorum still answers"),
    ("--at 2h", "outside the restorable range"),
    ("--at 10m", "outside the restorable range"),
    ("--at 2026", "outside the restorable range"),
];

#[derive(Clone, PartialEq)]
struct Example {
    /// The `export` lines above it.
    variables: String,
    line: String,
}

impl Example {
    fn verb(&self) -> &str {
        let after = self.line.split_once("oxkeeper").expect("it runs the program").1;
        after.split_whitespace().next().unwrap_or("server")
    }

    fn is_offline(&self) -> bool {
        OFFLINE.iter().any(|verb| self.verb().starts_with(verb))
    }

    fn lookup(&self, table: &[(&str, &'static str)]) -> impl Iterator<Item = &'static str> {
        table.iter().filter(|(text, _)| self.line.contains(text)).map(|(_, found)| *found)
    }

    fn run(&self, host: &Host) -> Result<(), String> {
        let place = |line: String, (from, to): &(&str, &str)| line.replace(from, to);
        let line = SAMPLES.iter().fold(self.line.clone(), place);
        let before: Vec<_> = self.lookup(BEFORE).collect();
        let setup =
            format!("{ENVIRONMENT}\nPATH=$PWD/bin:$PATH\n{}{}", self.variables, before.join("\n"));
        let is_server = (self.verb() == "server").then_some("oxkeeper status");
        // A temporary server ends with its command.
        if !self.line.contains("--temp")
            && let Some(check) = self.lookup(RUNNING).next().or(is_server)
        {
            let mut running = host.spawn(&format!("{setup}\nexec env {line} > running.log"));
            let check = format!("{ENVIRONMENT}; LOG=running.log; {check}");
            running.wait_until(|_| host.try_run(&check).is_ok());
            running.stop();
            host.run("rm running.log");
            return Ok(());
        }
        // A question needs a terminal.
        let script = format!(
            "{setup}\nif [ $ANSWER ]; then script -qec \"{}\" /dev/null <<< $ANSWER; \
             else {line}; fi || {{ code=$?; [ $code = \"$ACCEPTED\" ] || exit $code; }}",
            line.replace('\'', "")
        );
        match (host.try_run(&script), self.lookup(REFUSED).next()) {
            (Ok(_), None) => Ok(()),
            (Err(output), Some(answer)) if output.contains(answer) => Ok(()),
            (Ok(output) | Err(output), _) => Err(format!("{}\n{output}", self.line)),
        }
    }
}

/// The examples of a command and of those below it, each once.
fn collect(command: &[&str], examples: &mut Vec<Example>) {
    let help = Command::new(testkit::program!()).args(command).arg("--help").output();
    let help = String::from_utf8(help.unwrap().stdout).unwrap();
    let indented = |paragraph: &str| -> Vec<String> {
        let lines = paragraph.lines().filter_map(|line| line.strip_prefix("  "));
        let firsts = lines.filter_map(|line| line.split("  ").next()).filter(|it| !it.is_empty());
        firsts.map(str::to_owned).collect()
    };
    let paragraphs = || help.split("\n\n");
    let lines = paragraphs().find(|it| it.starts_with("Example")).map(indented).unwrap_or_default();
    assert!(!lines.is_empty(), "{command:?} has no example");
    let mut variables = String::new();
    for line in lines {
        let example = Example { variables: variables.clone(), line };
        if example.line.starts_with("export ") {
            variables += &format!("{}\n", example.line);
        } else if examples.iter().all(|known| known.line != example.line) {
            examples.push(example);
        }
    }
    let lists_commands = |it: &&str| match command {
        [] => !it.starts_with("Example") && !it.starts_with("Options"),
        _ => it.starts_with("Commands:"),
    };
    for row in paragraphs().filter(lists_commands).flat_map(indented) {
        let name = row.split(' ').next().unwrap();
        if name != "help" {
            collect(&[command, &[name]].concat(), examples);
        }
    }
}

fn examples(is_offline: bool) -> Vec<Example> {
    let mut examples = Vec::new();
    collect(&[], &mut examples);
    assert!(examples.len() > 100, "{}", examples.len());
    // Those of `migrate` need Java; see interop/migrate/host.py.
    examples.retain(|example| example.is_offline() == is_offline && example.verb() != "migrate");
    examples
}

fn start_member(host: &Host, id: u8, ids: &[u8], keys: &Keys) -> Server {
    let line = |other: &u8| {
        let role = if *other == id && id > 3 { ":observer" } else { "" };
        format!("server.{other}=zk{other}:2888:3888{role};2181\n")
    };
    let (config, data) =
        (if id == 1 { "conf/zoo.cfg".into() } else { format!("zoo{id}.cfg") }, format!("data{id}"));
    host.run(&format!("rm -rf {data}"));
    host.write(&format!("{data}/myid"), &id.to_string());
    let tls = format!(
        "admin.serverAddress=0.0.0.0\nsecureClientPort=2281\nssl.clientAuth=none\n\
         serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\nssl.keyStore.location={}",
        keys.text("server.pem")
    );
    let list: String = ids.iter().map(line).collect();
    // On a busy machine, a late heartbeat would start an election in the middle of an example.
    let settings = "tickTime=2000\ninitLimit=10\nsyncLimit=5\nreconfigEnabled=true\n4lw.commands.whitelist=*\n\
                    oxkeeper.heartbeatTimeoutMs=0\n\
                    DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4=";
    host.write(&config, &format!("{settings}\n{tls}\ndataDir={}\n{list}", host.path(&data)));
    let enter = if id == 1 { String::new() } else { format!("ip netns exec zk{id}") };
    host.spawn(&format!("exec {enter} ./oxkeeper server {config}"))
}

#[test]
fn the_examples_for_a_running_ensemble_work() {
    let Some(host) = Host::new() else { return };
    let Some(keys) = Keys::for_test("the_examples_for_a_running_ensemble_work") else { return };
    host.run(&format!("cp {} ca.pem", keys.text("ca.pem")));
    host.run(&format!("{FILES}\n{NETWORK}\nln -s ../data1 lib/zookeeper"));
    let mut servers = Vec::from([1, 2, 3].map(|id| start_member(&host, id, &[1, 2, 3], &keys)));
    servers[0].wait_until(|_| host.try_run("./oxkeeper status | grep '3 of 3'").is_ok());
    // These take servers away, so they come last.
    let (members, others): (Vec<_>, Vec<_>) =
        examples(false).into_iter().partition(|example| example.verb() == "member");
    let mut failures = Vec::new();
    for example in others.iter().chain(&members) {
        let line = &example.line;
        if line.contains("member add") {
            servers.push(start_member(&host, 4, &[1, 2, 3, 4], &keys));
        } else if line.contains("member apply") {
            servers.push(start_member(&host, 5, &[1, 2, 5], &keys));
        }
        failures.extend(example.run(&host).err());
    }
    assert!(failures.is_empty(), "{}\nServer 1:\n{}", failures.join("\n"), servers[0].log());
}

#[test]
fn the_examples_for_a_host_without_a_server_work() {
    let Some(host) = Host::new() else { return };
    host.run(FILES);
    host.write("conf/zoo.cfg", &format!("clientPort=2181\ndataDir={}", host.path("lib/zookeeper")));
    let mut server = host.spawn("exec ./oxkeeper server conf/zoo.cfg");
    server.wait_until(|_| host.serves("127.0.0.1"));
    host.run("yes 'create -s /node- data' | head -40 | ./oxkeeper cli || true");
    server.stop();
    host.run("cp -r lib/zookeeper/version-2 .; for copy in version-2/snapshot.1f snapshot.1 snapshot.1f; do cp version-2/snapshot.0 $copy; done");
    let failures: Vec<_> = examples(true).iter().filter_map(|it| it.run(&host).err()).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
