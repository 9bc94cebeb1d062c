//! How a client learns which of the requests a server has.

/// The parent of the nodes that describe the server.
pub const PARENT_NODE: &str = "/keeper";
/// A decimal number, which ClickHouse reads if there is no [`FEATURES_NODE`].
pub const API_VERSION_NODE: &str = "/keeper/api_version";
/// One bit for each [`Feature`], from the highest bit of the first byte on.
pub const FEATURES_NODE: &str = "/keeper/feature_flags";

/// A feature of ClickHouse Keeper. Its number is the position of its flag.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Feature {
    /// Lists of only the persistent or the ephemeral children.
    FilteredList = 0,
    /// Exists and lists in a multiRead.
    MultiRead = 1,
    /// The check that a node does not exist.
    CheckNotExists = 2,
    /// The create that accepts an existing node.
    CreateIfNotExists = 3,
    /// The atomic removal of a subtree.
    RemoveRecursive = 4,
    /// Watches that the parts of a multiRead set.
    MultiWatches = 5,
    /// The check of a node's stat.
    CheckStat = 6,
    /// ZooKeeper's create2.
    CreateWithStats = 8,
    /// The delete that accepts a node which cannot be deleted.
    TryRemove = 9,
    /// Lists with each child's stat and data.
    ListWithStatAndData = 10,
    /// The list of all descendants.
    ListRecursive = 11,
    /// The list that combines the options of the others.
    ListWithOptions = 15,
}

/// A set of features.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Features(u16);

impl Features {
    /// Reads the data of [`FEATURES_NODE`]. Flags that are unknown here are ignored.
    pub fn from_bytes(bytes: &[u8]) -> Self {
        Features(u16::from_be_bytes([0, 1].map(|at| bytes.get(at).copied().unwrap_or(0))))
    }

    /// The data of [`FEATURES_NODE`].
    pub fn to_bytes(self) -> [u8; 2] {
        self.0.to_be_bytes()
    }

    /// Whether the set has this feature.
    pub fn has(self, feature: Feature) -> bool {
        self.0 & bit(feature) != 0
    }
}

impl FromIterator<Feature> for Features {
    fn from_iter<T: IntoIterator<Item = Feature>>(features: T) -> Self {
        Features(features.into_iter().fold(0, |bits, feature| bits | bit(feature)))
    }
}

fn bit(feature: Feature) -> u16 {
    0x8000 >> feature as u16
}
