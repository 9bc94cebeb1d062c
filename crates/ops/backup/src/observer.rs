//! How a long operation tells its caller what it is doing.

/// Receives the notes and the progress of an operation. It cannot influence the operation.
pub trait Observer: Send + Sync {
    /// Something that the user should know, and that does not end the operation.
    fn note(&self, message: &str);

    /// A stage of the work begins. It ends when the result is dropped.
    fn progress(&self, unit: Unit, total: Option<u64>) -> Box<dyn Progress>;
}

/// Counts the work of one stage.
pub trait Progress {
    fn add(&mut self, units: u64);
}

/// What a stage counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    AclsSet,
    BytesChecked,
    NodesCompared,
    NodesCreated,
    NodesDeleted,
    NodesOverwritten,
    NodesRead,
    NodesWritten,
    SequenceNumbersSkipped,
    SnapshotBytesCopied,
    TransactionsCopied,
    TransactionsReplayed,
    TransactionsSearched,
}

/// Ignores notes and progress, for an operation inside a server.
pub(crate) struct Silent;

impl Observer for Silent {
    fn note(&self, _: &str) {}

    fn progress(&self, _: Unit, _: Option<u64>) -> Box<dyn Progress> {
        Box::new(Silent)
    }
}

impl Progress for Silent {
    fn add(&mut self, _: u64) {}
}
