//! The paths of znodes and of local directories, with guards against slips that cost data.

use std::path::{Component, Path, PathBuf};

use clap::builder::{PathBufValueParser, TypedValueParser};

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

/// The parser for a directory that a command may create.
pub fn local_dir() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(|path| check_local_dir(&path).map(|()| path))
}

/// Refuses a relative path that was probably meant as something other than a local directory.
pub fn check_local_dir(path: &Path) -> Result<(), String> {
    let Some(Component::Normal(first)) = path.components().next() else { return Ok(()) };
    let first = first.to_string_lossy();
    let text = path.to_string_lossy();
    let lacks_colon = ["s3//", "s3;"].iter().any(|start| text.to_lowercase().starts_with(start));
    let meant = if text == "-" {
        "standard input or output"
    } else if first == "~" {
        "a home directory that no shell has expanded"
    } else if lacks_colon || has_scheme_or_host(&first) {
        "a URL or a remote path"
    } else {
        return Ok(());
    };
    Err(format!("it looks like {meant}. For a local directory of that name, write ./{text}"))
}

/// Whether a name has a colon, other than in a time of day as in `zk-14:30`.
fn has_scheme_or_host(name: &str) -> bool {
    let Some((before, after)) = name.split_once(':') else { return false };
    let has_hour = before.chars().rev().take_while(char::is_ascii_digit).count() >= 2;
    let has_minute = after.chars().take_while(char::is_ascii_digit).count() == 2;
    !(has_hour && has_minute)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistyped_url_is_no_local_directory() {
        let urls =
            "s3:/b/zk S3:b s3:24b s3//b s3;//b s3://b gs:/b file:/b me@nas:zk 10.0.0.11:9000/b";
        for text in urls.split(' ').chain(["-", "~/zk"]) {
            let refusal = check_local_dir(Path::new(text)).unwrap_err();
            assert!(refusal.ends_with(&format!("./{text}")), "{refusal}");
        }
        for text in ["zk", "s3/zk", "./s3:/b", "/mnt/a:b", "backups//zk", "zk-2026-03-01T14:30:00Z"]
        {
            assert_eq!(check_local_dir(Path::new(text)), Ok(()), "{text}");
        }
    }
}
