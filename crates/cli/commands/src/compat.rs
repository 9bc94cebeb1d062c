//! Whose node names a recipe uses.

use recipes::Compat;

/// The value of `--compat`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum CompatArg {
    Curator,
    Kazoo,
}

impl From<CompatArg> for Compat {
    fn from(compat: CompatArg) -> Self {
        match compat {
            CompatArg::Curator => Compat::Curator,
            CompatArg::Kazoo => Compat::Kazoo,
        }
    }
}
