//! A learner's part in a leader transfer; the leader's module of this name has the protocol.

use proto::ServerId;

use super::machine::Learner;
use super::{Ended, Output};
use crate::TransferError;
use crate::wire::{FromLearner, Transfer};

/// How far a learner is in a transfer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TransferStep {
    /// The leader has not announced support.
    Unsupported,
    None,
    Preparing,
    Ready,
}

impl Learner {
    /// Whether new requests have to wait.
    pub fn is_transferring(&self) -> bool {
        matches!(self.transfer, TransferStep::Preparing | TransferStep::Ready)
    }

    pub(super) fn request_transfer(&mut self, target: Option<ServerId>) {
        let why = match self.transfer {
            _ if !self.serves() => TransferError::NoLeader,
            TransferStep::Unsupported => TransferError::LeaderUnsupported,
            TransferStep::Preparing | TransferStep::Ready => TransferError::Busy,
            TransferStep::None => {
                return self.send_packet(FromLearner::Transfer(Transfer::Request(target)));
            }
        };
        self.outputs.push_back(Output::TransferFailed(why));
    }

    pub(super) fn transfer_ready(&mut self) {
        if self.transfer == TransferStep::Preparing {
            self.transfer = TransferStep::Ready;
            self.send_packet(FromLearner::Transfer(Transfer::Ready));
        }
    }

    pub(super) fn on_transfer(&mut self, message: Transfer) {
        match message {
            Transfer::Prepare => self.transfer = TransferStep::Preparing,
            Transfer::Elsewhere(sessions) => self.outputs.push_back(Output::Elsewhere(sessions)),
            Transfer::HandOver(successor) => self.end(Ended::Transferred(successor)),
            Transfer::Cancel(why) => {
                // `Busy` answers a request, and leaves the other transfer running.
                if why != TransferError::Busy {
                    self.transfer = TransferStep::None;
                }
                self.outputs.push_back(Output::TransferFailed(why));
            }
            Transfer::Request(_) | Transfer::Ready => {}
        }
    }
}
