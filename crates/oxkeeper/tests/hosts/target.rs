//! Every command talks to the named server alone, beside a listener on the default ports.

use testkit::keys::Keys;
use testkit::poll::eventually;

use super::host::{Host, Server};
use crate::cluster::SUPER_DIGEST;

/// Records each connection to the default ports.
const DECOY: &str = r#"
import select, socket
ports = [socket.create_server(("127.0.0.1", port)) for port in (2181, 8080)]
open("ready", "w").close()
while True:
    for port in select.select(ports, [], [])[0]:
        print(port.getsockname(), file=open("contacted", "a"), flush=True)
        port.accept()[0].close()
"#;

/// Commands that must succeed in this order. `$ROUND` keeps the nodes of each run apart.
pub const COMMANDS: &str = r#"
ox create -p /$ROUND/a v1
ox set /$ROUND/a v2
test "$(ox get /$ROUND/a)" = v2
test "$(ox ls /$ROUND)" = a
ox stat /$ROUND/a | grep -x 'version: 1'
ox cli get --raw /$ROUND/a | grep -x v2
ox status
ox member list
ox 4lw srvr | grep Mode
ox lock /$ROUND/lock -- true
ox id next /$ROUND/id
ox discover web
ox discover --list
ox lock --list
ox config pull /$ROUND pulled-$ROUND
ox limit list
ox top --once
ox changes /$ROUND | grep setData
ox history /$ROUND/a | grep v2
ox backup --to backup
ox rm -r /$ROUND
ox undelete --yes /$ROUND | grep 'Restoring .* on .*:[34]181'
ox restore --from backup --path /$ROUND --dry-run
ox doctor --seconds 60 --only server-down
ox bench --connections 2 --depth 4 --keys 1 --size 100k --warmup 0 --duration 50ms
"#;

/// The decoy and a server on the ports 3181 and 9080.
fn start(host: &Host, settings: &str) -> [Server; 2] {
    host.write("decoy.py", DECOY);
    host.configure(&format!("clientPort=3181 admin.serverPort=9080 {settings}"));
    let decoy = host.start(&format!("python3 {}", host.path("decoy.py")), "");
    let server = host.start("", "");
    eventually(|| {
        host.try_run("test -e ready && ./oxkeeper status --servers localhost:3181").is_ok()
    });
    eventually(|| host.accepts("127.0.0.1", 9080));
    [decoy, server]
}

/// Runs a script in which `ox` is the program with `options` before its verb.
fn run(host: &Host, options: &str, script: &str) -> String {
    let setup = "set -o pipefail; export XDG_CONFIG_HOME=$PWD/config XDG_STATE_HOME=$PWD/state";
    let output = host.run(&format!("{setup}; ox() {{ ./oxkeeper {options} \"$@\"; }}; {script}"));
    assert_eq!(host.run("cat contacted 2>/dev/null || true"), "", "{options}: {script}");
    output
}

fn fails(host: &Host, command: &str, message: &str) {
    let output = run(host, "", &format!("if {command}; then exit 1; fi"));
    assert!(output.contains(message), "{command}: {output}");
}

#[test]
fn one_address_is_enough_and_no_default_is_used() {
    let Some(host) = Host::new() else { return };
    let _running = start(&host, "");
    for (round, (setup, options)) in [
        ("", "--servers localhost:3181"),
        ("export OXKEEPER_ADMIN=localhost:9080", ""),
        ("./oxkeeper context add a --servers localhost:3181; ./oxkeeper context use a", ""),
        ("export OXKEEPER_SERVERS=localhost:2181 OXKEEPER_ADMIN=localhost:8080", "--context a"),
    ]
    .into_iter()
    .enumerate()
    {
        run(&host, options, &format!("ROUND=r{round}; {setup}\n{COMMANDS}"));
    }
    assert_eq!(run(&host, "", "stat -c %a config/oxkeeper/contexts.json"), "600\n");
    fails(&host, "ox get / --context b", "there is no context b");
    fails(&host, "OXKEEPER_CONTEXT=a OXKEEPER_SERVERS=localhost ox get /", "both set");
    fails(
        &host,
        "OXKEEPER_SERVERS=localhost:1 ox rm -r /r0 --admin localhost:9080",
        "--servers too",
    );
    fails(&host, "ox cli -server '' deleteall /r0", "names no server");
    fails(&host, "echo deleteall /r0 | ox cli -server", "names no server");
    fails(&host, "ox cli --server=localhost:1 deleteall /r0", "did you mean --servers");
    run(&host, "", "ox context add b --servers localhost:1");
    fails(&host, "ox rm -r /r0 --context b --admin localhost:9080", "--servers too");
    fails(
        &host,
        "OXKEEPER_SERVERS=localhost:1 OXKEEPER_ADMIN=localhost:9080 ox status",
        "cannot be reached",
    );
    fails(&host, "OXKEEPER_SERVERS=localhost:1 ox doctor --seconds 60 --fix", "localhost:1");
    fails(&host, "ox backup --servers localhost:1 --to other", "localhost:1: it cannot be reached");
    fails(&host, "echo '{' > config/oxkeeper/contexts.json; ox get /", "is damaged at line");
    // Format 1
    let contexts = r#"{"version":1,"current":"a","contexts":{"a":{"servers":["localhost:3181/r0"],
        "admin":null,"auth":["digest:bob:pw"],"tls":false,"properties":[]}}}"#;
    host.write("config/oxkeeper/contexts.json", contexts);
    assert_eq!(
        run(&host, "", "ox get /a; ox context list"),
        "v2* a servers=localhost:3181/r0 user=bob\n"
    );
}

