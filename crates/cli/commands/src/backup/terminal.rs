//! Shows the notes and the progress of a backup or a restore on standard error.

use backup::{Observer, Progress, Unit};
use command_line::Output;

pub(crate) struct Terminal(pub Output);

struct Bar(command_line::Progress);

impl Observer for Terminal {
    fn note(&self, message: &str) {
        self.0.note(message);
    }

    fn progress(&self, unit: Unit, total: Option<u64>) -> Box<dyn Progress> {
        let label = match unit {
            Unit::AclsSet => "ACLs set",
            Unit::BytesChecked => "bytes checked",
            Unit::NodesCompared => "nodes compared",
            Unit::NodesCreated => "nodes created",
            Unit::NodesDeleted => "nodes deleted",
            Unit::NodesOverwritten => "nodes overwritten",
            Unit::NodesRead => "nodes read",
            Unit::NodesWritten => "nodes written",
            Unit::SequenceNumbersSkipped => "sequence numbers skipped",
            Unit::SnapshotBytesCopied => "snapshot bytes copied",
            Unit::TransactionsCopied => "transactions copied",
            Unit::TransactionsReplayed => "transactions replayed",
            Unit::TransactionsSearched => "transactions searched",
        };
        Box::new(Bar(command_line::Progress::new(self.0, label, total)))
    }
}

impl Progress for Bar {
    fn add(&mut self, units: u64) {
        self.0.add(units);
    }
}
