//! Facts about the host that the doctor runs on.

/// The host's memory settings.
#[derive(Debug, Default)]
pub struct Machine {
    /// Memory in bytes, of the container if it has less.
    pub memory_bytes: Option<u64>,
    /// The available memory.
    pub available_bytes: Option<u64>,
    /// The size of the swap space.
    pub swap_bytes: u64,
    /// `vm.swappiness`, 0 to 200.
    pub swappiness: Option<u64>,
    /// Whether transparent huge pages are set to `always`.
    pub has_huge_pages_always: bool,
}
