//! Where the container's volumes are, and whether the data is on them.

use std::fs;
use std::path::{Component, Path, PathBuf};

use super::image::Image;
use super::settings::Entries;
use super::{Variables, invalid};
use crate::Error;

/// Where the images keep data, as seen from a volume.
const PLACES: [&str; 5] = ["", "data", "log", "datalog", "zookeeper/data"];

/// Words in the names of volumes that hold other things, or copies.
const OTHER_USES: [&str; 19] = [
    "conf", "config", "configs", "etc", "secret", "secrets", "cert", "certs", "ssl", "tls", "logs",
    "backup", "backups", "jmx", "proc", "sys", "dev", "run", "scripts",
];

pub(super) struct Volumes {
    /// Each mount point, and whether somebody has chosen it.
    points: Vec<(PathBuf, bool)>,
    /// Those whose files are lost when the container stops.
    in_memory: Vec<PathBuf>,
}

impl Volumes {
    pub fn read(root: &Path) -> Self {
        let mounts = fs::read_to_string(root.join("proc/self/mountinfo")).unwrap_or_default();
        let point = |line: &str| {
            let mut fields = line.split(' ').skip(3);
            // The engine creates anonymous volumes for our own image.
            let volume = fields.next()?.strip_suffix("/_data").and_then(|it| it.rsplit('/').next());
            let is_random =
                |name: &str| name.len() == 64 && name.bytes().all(|it| it.is_ascii_hexdigit());
            let point = fields.next()?.strip_prefix('/').filter(|point| !point.is_empty())?;
            Some((root.join(point.replace("\\040", " ")), !volume.is_some_and(is_random)))
        };
        let is_tmpfs = |line: &&str| line.contains(" - tmpfs ");
        Volumes {
            points: mounts.lines().filter_map(point).collect(),
            in_memory: mounts.lines().filter(is_tmpfs).filter_map(point).map(|it| it.0).collect(),
        }
    }

    /// Whether somebody has mounted a volume at `top` or below it, which holds `dir`.
    pub fn is_chosen_for(&self, top: &Path, dir: &Path) -> bool {
        self.points.iter().any(|(point, is_chosen)| {
            *is_chosen && point.starts_with(top) && dir.starts_with(point)
        })
    }

    /// Whether the innermost volume of a directory is a chosen one; `None` outside of all.
    fn holds(&self, dir: &Path) -> Option<bool> {
        self.innermost(dir).map(|(_, is_chosen)| *is_chosen)
    }

    fn is_in_memory(&self, dir: &Path) -> bool {
        self.innermost(dir).is_some_and(|(point, _)| self.in_memory.contains(point))
    }

    fn innermost(&self, dir: &Path) -> Option<&(PathBuf, bool)> {
        let dir = resolved(dir);
        let around = self.points.iter().filter(|(point, _)| dir.starts_with(point));
        around.max_by_key(|(point, _)| point.as_os_str().len())
    }

    /// The chosen volumes that may be meant for the data.
    fn for_data(&self, root: &Path) -> impl Iterator<Item = &Path> {
        let is_for_data = move |point: &&Path| {
            let name = point.strip_prefix(root).unwrap_or(point).to_string_lossy();
            let mut words = name.split(|c: char| !c.is_ascii_alphanumeric());
            point.is_dir()
                && !words.any(|word| OTHER_USES.contains(&word))
                && name != "tmp"
                && !name.starts_with("var/log")
        };
        self.points
            .iter()
            .filter(|(_, is_chosen)| *is_chosen)
            .map(|(point, _)| &**point)
            .filter(is_for_data)
    }

