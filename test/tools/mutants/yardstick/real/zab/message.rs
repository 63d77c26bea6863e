//! What peers send to each other, in the order in which a follower sees it.
use crate::store::{Store, Transaction, Zxid};
use crate::wire::{wire_enum, Wire};

/// How recent a history is: the epoch of the last leader that it was synchronized with, then its last zxid.
pub type Rank = (u64, Zxid);

/// A follower picks a new session each time it joins a leader, so that late messages of an earlier one are ignored.
pub type Session = u64;
pub const NO_SESSION: Session = 0;

wire_enum!(Message {
    0 => Vote { rank: Rank },
    1 => Invite {},
    2 => FollowerInfo { accepted_epoch: u64 },
    3 => NewEpoch { epoch: u64 },
    4 => AckEpoch { rank: Rank, last: Zxid },
    /// The follower drops everything after `keep`, then appends.
    5 => Diff { keep: Zxid, transactions: Vec<Transaction> },
    6 => Snap { store: Store, transactions: Vec<Transaction> },
    /// Without transactions, this is a heartbeat.
    7 => Propose { previous: Zxid, transactions: Vec<Transaction>, committed: Zxid, round: u64 },
    8 => Ack { durable: Zxid, round: u64 },
});
