//! The paths of znodes and of local directories, with guards against slips that cost data.

use std::path::{Component, Path};

const URL_SCHEMES: [&str; 11] =
    ["s3", "s3a", "gs", "gcs", "oss", "hdfs", "http", "https", "ftp", "sftp", "file"];

/// Validates the path of a znode.
pub fn znode_path(text: &str) -> Result<String, String> {
    let path = complete_path(text)?;
    match client::path::check(&path) {
        Ok(()) => Ok(path),
        Err(error) => Err(error.detail().unwrap_or("invalid path").to_owned()),
    }
}

/// Refuses a slash at the end: with an empty variable, `/tenants/$NAME` would mean all tenants.
pub fn complete_path(text: &str) -> Result<String, String> {
    if text.len() > 1 && text.ends_with('/') {
        let advice = "add the missing name (is a variable empty?), or remove the slash";
        return Err(format!("Path must not end with / character; {advice}"));
    }
    Ok(text.to_owned())
}

/// As [`znode_path`], but drops a slash at the end. Only for commands that change no existing node.
pub fn lenient_znode_path(text: &str) -> Result<String, String> {
    znode_path(text.strip_suffix('/').filter(|rest| rest.len() > 1).unwrap_or(text))
}

/// Refuses to create a relative path that was probably not meant as a local directory.
pub fn check_local_dir(path: &Path) -> Result<(), String> {
    let Some(Component::Normal(first)) = path.components().next() else { return Ok(()) };
    let first = first.to_string_lossy();
    // A folder such as `s3:` is what an earlier slip has left.
    if Path::new(&*first).is_dir() && !first.ends_with(':') {
        return Ok(());
    }
    let text = path.to_string_lossy();
    let meant = if text == "-" {
        "standard input or output"
    } else if first.starts_with(['~', '$']) {
        "a home directory or a variable that no shell has expanded"
    } else if is_remote(text.trim_end_matches('/')) {
        "a URL or a remote path"
    } else {
        return Ok(());
    };
    Err(format!("it looks like {meant}. For a local directory of that name, write ./{text}"))
}

/// Whether a path begins with a URL scheme, with `host:dir` or with `host:port/`.
fn is_remote(path: &str) -> bool {
    let Some((start, rest)) = path.split_once([':', ';', '/']) else { return false };
    if URL_SCHEMES.contains(&start.to_lowercase().as_str()) {
        return true;
    }
    if !path[start.len()..].starts_with(':') {
        return false;
    }
    // Directories are often named after a server or a time, as `zk1:2181` and `zk-9:30` are.
    let has_number = rest.starts_with(|c: char| c.is_ascii_digit());
    let has_date =
        !start.contains('.') && start.matches(char::is_numeric).count() >= "YYYYMMDD".len();
    !has_number || (rest.contains('/') && !has_date)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistyped_url_is_no_local_directory() {
        let urls =
            "s3:/b/zk S3:b s3:24b s3//b s3;//b s3://b gs:/b file:/b me@nas:zk 10.0.0.11:9000/b";
        let others = "s3/b/zk gs//b https//host/b nas01:22/zk - ~/zk ~bob/zk $HOME/zk";
        for text in urls.split(' ').chain(others.split(' ')) {
            let refusal = check_local_dir(Path::new(text)).unwrap_err();
            assert!(refusal.ends_with(&format!("./{text}")), "{refusal}");
        }
        for text in [
            "zk",
            "s3",
            "zk1:2181",
            "zk-9:30",
            "2026-03-01T14:30/data",
            "./s3:/b",
            "/mnt/a:b",
            "backups//zk",
            "zk-2026-03-01T14:30:00Z",
        ] {
            assert_eq!(check_local_dir(Path::new(text)), Ok(()), "{text}");
        }
    }
}
