//! The bug that `--bug` selects. bugs.tsv describes each one.
use std::sync::atomic::{AtomicUsize, Ordering};

const NAMES: [&str; 11] = [
    "none",
    "truncate-in-memory",
    "snapshot-in-memory",
    "replay-uncommitted",
    "epoch-not-synced",
    "log-reset-first",
    "replay-from-log-base",
    "unconfirmed-read",
    "log-not-synced",
    "rank-by-counter",
    "refuse-pending",
];

static SELECTED: AtomicUsize = AtomicUsize::new(0);

pub fn select(name: &str) -> Option<()> {
    SELECTED.store(NAMES.iter().position(|known| *known == name)?, Ordering::Relaxed);
    Some(())
}

pub fn is(name: &str) -> bool {
    NAMES[SELECTED.load(Ordering::Relaxed)] == name
}
