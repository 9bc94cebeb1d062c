//! Writes a large tree as a snapshot file, which is much faster than creating it through a server.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::Arc;

use anyhow::Result;
use bench::real_shape;
use proto::{StatPersisted, Zxid};
use storage::snapshot::{SnapshotOptions, SnapshotTail, SnapshotWriter};
use storage::vfs::OsVfs;

/// The parent of everything that is seeded.
pub const ROOT: &str = "/seed";
/// As in `oxkeeper bench`.
const FOLDER_NODES: usize = 100;
/// The snapshot's key of `world:anyone` with all permissions.
const OPEN_ACL: i64 = -1;

#[derive(Debug, Clone, Copy)]
pub enum Shape {
    /// This many empty children of [`ROOT`].
    Flat(usize),
    /// This many znodes of 100 bytes, in folders below [`ROOT`].
    Folders(usize),
    /// This many znodes of [`real_shape`] below [`ROOT`].
    Real(usize),
}

pub fn write(data_dir: &Path, shape: Shape) -> Result<()> {
    let (Shape::Flat(count) | Shape::Folders(count) | Shape::Real(count)) = shape;
    let folder = data_dir.join("version-2");
    std::fs::create_dir_all(&folder)?;
    // Above the zxid of every node.
    let last = Zxid(2 * count as i64 + 10);
    let options = SnapshotOptions { has_disk_alone: true, ..SnapshotOptions::default() };
    let mut file = SnapshotWriter::create(Arc::new(OsVfs), &folder, last, options, &[], &[])?;
    for path in ["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"] {
        file.node(path, Some(b""), OPEN_ACL, &StatPersisted::default())?;
    }
    let mut stat = StatPersisted::default();
    let mut add = |path: &str, data: &[u8], children: usize| {
        stat.czxid.0 += 1;
        (stat.mzxid, stat.pzxid, stat.cversion) = (stat.czxid, stat.czxid, children as i32);
        file.node(path, Some(data), OPEN_ACL, &stat)
    };
    let mut path = String::new();
    match shape {
        Shape::Flat(_) => {
            add(ROOT, b"", count)?;
            for number in 0..count {
                path.clear();
                write!(path, "{ROOT}/n{number:09}")?;
                add(&path, b"", 0)?;
            }
        }
        Shape::Real(_) => {
            // The last is for the top.
            let mut children = vec![0_u32; count + 1];
            (0..count)
                .for_each(|number| children[real_shape::parent(number).unwrap_or(count)] += 1);
            add(ROOT, b"", children[count] as usize)?;
            for (number, children) in (0..count).zip(children) {
                ROOT.clone_into(&mut path);
                real_shape::push_path(number, &mut path);
                add(&path, real_shape::data(number), children as usize)?;
            }
        }
        Shape::Folders(_) => {
            add(ROOT, b"", count.div_ceil(FOLDER_NODES))?;
            let names: Vec<String> = (0..FOLDER_NODES).map(|number| format!("/{number}")).collect();
            for first in (0..count).step_by(FOLDER_NODES) {
                let names = &names[..FOLDER_NODES.min(count - first)];
                let parent = format!("{ROOT}/k{}", first / FOLDER_NODES);
                add(&parent, b"", names.len())?;
                for name in names {
                    path.clone_from(&parent);
                    path.push_str(name);
                    add(&path, &[b'x'; 100], 0)?;
                }
            }
        }
    }
    file.finish(&SnapshotTail::default())?;
    Ok(())
}
