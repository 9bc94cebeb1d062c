//! The commands of the README, with their default addresses.

use std::fs;

use testkit::java::workspace_root;

use super::host::Host;

#[test]
fn the_readmes_commands_print_what_it_shows() {
    let Some(host) = Host::new() else { return };
    let readme = fs::read_to_string(workspace_root().join("README.md")).unwrap();
    let blocks = readme.split("```sh\n").skip(1).map(|rest| rest.split_once("```").unwrap().0);
    let (cargo, commands): (Vec<_>, Vec<_>) = blocks.partition(|block| block.starts_with("cargo "));
    assert_eq!(cargo[0], "cargo run --release\n");
    host.run("mkdir -p target/release && ln -s ../../oxkeeper target/release");
    let mut server = host.spawn("exec target/release/oxkeeper");
    server.wait_until(|_| host.serves("127.0.0.1") && host.accepts("127.0.0.1", 8080));

    // A second is too short for a busy machine.
    let script = format!(
        "trap 'kill $(jobs -p)' EXIT
         sleep() {{ timeout 60 sh -c 'until oxkeeper discover web | grep -q .; do sleep 0.1; done'; }}
         {}",
        commands.concat()
    );
    let output = host.run(&script);
    let shown = Vec::from_iter(script.lines().filter_map(|line| Some(line.split_once("  # ")?.1)));
    assert!(!shown.is_empty());
    for expected in shown {
        assert!(
            output.lines().any(|line| line.starts_with(expected)),
            "{expected} is not in {output}"
        );
    }
}
