use testkit::java::{interop_dir, skip};
use testkit::keys::Keys;

use super::s3_mock::{Mock, Quirks};
use super::*;

const IDENTITIES: &str = r#"{"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
    "credentials": [{"accessKey": "key", "secretKey": "secret"}]}]}"#;

/// Starts SeaweedFS on loopback with the bucket `backups`, and points the shell at it.
fn start_s3(shell: &mut Shell) -> Option<Running> {
    let weed = interop_dir().join("s3/bin/weed");
    if !weed.is_file() {
        let (what, remedy) = ("SeaweedFS".to_owned(), "run interop/setup.sh s3".to_owned());
        skip("backup to S3", &testkit::process::Error::PeerMissing { what, remedy });
        return None;
    }
    let dir = shell.path("s3");
    fs::create_dir(&dir).unwrap();
    fs::write(dir.join("identities.json"), IDENTITIES).unwrap();
    let mut command = Command::new(weed);
    command.current_dir(&dir).env_clear().args([
        "-logtostderr",
        "server",
        "-dir=.",
        "-ip=127.0.0.1",
    ]);
    command.args([
        "-master.telemetry=false",
        "-master.volumeSizeLimitMB=100",
        "-volume.minFreeSpace=0",
    ]);
    command.args(["-master.raftHashicorp", "-master.electionTimeout=1s"]);
    command.args(["-s3", "-s3.config=identities.json", "-s3.port.iceberg=0"]);
    command.args(["-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"]);
    let mut port = 0;
    for service in ["master", "volume", "filer", "s3"] {
        port = free_port().unwrap();
        command.arg(format!("-{service}.port={port}"));
        command.arg(format!("-{service}.port.grpc={}", free_port().unwrap()));
    }
    let log = File::create(dir.join("log")).unwrap();
    let server = Running(command.stdout(Stdio::null()).stderr(log).spawn().unwrap());
    let endpoint = format!("http://127.0.0.1:{port}");
    let mut curl = Command::new("curl");
    curl.args(["-fs", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", "key:secret"]);
    curl.args(["-X", "PUT", &format!("{endpoint}/backups")]);
    eventually(|| curl.output().unwrap().status.success());
    shell.env.extend([
        ("AWS_ENDPOINT_URL", endpoint),
        ("AWS_ACCESS_KEY_ID", "key".to_owned()),
        ("AWS_SECRET_ACCESS_KEY", "secret".to_owned()),
    ]);
    Some(server)
}

#[test]
fn a_bucket_holds_a_backup_with_one_writer() {
    const BACKUP: &str = "s3://backups/zk/one";
    let mut shell = Shell::new();
    let Some(_s3) = start_s3(&mut shell) else { return };
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    // Enough for an upload in parts.
    (0..36).for_each(|_| drop(client.create("/large", &[7; 1_000_000], 2).unwrap()));
    let mut first = shell.spawn(&format!("backup --to {BACKUP} --follow"));
    shell.await_backup(BACKUP, client.last_zxid());
    shell.await_backup(BACKUP, create(&mut client, "/a"));

    // A writer that seems dead is replaced, and must notice that.
    let signal =
        |name: &str| Command::new("kill").args([name, &first.0.id().to_string()]).status().unwrap();
    signal("-STOP");
    create(&mut client, "/b");
    shell.run(&format!("backup --to {BACKUP}"));
    signal("-CONT");
    eventually(|| first.0.try_wait().unwrap().is_some());
    assert!(fs::read_to_string(shell.path("errors")).unwrap().contains("another backup"));

    shell.run(&format!("backup verify {BACKUP}"));
    assert!(shell.restored(&format!("--from {BACKUP}")) == tree(&mut client));
    shell.fails("backup list s3://backups/other", "s3://backups/other/manifest is missing");
    shell.env.push(("AWS_SECRET_ACCESS_KEY", "wrong".to_owned()));
    shell.fails(&format!("backup list {BACKUP}"), "credentials");
}

#[test]
fn missing_credentials_are_reported_without_a_request() {
    let mut shell = Shell::new();
    let (port, listener) = testkit::process::free_listener().unwrap();
    for name in ["AWS_ENDPOINT_URL", "AWS_METADATA_ENDPOINT"] {
        shell.env.push((name, format!("http://127.0.0.1:{port}")));
    }
    shell.fails("backup list s3://backups/zk", "set AWS_ACCESS_KEY_ID");
    listener.set_nonblocking(true).unwrap();
    assert!(listener.accept().is_err());
}

#[test]
fn a_server_that_ignores_conditions_is_refused() {
    let mut shell = Shell::new();
    let _server = shell.start("data", ServerOptions::new());
    let mock =
        Mock::start(&mut shell, Quirks { ignores_conditions: true, ..Quirks::default() }, None);
    shell.fails("backup --to s3://backups/zk --follow", "ignores conditional writes");
    assert!(mock.state().objects.is_empty());
}

#[test]
fn an_outage_a_write_rate_and_single_deletes_are_coped_with() {
    const BACKUP: &str = "s3://backups/zk";
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    let quirks = Quirks { has_write_rate: true, failures: 5, ..Quirks::default() };
    let mock = Mock::start(&mut shell, quirks, None);
    let first = create(&mut client, "/a");
    let _follower = shell.spawn(&format!("backup --to {BACKUP} --keep 1s --follow"));
    let oldest = format!("snapshot-{:016x}", first.0);
    let has_oldest = || mock.state().objects.keys().any(|key| key.contains(&oldest));
    eventually(has_oldest);
    eventually(|| {
        client.create("/a/n", b"", 2).unwrap();
        !has_oldest()
    });
    shell.run(&format!("backup list {BACKUP}"));
    let errors = fs::read_to_string(shell.path("errors")).unwrap();
    assert!(!errors.contains("cannot"), "{errors}");
}

#[test]
fn a_private_authority_is_named_and_can_be_trusted() {
    let Some(keys) = Keys::for_test("S3 with a private authority") else { return };
    let mut shell = Shell::new();
    let _mock = Mock::start(&mut shell, Quirks::default(), Some(&keys));
    shell.fails("backup list s3://backups/zk", "invalid peer certificate");
    for (file, message) in [
        ("missing.pem", "cannot read AWS_CA_BUNDLE"),
        ("ca.key", "no valid certificate"),
        ("ca.pem", "this is not an Oxkeeper backup"),
    ] {
        shell.env.push(("AWS_CA_BUNDLE", keys.path(file).display().to_string()));
        shell.fails("backup list s3://backups/zk", message);
    }
}
