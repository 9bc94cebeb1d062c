//! The parser of a local directory, which several commands take.

use std::path::PathBuf;

use clap::builder::{PathBufValueParser, TypedValueParser};
use ops::check_local_dir;

/// The parser for a directory that a command may create.
pub fn local_dir() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(|path| check_local_dir(&path).map(|()| path))
}