    /// Bitnami's and Confluent's images ignore these variables. Here they count only where that loses
    /// no volume, as they did in earlier releases.
    pub fn prefer_fixed_directories(
        &self,
        variables: &Variables,
        entries: &mut Entries,
        root: &Path,
    ) -> Vec<String> {
        let (confluent, bitnami) = (Image::Confluent, Image::Bitnami);
        let bitnami_dir =
            (Image::of_variables(variables) == bitnami).then(|| bitnami.data_dir(root));
        let fixed = [
            ("ZOOKEEPER_DATA_DIR", "dataDir", Some(confluent.data_dir(root))),
            ("ZOOKEEPER_DATA_LOG_DIR", "dataLogDir", confluent.data_log_dir(root)),
            ("ZOO_DATA_DIR", "dataDir", bitnami_dir),
        ];
        let mut warnings = Vec::new();
        for (name, key, fixed) in fixed {
            let (Some(named), Some(fixed)) = (variables.peek(name), fixed) else { continue };
            let is_better = match (has_data(&fixed), has_data(Path::new(named))) {
                (false, false) => self.holds(&fixed) > self.holds(Path::new(named)),
                (is_used, is_named_used) => is_used && !(is_named_used && name == "ZOO_DATA_DIR"),
            };
            if let Some(other) = entries.get(key).filter(|dir| Path::new(dir) != Path::new(named)) {
                warnings
                    .push(format!("{name} has no effect: another variable sets {key} to {other}"));
            } else if is_better && Path::new(named) != fixed {
                warnings.push(format!(
                    "{name} has no effect, as in the image that it is meant for: {key} is {}",
                    fixed.display()
                ));
                entries.set(key, fixed.display());
            }
        }
        warnings
    }

    /// Refuses to start without files that lie on a volume, and warns of directories that are on none.
    pub fn check(&self, dirs: [(&str, &Path); 2], root: &Path) -> Result<Vec<String>, Error> {
        let mut warnings = Vec::new();
        for ((key, dir), prefix) in dirs.into_iter().zip(["snapshot.", "log."]) {
            let places =
                self.for_data(root).flat_map(|volume| PLACES.map(|place| volume.join(place)));
            let mut others =
                places.filter(|place| dirs.iter().all(|(_, own)| resolved(own) != *place));
            if let Some(other) =
                others.find(|place| has_file(place, prefix)).filter(|_| !has_data(dir))
            {
                let (dir, other) = (dir.display(), other.display());
                return Err(invalid(
                    key,
                    format!(
                        "{dir} is empty, but a volume has ZooKeeper's files in {other}. Set ZOO_DATA_DIR and \
                     ZOO_DATA_LOG_DIR, or the mounted zoo.cfg, to the directories that were used. To \
                     start without those files, create {dir}/version-2"
                    ),
                ));
            }
            let is_outside = (self.holds(dir) != Some(true) || self.is_in_memory(dir))
                && (key == "dataDir" || dir != dirs[0].1);
            let is_unused = |volume: &&Path| {
                let name = volume.strip_prefix(root).unwrap_or(volume).to_string_lossy();
                let mut files = fs::read_dir(volume).into_iter().flatten().flatten();
                ["data", "zookeeper", "zk", "bitnami"].iter().any(|word| name.contains(word))
                    || files.all(|file| file.file_name() == "lost+found")
            };
            let mut lasting = self.for_data(root).filter(|volume| !self.is_in_memory(volume));
            if let Some(volume) = lasting.find(is_unused).filter(|_| is_outside) {
                warnings.push(format!(
                    "{key} {} is not on a mounted volume such as {}, so its data is lost with the \
                     container. Mount a volume there",
                    dir.display(),
                    volume.display()
                ));
            }
        }
        Ok(warnings)
    }
}

/// Absolute, and without `..` or links, also if it does not exist yet.
fn resolved(dir: &Path) -> PathBuf {
    let mut path = PathBuf::new();
    for part in std::path::absolute(dir).unwrap_or_default().components() {
        match part {
            Component::ParentDir => _ = path.pop(),
            part => path.push(part),
        }
        path = path.canonicalize().unwrap_or(path);
    }
    path
}

pub(super) fn has_data(dir: &Path) -> bool {
    dir.join("version-2").is_dir()
}

fn has_file(dir: &Path, prefix: &str) -> bool {
    let mut files = fs::read_dir(dir.join("version-2")).into_iter().flatten().flatten();
    files.any(|file| file.file_name().to_string_lossy().starts_with(prefix))
}
