//! Disks and memory that no test can have for real.

use std::time::Duration;

use diagnosis::evidence::{DataFiles, Evidence, Process, SyncTimes};

use crate::history::Files;
use crate::site::{Fault, Site, must_name};

/// Healthy files on a machine with something wrong.
fn machine(site: &Site, spoil: impl FnOnce(&mut DataFiles)) -> Evidence {
    Files::healthy(site, "data");
    let mut evidence = site.diagnose_data("data");
    spoil(&mut evidence.data[0]);
    evidence
}

fn server(swapped_kib: u64, open_files: usize) -> Option<Process> {
    let name = "java".to_owned();
    Some(Process {
        pid: std::process::id(),
        name,
        swapped_kib,
        open_files,
        open_files_max: Some(4096),
    })
}

#[test]
fn machines() {
    const FAULTS: &[Fault] = &[
        ("disk-full", "purge", |site| {
            (3..=6).for_each(|zxid| Files::empty(site, "data").snapshot(zxid, &[], None));
            machine(site, |data| data.disk.free_bytes = Some(1 << 20))
        }),
        ("disk-full", "df -h", |site| machine(site, |data| data.disk.free_files = Some(3))),
        ("disk-slow", "df -h", |site| {
            let time = Duration::from_millis(300);
            machine(site, |data| data.disk.sync = Some(SyncTimes { shortest: time, median: time }))
        }),
        ("swap", "VmSwap", |site| machine(site, |data| data.user = server(2048, 10))),
        ("open-files", "limits", |site| machine(site, |data| data.user = server(0, 4000))),
        ("swap", "vm/swappiness", |site| {
            site.write(
                "proc/meminfo",
                "MemTotal: 9 kB\nMemAvailable: 9000000 kB\nSwapTotal: 99 kB\n",
            );
            site.write("proc/sys/vm/swappiness", "60\n");
            machine(site, |_| {})
        }),
        ("huge-pages", "madvise", |site| {
            site.write("sys/kernel/mm/transparent_hugepage/enabled", "[always] madvise never\n");
            machine(site, |_| {})
        }),
        ("memory-low", "ls -l", |site| {
            site.write("proc/meminfo", "MemTotal: 1000000 kB\nMemAvailable: 0 kB\n");
            machine(site, |_| {})
        }),
        ("memory-low", "ls -l", |site| {
            site.write("sys/fs/cgroup/memory.max", "5000\n");
            site.write("sys/fs/cgroup/memory.current", "4900\n");
            machine(site, |_| {})
        }),
    ];
    must_name(FAULTS);
}

#[test]
fn the_page_cache_of_a_container_is_available_but_shared_memory_is_not() {
    let site = Site::new();
    site.write("sys/fs/cgroup/memory.max", "5000\n");
    site.write("sys/fs/cgroup/memory.current", "4900\n");
    site.write(
        "sys/fs/cgroup/memory.stat",
        "file 4000\nshmem 1000\ninactive_file 2000\nactive_file 1000\n",
    );
    assert_eq!(machine(&site, |_| {}).machine.available_bytes, Some(3100));
}