#[test]
fn an_empty_variable_is_refused_and_apaches_shell_ignores_contexts() {
    let Some(host) = Host::new() else { return };
    let _running = start(&host, "");
    run(&host, "", "ox context add a --servers localhost:3181; ox context use a; ox create /app");
    for name in ["OXKEEPER_SERVERS", "OXKEEPER_ADMIN", "OXKEEPER_CONTEXT"] {
        fails(&host, &format!("{name}= ox rm /app"), &format!("{name} is set but empty"));
        fails(&host, &format!("{name}=' ' ox cli delete /app"), "is set but empty");
        run(&host, "", &format!("{name}= ox stat /app --servers localhost:3181"));
    }
    fails(&host, "OXKEEPER_PASSWORD_FILE= ox rm /app --auth digest:deploy", "is set but empty");
    fails(
        &host,
        "ox rm /app --auth digest:deploy:",
        "password in --auth or OXKEEPER_AUTH is empty",
    );
    let shell = "ox org.apache.zookeeper.ZooKeeperMain";
    run(&host, "", &format!("{shell} --context a stat /app"));
    for variable in ["", "OXKEEPER_CONTEXT=a"] {
        let script = format!("export XDG_CONFIG_HOME=$PWD/config; {variable} {shell} < /dev/null");
        let output = host.run(&script.replace("ox ", "./oxkeeper "));
        assert!(output.contains("Connecting to localhost:2181"), "{output}");
    }
}

#[test]
fn the_login_of_the_variables_goes_only_to_the_servers_that_they_name() {
    let Some(host) = Host::new() else { return };
    let _running = start(&host, "");
    let setup = "ox context add here --servers localhost:3181
        ox context add elsewhere --servers localhost:1; echo pw > password";
    run(&host, "", setup);
    for (variables, options, is_sent) in [
        ("", "--servers localhost:3181", true),
        ("OXKEEPER_SERVERS=localhost:1,localhost:3181", "--servers localhost:3181", true),
        ("OXKEEPER_SERVERS=localhost:3181", "--admin localhost:9080", true),
        ("OXKEEPER_CONTEXT=here", "--servers localhost:3181", true),
        ("OXKEEPER_SERVERS=localhost:1", "--servers localhost:3181", false),
        ("OXKEEPER_SERVERS=localhost:1", "--context here", false),
        ("OXKEEPER_ADMIN=localhost:1", "--admin localhost:9080", false),
        ("OXKEEPER_CONTEXT=elsewhere", "--servers localhost:3181", false),
    ] {
        for login in ["digest:bob:pw", "digest:bob OXKEEPER_PASSWORD_FILE=password"] {
            let script = format!("OXKEEPER_AUTH={login} {variables} ox cli {options} whoami");
            let output = run(&host, "", &script);
            assert_eq!(output.contains("digest: bob"), is_sent, "{script}: {output}");
            assert_eq!(output.contains("is not sent"), !is_sent, "{script}: {output}");
        }
    }
}

#[test]
fn doctor_keeps_the_login_of_a_context_from_the_servers_that_its_arguments_name() {
    let Some(host) = Host::new() else { return };
    host.configure(&format!(
        "DigestAuthenticationProvider.superDigest={SUPER_DIGEST} oxkeeper.admin.superUserOnly=true"
    ));
    let mut server = host.start("", "");
    server.wait_until(|_| host.serves("127.0.0.1"));
    run(&host, "", "ox context add a --servers localhost:2181 --auth digest:super:secret");
    // Only the super user gets the events.
    let has_logged_in = |command: &str| {
        let script = format!("rm -f b.tgz; {command} --seconds 60 --bundle b.tgz || [ $? = 1 ]");
        run(&host, "", &script);
        run(&host, "", "tar xzOf b.tgz --wildcards '*events*'").contains(" start: ")
    };
    assert!(has_logged_in("OXKEEPER_CONTEXT=a ox doctor"));
    assert!(has_logged_in("ox doctor zoo.cfg --context a"));
    assert!(!has_logged_in("OXKEEPER_CONTEXT=a ox doctor 127.0.0.1:2181"));
    run(&host, "", "ox context use a");
    assert!(has_logged_in("ox doctor"));
    for arguments in ["127.0.0.1:2181", "127.0.0.1:2181 --tls=false", "zoo.cfg", "--fix"] {
        assert!(!has_logged_in(&format!("ZOOCFGDIR=. ox doctor {arguments}")), "{arguments}");
    }
}

