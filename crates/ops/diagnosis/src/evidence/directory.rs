//! Locates the data when `dataDir` does not mean what the operator intended.

use std::env;
use std::fs;
use std::path::{Component, Path, PathBuf};

use storage::vfs::OsVfs;

use super::{Installation, User};
use crate::bundle;
use crate::system::{may_write, owner_and_mode};

/// Apache's sample file has it.
const SAMPLE_DATA_DIR: &str = "/tmp/zookeeper";
const USUAL_DATA_DIR: &str = "/var/lib/zookeeper";

/// Why a path is not the one that was meant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PathFlaw {
    /// A comment, quotes or a lost backslash; the text says which.
    Syntax(&'static str),
    /// A shell variable or `~`, as written.
    Variable(String),
    /// It depends on the working directory.
    Relative,
    /// It is below the sample file's directory in `/tmp`.
    Temporary,
}

/// `dataDir` or `dataLogDir`.
#[derive(Debug)]
pub struct Directory {
    /// Which of the two.
    pub key: &'static str,
    /// The absolute path that the server uses.
    pub path: PathBuf,
    /// The working directory in which a relative value leads there.
    pub start_dir: Option<PathBuf>,
    /// The owner of the data, if there is any.
    pub owner: Option<User>,
    /// What is wrong with the value.
    pub flaw: Option<PathFlaw>,
    /// The absolute path that it should be, if that is known.
    pub intended: Option<PathBuf>,
    /// Whether `myid` is at the intended path only.
    pub has_myid_elsewhere: bool,
    /// Whether creating the intended path takes root.
    pub needs_root: bool,
    /// Every place in question that holds data. With several, only a person can choose.
    pub with_data: Vec<PathBuf>,
}

/// What is known besides the value.
pub(super) struct Context<'a> {
    pub(super) config: &'a Path,
    pub(super) installation: &'a Installation,
    /// The working directory of the running server.
    pub(super) server_cwd: Option<&'a Path>,
}

impl Directory {
    /// `syntax` is a syntax mistake in the value, and the value without it.
    pub(super) fn locate(
        key: &'static str,
        value: &str,
        syntax: Option<(&'static str, String)>,
        context: &Context<'_>,
    ) -> Self {
        let is_relative = Path::new(value).is_relative();
        let bases = if is_relative { context.start_dirs() } else { Vec::new() };
        let best_base = |value: &str| {
            // Of equal ranks the first wins.
            bases.iter().rev().max_by_key(|base| rank(&base.join(value))).cloned()
        };
        let running = context.server_cwd.filter(|_| is_relative).map(Path::to_owned);
        let start_dir = running.or_else(|| best_base(value));
        let path = resolve(start_dir.as_deref(), value);
        let cleaned = syntax.as_ref().map_or(value, |(_, cleaned)| cleaned);
        let variable = find_variable(cleaned).map(|(written, _)| written.to_owned());
        let flaw = (syntax.as_ref().map(|(what, _)| PathFlaw::Syntax(what)))
            .or(variable.map(PathFlaw::Variable))
            .or(is_relative.then_some(PathFlaw::Relative))
            .or(path.starts_with(SAMPLE_DATA_DIR).then_some(PathFlaw::Temporary));
        let intended = match &flaw {
            None => None,
            Some(PathFlaw::Temporary) => Some(context.permanent(&path)),
            Some(_) => context.expand(cleaned).filter(|meant| !is_foreign(meant)).map(|meant| {
                let base = best_base(&meant).filter(|base| rank(&base.join(&meant)) > rank(&path));
                resolve(base.or_else(|| start_dir.clone()).as_deref(), &meant)
            }),
        };
        let mut with_data: Vec<PathBuf> = Vec::new();
        let elsewhere = bases.iter().map(|base| resolve(Some(base), value));
        for place in [path.clone()].into_iter().chain(intended.clone()).chain(elsewhere) {
            let is_same = |known: &PathBuf| known.canonicalize().ok() == place.canonicalize().ok();
            if has_data(&place) && !with_data.iter().any(is_same) {
                with_data.push(place);
            }
        }
        let has_myid = |dir: &PathBuf| dir.join("myid").exists();
        let uid = context.installation.user.uid;
        let meta = fs::metadata(path.join("version-2")).or_else(|_| fs::metadata(&path));
        Directory {
            key,
            start_dir,
            owner: meta.ok().map(|meta| User::new(owner_and_mode(&meta).0)),
            flaw,
            has_myid_elsewhere: !has_myid(&path) && intended.as_ref().is_some_and(has_myid),
            needs_root: intended.as_ref().is_some_and(|dir| !may_create(dir, uid)),
            with_data,
            intended,
            path,
        }
    }
}

impl Context<'_> {
    /// Where a server may have been started, the most likely first.
    fn start_dirs(&self) -> Vec<PathBuf> {
        let home = self.installation.home.as_deref();
        let config = self.config.canonicalize().ok();
        let conf = config.as_deref().and_then(Path::parent);
        let mut dirs: Vec<PathBuf> = self.server_cwd.map(Path::to_owned).into_iter().collect();
        dirs.extend(self.logged_start_dirs());
        dirs.extend(env::current_dir());
        dirs.extend(
            [home, conf, conf.and_then(Path::parent)].into_iter().flatten().map(Into::into),
        );
        dirs.extend(home.map(|home| home.join("bin")));
        dirs.extend(env::var_os("HOME").map(PathBuf::from));
        dirs
    }

