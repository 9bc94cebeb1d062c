//! The memory limit of the process's control group, in version 1 or 2.

use std::fs;
use std::path::Path;

/// The lowest limit of the process's group and its ancestors. `root` is `/` outside of tests.
pub fn memory_max_bytes(root: &Path) -> Option<u64> {
    let groups = fs::read_to_string(root.join("proc/self/cgroup")).ok()?;
    let mut limits = Vec::new();
    for line in groups.lines() {
        let mut fields = line.splitn(3, ':').skip(1);
        let (mount, files): (_, &[&str]) = match fields.next()? {
            "" => ("sys/fs/cgroup", &["memory.max", "memory.high"]),
            controllers if controllers.split(',').any(|name| name == "memory") => {
                ("sys/fs/cgroup/memory", &["memory.limit_in_bytes"])
            }
            _ => continue,
        };
        // A container may see its own group at the top of the mount, under any name.
        for group in Path::new(fields.next()?.trim_start_matches('/')).ancestors() {
            let dir = root.join(mount).join(group);
            limits.extend(files.iter().filter_map(|file| number(&dir.join(file))));
        }
    }
    limits.into_iter().min()
}

/// The limit of the version 2 group at the top of the mount, which in a container is its own.
pub fn container_max_bytes(root: &Path) -> Option<u64> {
    number(&root.join("sys/fs/cgroup/memory.max"))
}

/// What the group of [`container_max_bytes`] uses.
pub fn container_used_bytes(root: &Path) -> Option<u64> {
    number(&root.join("sys/fs/cgroup/memory.current"))
}

/// `None` also for `max`, which means no limit.
fn number(file: &Path) -> Option<u64> {
    fs::read_to_string(file).ok()?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(files: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        memory_max_bytes(root.path())
    }

    #[test]
    fn the_lowest_limit_on_the_way_up_counts() {
        let service = [
            ("proc/self/cgroup", "0::/system.slice/zk.service\n"),
            ("sys/fs/cgroup/system.slice/zk.service/memory.max", "max\n"),
            ("sys/fs/cgroup/system.slice/zk.service/memory.high", "900\n"),
            ("sys/fs/cgroup/system.slice/memory.max", "400\n"),
        ];
        assert_eq!(limit(&service), Some(400));
        assert_eq!(limit(&service[..3]), Some(900));
        assert_eq!(limit(&service[..2]), None);
    }

    #[test]
    fn a_version_1_container_sees_its_group_at_the_top() {
        let container = [
            ("proc/self/cgroup", "5:cpu,cpuacct:/docker/a\n4:memory:/docker/a\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "400\n"),
        ];
        assert_eq!(limit(&container), Some(400));
    }
}
