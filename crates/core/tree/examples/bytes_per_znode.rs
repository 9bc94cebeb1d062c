//! Memory and speed of the tree: one million znodes of 100 bytes.
//!
//! `cargo run --release -p oxkeeper-tree --example bytes_per_znode [znodes] [name length]
//! [children per parent] [data length]`

use std::sync::Arc;
use std::time::{Duration, Instant};

use proto::{
    AclList, CreateKind, CreateTxn, Data, EphemeralRules, PageCursor, SessionId, Txn, TxnHeader,
    Zxid,
};
use tree::{DataTree, Loader, Options, PageLimits, SnapshotCursor, Watches};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    let mut args = std::env::args().skip(1).map(|arg| arg.parse().expect("a number"));
    let count: usize = args.next().unwrap_or(1_000_000);
    let name_bytes: usize = args.next().unwrap_or(10);
    let per_parent: usize = args.next().unwrap_or(1000);
    let data_bytes: usize = args.next().unwrap_or(100);
    let path = |n| path(n, name_bytes, per_parent);
    let options = Options { hash_seed: 1, digest: true, ephemeral: EphemeralRules::default() };
    let idle = resident_bytes();
    let mut bench = Bench { tree: DataTree::new(options), watches: Watches::new(), zxid: 0 };

    let creates = bench.run(count, |n| {
        let path = path(n);
        let data = Data::new(&vec![b'x'; data_bytes]);
        let kind = CreateKind::Create { ephemeral: false };
        let parent_cversion = -1;
        Txn::Create(CreateTxn { kind, path, data, acl: AclList::open(), parent_cversion })
    });
    let full = resident_bytes() - idle;
    println!("{count} znodes of {data_bytes} bytes, names of {name_bytes}");
    println!("resident: {} MB, {} bytes per znode", full / 1_000_000, full / count as u64);
    println!("estimated: {} MB", bench.tree.memory_bytes() / 1_000_000);
    report("create", &creates);

    list(&bench.tree);
    reload(&bench.tree, count);

    let sets = bench.run(count, |n| {
        let path = path(n * 7919 % count);
        Txn::SetData { path, data: Data::new(&vec![b'y'; data_bytes]), version: 1 }
    });
    report("setData, scattered", &sets);
    println!("resident after: {} MB", (resident_bytes() - idle) / 1_000_000);

    let paths: Vec<_> = (0..count).map(|n| path(n * 7919 % count)).collect();
    let start = Instant::now();
    let found = paths.iter().filter(|path| bench.tree.find(path).is_some()).count();
    assert_eq!(found, count);
    println!("find, scattered: {} ns", per_item(start.elapsed(), count));
    drop(paths);

    let children = (0..count).map(|n| n * 7919 % count).filter(|n| n % per_parent != 0);
    let children: Vec<usize> = children.collect();
    let deletes = bench.run(children.len(), |n| Txn::Delete { path: path(children[n]) });
    report("delete, scattered", &deletes);
    println!("estimated after: {} MB", bench.tree.memory_bytes() / 1_000_000);
}

/// Lists the first parent, whole and in pages.
fn list(tree: &DataTree) {
    let parent = tree.find("/p0").expect("the first parent");
    let start = Instant::now();
    if let Some(shared) = tree.shared_children(parent) {
        println!("list of {} children: {} us", shared.count, start.elapsed().as_micros());
    }
    let (mut times, mut next) = (Vec::new(), Some(PageCursor::default()));
    while let Some(cursor) = next {
        let start = Instant::now();
        let page = tree.children_page(parent, cursor, PageLimits { count: 1000, bytes: 1 << 20 });
        times.push(start.elapsed().as_nanos() as u32);
        next = page.and_then(|page| page.next);
    }
    report("page of 1,000", &times);
}

/// Walks a snapshot and loads it at the same time.
fn reload(tree: &DataTree, count: usize) {
    let start = Instant::now();
    let plan = tree.begin_snapshot();
    println!("begin_snapshot: {} us", start.elapsed().as_micros());
    let start = Instant::now();
    let mut loader = Loader::new(tree.options(), &plan.acls);
    let mut loading = Duration::ZERO;
    tree.walk_snapshot(&plan, &mut SnapshotCursor::default(), usize::MAX, &mut |node| {
        let start = Instant::now();
        let data = node.data.bytes().into();
        loader.node(node.path, data, node.acl_key, node.stat).expect("a tree");
        loading += start.elapsed();
    });
    println!(
        "walk: {} ns, load: {} ns per znode",
        { per_item(start.elapsed() - loading, count) },
        per_item(loading, count)
    );
    let start = Instant::now();
    let loaded = loader.finish(plan.zxid, Some(plan.digest)).expect("a tree");
    println!("finish loading: {} ms", start.elapsed().as_millis());
    assert_eq!(loaded.digest(), tree.digest());
}

struct Bench {
    tree: DataTree,
    watches: Watches,
    zxid: i64,
}

impl Bench {
    /// Applies `count` transactions; the time of each, in ns.
    fn run(&mut self, count: usize, txn: impl Fn(usize) -> Txn) -> Vec<u32> {
        let mut events = Vec::new();
        let mut times = Vec::with_capacity(count);
        for n in 0..count {
            let txn = txn(n);
            self.zxid += 1;
            let header = TxnHeader {
                client_id: SessionId(1),
                cxid: n as i32,
                zxid: Zxid(self.zxid),
                time_ms: 1_700_000_000_000 + n as i64,
                op: txn.op().code(),
            };
            let start = Instant::now();
            let applied = self.tree.apply(&header, &txn, None, &mut self.watches, &mut events);
            times.push(start.elapsed().as_nanos() as u32);
            assert_eq!(applied.err, 0);
        }
        times
    }
}

/// Parents come before their children: /p0, /p0/0000000001, ...
fn path(n: usize, name_bytes: usize, per_parent: usize) -> Arc<str> {
    let parent = n / per_parent;
    match n % per_parent {
        0 => format!("/p{parent}").into(),
        child => format!("/p{parent}/{child:0name_bytes$}").into(),
    }
}

fn report(what: &str, times: &[u32]) {
    let mut sorted = times.to_vec();
    sorted.sort_unstable();
    let total = times.iter().map(|ns| u64::from(*ns)).sum();
    let at = |permille: usize| sorted[(sorted.len() - 1) * permille / 1000];
    let mean = per_item(Duration::from_nanos(total), times.len());
    println!("{what}: mean {mean} ns, p50 {}, p99 {}, worst {}", at(500), at(990), at(1000));
}

fn per_item(time: Duration, count: usize) -> u64 {
    time.as_nanos() as u64 / count as u64
}

/// What the process occupies, from the kernel.
fn resident_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("Linux");
    let line = status.lines().find(|line| line.starts_with("VmRSS:")).expect("VmRSS");
    line.split_whitespace().nth(1).and_then(|kb| kb.parse::<u64>().ok()).expect("kB") * 1024
}