    /// Servers log their working directory as `user.dir`, Apache's too.
    fn logged_start_dirs(&self) -> Vec<PathBuf> {
        let logs = bundle::newest_logs(self.installation.log_dir.clone());
        let texts = logs.iter().rev().filter_map(|log| bundle::ends(log).ok());
        let dirs_in = |text: String| -> Vec<PathBuf> {
            let lines = text.lines().rev();
            lines.filter_map(|line| Some(line.split_once("user.dir=")?.1.into())).collect()
        };
        texts.flat_map(dirs_in).collect()
    }

    /// The value as a shell would read it; `None` if a variable is not set.
    fn expand(&self, value: &str) -> Option<String> {
        let Some((written, name)) = find_variable(value) else { return Some(value.to_owned()) };
        let is_home = ["ZOOKEEPER_HOME", "ZK_HOME", "ZOOKEEPER_PREFIX"].contains(&name);
        let home = self.installation.home.as_ref().filter(|_| is_home);
        let home = home.map(|home| home.display().to_string());
        let set = env::var(name).ok().filter(|set| !set.is_empty()).or(home)?;
        let (before, after) = value.split_once(written)?;
        Some(format!("{before}{set}{}", self.expand(after)?))
    }

    /// A place for what is below `/tmp/zookeeper`: the usual one, or one that needs no root.
    fn permanent(&self, path: &Path) -> PathBuf {
        let below = path.strip_prefix(SAMPLE_DATA_DIR).unwrap_or(path);
        let usual = resolve(Some(Path::new(USUAL_DATA_DIR)), below);
        let home = self.installation.home.iter().filter(|home| !home.starts_with("/tmp"));
        let own = home.map(|home| resolve(Some(&home.join("data")), below));
        let is_free = |dir: &PathBuf| rank(dir) == 0 && may_create(dir, self.installation.user.uid);
        std::iter::once(usual.clone()).chain(own).find(is_free).unwrap_or(usual)
    }
}

/// Whether a server has written more than an empty tree there.
pub(crate) fn has_data(dir: &Path) -> bool {
    let dir = dir.join("version-2");
    let snapshots = storage::snapshots(&OsVfs, &dir).unwrap_or_default();
    snapshots.iter().any(|snapshot| snapshot.zxid.0 > 0)
        || storage::logs(&OsVfs, &dir).is_ok_and(|logs| !logs.is_empty())
}

/// How likely a directory is the one that matters.
fn rank(dir: &Path) -> u8 {
    2 * u8::from(has_data(dir)) + u8::from(dir.join("myid").exists())
}

fn may_create(dir: &Path, uid: u32) -> bool {
    dir.ancestors().find(|dir| dir.exists()).is_some_and(|nearest| may_write(nearest, uid))
}

/// A Windows path on another system.
fn is_foreign(path: &str) -> bool {
    Path::new(path).is_relative() && path.get(1..3) == Some(":/")
}

/// `value` below `base`, without `.` and leading `..`. A working directory has no links in it.
fn resolve(base: Option<&Path>, value: impl AsRef<Path>) -> PathBuf {
    let mut path = base.map(Path::to_owned).unwrap_or_default();
    let mut is_leading = base.is_some();
    for part in value.as_ref().components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir if is_leading => drop(path.pop()),
            part => {
                is_leading = false;
                path.push(part);
            }
        }
    }
    path
}

/// The first `~`, `$NAME`, `${NAME}` or `%NAME%`: as written, and the name of the variable.
fn find_variable(value: &str) -> Option<(&str, &str)> {
    if value == "~" || value.starts_with("~/") {
        return Some(("~", "HOME"));
    }
    value.match_indices(['$', '%']).find_map(|(at, sign)| {
        let (open, close) = match sign {
            "%" => ("%", "%"),
            _ if value[at..].starts_with("${") => ("${", "}"),
            _ => ("$", ""),
        };
        let rest = &value[at + open.len()..];
        let length = rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let (name, after) = rest.split_at(length.unwrap_or(rest.len()));
        let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_');
        let end = at + open.len() + name.len() + close.len();
        (is_name && after.starts_with(close)).then(|| (&value[at..end], name))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_are_found_in_every_notation() {
        for (value, found) in [
            ("$ZOOKEEPER_HOME/data", Some(("$ZOOKEEPER_HOME", "ZOOKEEPER_HOME"))),
            ("/srv/${USER}x", Some(("${USER}", "USER"))),
            ("%ZK_HOME%/data", Some(("%ZK_HOME%", "ZK_HOME"))),
            ("~/data", Some(("~", "HOME"))),
            ("/a~/100%/$/${x", None),
        ] {
            assert_eq!(find_variable(value), found, "{value}");
        }
    }
}
