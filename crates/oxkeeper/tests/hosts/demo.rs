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
    demo.wait_until(|_| host.try_run(ids).is_ok_and(|ids| ids.trim() == voters));
    demo
}

#[test]
fn settings_and_members_are_kept_until_the_options_change() {
    let Some(host) = Host::new() else { return };
    let mut demo = start(&host, "--dir a", "add\nremove 2\n", "1 3 4");
    host.run("./oxkeeper create /kept");
    demo.stop();
    host.run("echo maxClientCnxns=77 >> a/zoo1.cfg; mv a b");
    for (options, voters) in [("--dir b", "1 3 4"), ("--dir b --servers 4", "1 2 3 4")] {
        let mut demo = start(&host, options, "", voters);
        assert!(host.word("127.0.0.1", "conf").contains("maxClientCnxns=77"));
        assert_eq!(host.accepts("127.0.0.1", 2182), voters.contains('2'));
        host.run("./oxkeeper stat /kept; test ! -e a");
        demo.stop();
    }
    host.run("echo tickTime=soon >> b/zoo3.cfg");
    assert!(host.try_run("./oxkeeper ensemble --dir b").unwrap_err().contains("zoo3.cfg"));
}