#[test]
fn a_port_of_another_server_is_not_taken_for_the_named_one() {
    let Some(host) = Host::new() else { return };
    let _running = start(&host, "");
    // What a server behind a port mapping would say.
    let mapped = r#"
import socket
port = socket.create_server(("127.0.0.1", 4181))
while True:
    with port.accept()[0] as client:
        client.recv(100)
        client.sendall(b"Ports: process=1 http=:9080\n")
"#;
    host.write("mapped.py", mapped);
    let _mapped = host.start(&format!("python3 {}", host.path("mapped.py")), "");
    eventually(|| host.run("./oxkeeper 4lw localhost 4181 srvr || true").contains("Ports"));
    fails(&host, "ox backup --servers localhost:4181 --to backup", "another server answers");
}

#[test]
fn one_login_and_one_set_of_tls_options_serve_both_ports() {
    let Some(host) = Host::new() else { return };
    let Some(keys) = Keys::for_test("one_login_and_one_set_of_tls_options") else { return };
    let (own, ca) = (keys.text("server.pem"), keys.text("ca.pem"));
    let _running = start(
        &host,
        &format!(
            "secureClientPort=4181 serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory \
             ssl.keyStore.location={own} ssl.trustStore.location={ca} admin.forceHttps=true \
             admin.needClientAuth=true ssl.quorum.keyStore.location={own} ssl.quorum.trustStore.location={ca}"
        ),
    );
    let tls = format!(
        "--cacert {ca} --cert {} --key {}",
        keys.text("client.crt"),
        keys.text("client.key")
    );
    for (round, address) in
        ["--servers localhost:4181", "--admin localhost:9080"].iter().enumerate()
    {
        run(&host, &format!("{address} {tls}"), &format!("ROUND=r{round}\n{COMMANDS}"));
    }
    // The TLS options may be meant for the admin port alone.
    run(
        &host,
        &format!("--servers localhost:3181 {tls}"),
        "ox rm -r /r0 --tls=false; ox undelete --yes /r0",
    );
    fails(&host, "ox get / --servers localhost:4181 --session-timeout 30", "this port uses TLS");
    fails(&host, "ox bench --servers localhost:4181", "this port uses TLS");
    fails(&host, "ox cli -server localhost:4181 ls /", "this port uses TLS");
    fails(&host, &format!("ox 4lw srvr --servers localhost:3181 {tls}"), "does not use TLS");
    fails(&host, "ox member list --admin localhost:9080", "https://");
    fails(&host, "ox member list --admin https://localhost:9080", "--cacert");

    let script = r#"
        export OXKEEPER_SERVERS=localhost:3181
        ox create /bob secret --acl auth::cdrwa --auth digest:bob:pw
        OXKEEPER_AUTH=$'digest:bob:pw\n' ox cli get --raw /bob
        for password in pw 'pw\n' 'pw\r\n'; do
            printf $password > password
            ox get /bob --auth digest:bob --password-file password
        done"#;
    assert_eq!(run(&host, "", script), format!("/bob\n{}", "secret".repeat(4)));
    let script =
        "ox context add bob --servers localhost:3181 --auth digest:bob --password-file password
        ox get /bob --context bob
        ox create /alice --context bob --auth digest:alice --acl auth::cdrwa
        ox get /alice --context bob --auth digest:alice:pw";
    fails(&host, &format!("{{ {script}; }}"), "/alice");
    fails(&host, "ox get /bob --servers localhost:3181 --json", r#""code":"no_permission""#);
}

#[test]
fn status_exits_with_0_only_with_a_quorum() {
    let Some(host) = Host::new() else { return };
    let list: String =
        (1..=3).map(|id| format!(" server.{id}=127.0.0.1:288{id}:388{id};318{id}")).collect();
    let start = |id: u8| {
        host.write(&format!("data{id}/myid"), &id.to_string());
        let admin = if id == 1 { "serverPort=9080" } else { "enableServer=false" };
        let data = host.path(&format!("data{id}"));
        host.configure(&format!("dataDir={data} clientPort=318{id} admin.{admin}{list}"));
        let server = host.start("", "");
        eventually(|| host.accepts("127.0.0.1", 3180 + u16::from(id)));
        server
    };
    let mut servers = Vec::from([1, 2, 3].map(start));
    for expected in
        ["3 of 3 voters are serving; 1 more may fail", "2 of 3 voters are serving; 0 more"]
    {
        // With and without an admin port.
        for address in ["localhost:3181", "localhost:3182"] {
            let status = format!("./oxkeeper status --servers {address}");
            eventually(|| host.try_run(&status).is_ok_and(|output| output.contains(expected)));
        }
        servers.pop();
    }
    let status = || host.try_run("./oxkeeper status --servers localhost:3181,localhost:3182");
    eventually(|| status().is_err_and(|output| output.contains("No quorum")));
}

#[test]
fn status_knows_an_observer_without_a_quorum() {
    let Some(host) = Host::new() else { return };
    host.write("observer/myid", "3");
    let list = "server.1=127.0.0.1:2881:3881 server.2=127.0.0.1:2882:3882 \
                server.3=127.0.0.1:2883:3883:observer";
    host.configure(&format!("dataDir={} admin.enableServer=false {list}", host.path("observer")));
    let _server = host.start("", "");
    let status = || host.try_run("./oxkeeper status --json");
    eventually(|| status().is_err_and(|output| output.contains(r#""voter":false"#)));
}

#[test]
fn the_benchmark_logs_in_with_sasl() {
    let Some(host) = Host::new() else { return };
    let module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
    let sections = [
        format!("Server {{ {module} user_bob=right; }};"),
        format!("Client {{ {module} username=bob password=right; }};"),
        format!("Wrong {{ {module} username=bob password=wrong; }};"),
    ];
    host.write("jaas.conf", &sections.join("\n"));
    let jaas = format!("-Djava.security.auth.login.config={}", host.path("jaas.conf"));
    host.configure(
        "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider \
         sessionRequireClientSASLAuth=true",
    );
    let mut server = host.start("", &jaas);
    server.wait_until(|_| host.serves("127.0.0.1"));
    let bench = "./oxkeeper bench --connections 2 --keys 1 --warmup 0 --duration 50ms";
    host.run(&format!("{bench} {jaas}"));
    assert!(host.try_run(bench).is_err());
    let refused = host.try_run(&format!("{bench} {jaas} -Dzookeeper.sasl.clientconfig=Wrong"));
    assert!(refused.unwrap_err().contains("SASL authentication failed"));
}

#[test]
fn a_wrong_option_of_the_server_is_a_json_error_on_request() {
    let Some(host) = Host::new() else { return };
    let output = host.try_run("./oxkeeper server --port x --json").unwrap_err();
    assert!(output.contains(r#""code":"#) && output.contains("must be a number"), "{output}");
}

#[test]
fn a_server_without_a_configuration_takes_its_ports_and_directory() {
    let Some(host) = Host::new() else { return };
    host.write("launch", "exec $1 server -Dx=y --port 3181 --admin-port=9080 --data-dir 'my data'");
    let _server = host.start(&format!("sh {}", host.path("launch")), "");
    eventually(|| host.try_run("./oxkeeper ls --admin localhost:9080").is_ok());
    assert!(host.accepts("127.0.0.1", 3181) && !host.accepts("127.0.0.1", 2181));
    host.run("test -d 'my data/version-2'");
    fails(&host, "ox server --port 1 zoo.cfg", "set clientPort");
    fails(&host, "ox deleteall /a", "Did you mean 'rm -r'");
}

#[test]
fn doctor_names_the_program_on_the_client_port_while_other_members_run() {
    let Some(host) = Host::new() else { return };
    host.run(
        "mount -t tmpfs none /run; ip netns add other
        ip link add here type veth peer name there netns other
        ip address add 10.0.0.1/24 dev here; ip link set here up
        ip -n other address add 10.0.0.2/24 dev there; ip -n other link set there up",
    );
    let list = "server.1=10.0.0.1:2888:3888 server.2=10.0.0.2:2888:3888";
    host.write("other/myid", "2");
    host.configure(&format!("{list} dataDir={}", host.path("other")));
    let mut other = host.start("ip netns exec other", "");
    other.wait_until(|_| host.accepts("10.0.0.2", 2181));
    host.write("data/myid", "1");
    host.configure(list);
    let listen = "import socket, time; port = socket.create_server(('', 2181)); time.sleep(600)";
    let mut program = host.spawn(&format!("exec python3 -c \"{listen}\""));
    program.wait_until(|_| host.accepts("127.0.0.1", 2181));
    for target in ["zoo.cfg", "localhost:2181"] {
        let report = host.try_run(&format!("./oxkeeper doctor --seconds 10 {target}")).unwrap_err();
        let owner = format!("taken by process {} ", program.process.id());
        assert!(report.contains(&owner) && !report.contains("it hangs"), "{report}");
    }
}
