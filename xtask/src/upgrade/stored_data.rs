//! What an earlier release has written: a data directory, an export, a backup and tenant limits.

use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use conformance::dump::{self, Tree};
use conformance::population::{HELD_TIMEOUT_MS, Population, ROOT, super_client};
use conformance::{SUPER_AUTH, SUPER_PROPERTY};
use testkit::java::ServerOptions;

use super::Release;
use crate::backup::{Server, populate};
use crate::process::stdout_of;

pub(super) fn check(release: &Release, old: &Path, new: &Path) -> Result<()> {
    data_directory(old, new)?;
    export(old, new)?;
    if release.has_backups_and_limits {
        backup_and_limits(old, new)?;
    }
    Ok(())
}

/// Each program finds the nodes and sessions of the other, adds its own, and is killed.
fn data_directory(old: &Path, new: &Path) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let (mut population, mut before) = (Population::default(), None);
    for program in [old, new, old, new] {
        let mut server = start(program, folder.path())?;
        before.iter().try_for_each(|before| ensure_equal(before, &tree(&server)?))?;
        let wrong = population.come_back(server.process.client_addr())?;
        ensure!(wrong.is_empty(), "{}: {wrong:?}", program.display());
        population.write(server.process.client_addr())?;
        before = Some(tree(&server)?);
        population.leave();
        server.process.kill();
    }
    Ok(())
}

fn export(old: &Path, new: &Path) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let [from, to] =
        [start(old, &folder.path().join("old"))?, start(new, &folder.path().join("new"))?];
    populate(&mut from.client()?, ROOT, 100)?;
    from.client()?.set_data(ROOT, b"\xff\0", -1)?;
    for (program, server, verb) in [(old, &from, "export"), (new, &to, "import")] {
        let server = server.process.connect_string();
        run(program, folder.path(), &format!("cli -server {server} {verb} {ROOT} export.jsonl"))?;
    }
    let content =
        |tree: Tree| Vec::from_iter(tree.into_iter().map(|(path, it)| (path, it.data, it.acl)));
    ensure!(content(tree(&from)?) == content(tree(&to)?), "the import differs from the export");
    Ok(())
}

/// This program continues the backup of the earlier one, and restores it.
fn backup_and_limits(old: &Path, new: &Path) -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let (folder, auth) = (temporary.path(), format!("--auth=digest:{}", SUPER_AUTH.escape_ascii()));
    let (mut population, mut before) = (Population::default(), Tree::new());
    for program in [old, new] {
        let server = start(program, &folder.join("data"))?;
        let target = format!("--servers={} {auth}", server.process.connect_string());
        if program == old {
            run(old, folder, &format!("limit set --path=/app --writes=200 {target}"))?;
        }
        let limits = run(program, folder, &format!("limit list {target}"))?;
        ensure!(limits.contains("/app: writes=200/s"), "the limit is missing in {limits:?}");
        population.come_back(server.process.client_addr())?;
        let backup = format!("backup --to=backup --admin=127.0.0.1:{} {auth}", server.admin_port);
        for _ in ["snapshot", "log"] {
            population.write(server.process.client_addr())?;
            run(program, folder, &backup)?;
        }
        before = tree(&server)?;
        population.leave();
    }
    run(new, folder, "backup verify backup")?;
    run(new, folder, "restore --from=backup --data-dir=restored")?;
    // A restore ends all sessions, which changes the parents of their nodes.
    let persistent = |tree: Tree| {
        let nodes = tree.into_iter().filter(|(_, node)| node.stat.ephemeral_owner == 0);
        Vec::from_iter(nodes.map(|(path, node)| (path, node.data, node.acl, node.stat.mzxid)))
    };
    let restored = tree(&start(new, &folder.join("restored"))?)?;
    ensure!(persistent(before) == persistent(restored), "the restored tree differs");
    Ok(())
}

fn start(program: &Path, data_dir: &Path) -> Result<Server> {
    let options = ServerOptions::new()
        .program(program)
        .data_dir(data_dir)
        .config("maxSessionTimeout", HELD_TIMEOUT_MS)
        .property(SUPER_PROPERTY.0, SUPER_PROPERTY.1)
        .property("zookeeper.extendedTypesEnabled", true)
        .property("zookeeper.enforceQuota", true)
        .property("zookeeper.snapCount", 200)
        // No node expires between two comparisons.
        .property("znode.container.checkIntervalMs", HELD_TIMEOUT_MS);
    Server::start_with(options)
}

fn run(program: &Path, folder: &Path, words: &str) -> Result<String> {
    stdout_of(Command::new(program).args(words.split(' ')).current_dir(folder))
}

fn tree(server: &Server) -> Result<Tree> {
    let mut tree = dump::tree(&mut super_client(server.process.client_addr())?)?;
    tree.retain(|path, _| path.starts_with(ROOT));
    Ok(tree)
}

fn ensure_equal(before: &Tree, after: &Tree) -> Result<()> {
    let differences = dump::differences(before, after, |_| false, 5);
    ensure!(differences.is_empty(), "{}", differences.join("\n"));
    Ok(())
}
