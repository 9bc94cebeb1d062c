//! `oxkeeper ensemble` from one start to the next.

use super::host::{Host, Server};

/// Starts it with typed `commands`, and waits until all of `voters` serve.
fn start(host: &Host, options: &str, commands: &str, voters: &str) -> Server {
    host.write("typed", commands);
    let ready = "until ./oxkeeper status > /dev/null 2>&1; do sleep 0.1; done; cat typed";
    let mut demo =
        host.spawn(&format!("exec ./oxkeeper ensemble {options} < <(timeout 100 sh -c '{ready}')"));
    let ids = r#"./oxkeeper member list --json | python3 -c 'import json, sys; print(*(it["id"]
        for it in json.load(sys.stdin)["members"] if it["voter"] and it["role"] in "leader follower"))'"#;
    demo.wait_until(|demo| demo.log().contains("Started "));
    demo.wait_until(|_| host.try_run(ids).is_ok_and(|ids| ids.trim() == voters));
    demo
}

#[test]
fn settings_and_members_are_kept_from_one_start_to_the_next() {
    let Some(host) = Host::new() else { return };
    let mut demo = start(&host, "--dir a", "add\nremove 2\n", "1 3 4");
    host.run("./oxkeeper create /kept");
    demo.stop();
    host.run("echo maxClientCnxns=77 >> a/zoo1.cfg; mv a b");
    for (options, voters) in [
        ("--dir b --quorum-port 4888", "1 3 4"),
        ("--dir b --servers 4", "1 3 4 5"),
        ("--dir b --servers 1", "1"),
    ] {
        let mut demo = start(&host, options, "", voters);
        assert!(host.word("127.0.0.1", "conf").contains("maxClientCnxns=77"));
        assert!(!host.accepts("127.0.0.1", 2182));
        let second = host.try_run("./oxkeeper ensemble --dir b --client-port 5181").unwrap_err();
        assert!(second.contains("another ensemble runs"), "{second}");
        host.run("./oxkeeper stat /kept; test ! -e a");
        demo.stop();
    }
    host.run("echo tickTime=soon >> b/zoo1.cfg");
    assert!(host.try_run("./oxkeeper ensemble --dir b").unwrap_err().contains("zoo1.cfg"));
}
