//! A node's durable state: two epochs, a snapshot of committed state, and the log of transactions after it.
use crate::bug;
use crate::disk::{invalid, Directory};
use crate::message::Rank;
use crate::store::{Store, Transaction, Zxid};
use crate::wire::{frame, read_frame, Wire};
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

const SNAPSHOT_INTERVAL: usize = 200;

pub struct Replica {
    pub store: Store,
    /// The node follows no leader of an earlier epoch.
    pub accepted_epoch: u64,
    current_epoch: u64,
    /// The zxid just before the log's first transaction.
    base: Zxid,
    log: Vec<Transaction>,
    unwritten: Vec<u8>,
    directory: Directory,
    log_file: File,
    epoch_file: File,
}

fn load<T: Wire + Default>(directory: &Directory, name: &str) -> io::Result<T> {
    match directory.read(name)? {
        Some(bytes) => read_frame(&mut &bytes[..]).ok_or_else(|| invalid(&format!("{} is damaged", name))),
        None => Ok(T::default()),
    }
}

fn load_log(directory: &Directory) -> io::Result<(Zxid, Vec<Transaction>)> {
    let bytes = directory.read("log")?.unwrap_or_else(|| frame(&Zxid::default()));
    let mut input = &bytes[..];
    let base = read_frame(&mut input).ok_or_else(|| invalid("log is damaged"))?;
    Ok((base, std::iter::from_fn(|| read_frame(&mut input)).collect()))
}

fn save_log(directory: &Directory, base: Zxid, log: &[Transaction]) -> io::Result<File> {
    let mut bytes = frame(&base);
    bytes.extend(log.iter().flat_map(frame));
    directory.replace("log", &bytes)
}

impl Replica {
    pub fn recover(path: &Path) -> io::Result<Replica> {
        let directory = Directory::open(path)?;
        let (accepted_epoch, current_epoch): (u64, u64) = load(&directory, "epochs")?;
        let mut store: Store = load(&directory, "snapshot")?;
        let (log_base, mut log) = load_log(&directory)?;
        if log_base > store.applied {
            return Err(invalid("the snapshot that the log continues is missing"));
        }
        if bug::is("replay-from-log-base") {
            store.applied = log_base;
        }
        let base = store.applied;
        log.retain(|(zxid, _)| *zxid > base);
        if bug::is("replay-uncommitted") {
            for transaction in &log {
                store.apply(transaction);
            }
        }
        // Rewriting drops a torn tail, and makes durable what the previous process wrote but did not sync.
        let log_file = save_log(&directory, base, &log)?;
        let epoch_file = directory.replace("epochs", &frame(&(accepted_epoch, current_epoch)))?;
        let unwritten = Vec::new();
        Ok(Replica { store, accepted_epoch, current_epoch, base, log, unwritten, directory, log_file, epoch_file })
    }

    pub fn last(&self) -> Zxid {
        self.log.last().map_or(self.base, |(zxid, _)| *zxid)
    }

    pub fn rank(&self) -> Rank {
        if bug::is("rank-by-counter") {
            return (0, (0, self.last().1));
        }
        (self.current_epoch, self.last())
    }

    fn count_through(&self, limit: Zxid) -> usize {
        self.log.partition_point(|(zxid, _)| *zxid <= limit)
    }

    pub fn after(&self, zxid: Zxid) -> &[Transaction] {
        &self.log[self.count_through(zxid)..]
    }

    /// The last zxid of this history that is not after `limit`, unless the log no longer reaches back that far.
    pub fn floor(&self, limit: Zxid) -> Option<Zxid> {
        let earlier = &self.log[..self.count_through(limit)];
        (limit >= self.base).then(|| earlier.last().map_or(self.base, |(zxid, _)| *zxid))
    }

    /// The record fits in one sector, so overwriting it is atomic.
    fn write_epochs(&self) -> io::Result<()> {
        self.epoch_file.write_all_at(&frame(&(self.accepted_epoch, self.current_epoch)), 0)
    }

    pub fn accept_epoch(&mut self, epoch: u64) -> io::Result<()> {
        self.accepted_epoch = epoch;
        self.write_epochs()?;
        self.epoch_file.sync_data()
    }

    /// Records that the history is that of the accepted epoch's leader. The history must be durable first.
    pub fn enter_epoch(&mut self) -> io::Result<()> {
        self.sync()?;
        self.current_epoch = self.accepted_epoch;
        self.write_epochs()?;
        if bug::is("epoch-not-synced") {
            return Ok(());
        }
        self.epoch_file.sync_data()
    }

    pub fn append(&mut self, transactions: Vec<Transaction>) {
        self.unwritten.extend(transactions.iter().flat_map(frame));
        self.log.extend(transactions);
    }

    pub fn sync(&mut self) -> io::Result<()> {
        if self.unwritten.is_empty() {
            return Ok(());
        }
        self.log_file.write_all(&std::mem::take(&mut self.unwritten))?;
        if bug::is("log-not-synced") {
            return self.log_file.flush();
        }
        self.log_file.sync_data()
    }

    fn rewrite_log(&mut self) -> io::Result<()> {
        self.log_file = save_log(&self.directory, self.base, &self.log)?;
        self.unwritten.clear();
        Ok(())
    }

    fn save_snapshot(&self) -> io::Result<()> {
        self.directory.replace("snapshot", &frame(&self.store)).map(drop)
    }

    pub fn truncate(&mut self, keep: Zxid) -> io::Result<()> {
        if keep >= self.last() {
            return Ok(());
        }
        self.log.truncate(self.count_through(keep));
        if bug::is("truncate-in-memory") {
            return Ok(());
        }
        self.rewrite_log()
    }

    pub fn install(&mut self, store: Store) -> io::Result<()> {
        self.base = store.applied;
        self.store = store;
        self.log.clear();
        if bug::is("snapshot-in-memory") {
            return Ok(());
        }
        if bug::is("log-reset-first") {
            self.rewrite_log()?;
            return self.save_snapshot();
        }
        self.save_snapshot()?;
        self.rewrite_log()
    }

    /// Applies the log up to `committed`, and returns each transaction's result.
    pub fn commit(&mut self, committed: Zxid) -> Vec<(Zxid, bool)> {
        let start = self.count_through(self.store.applied);
        let ready = self.log[start..].iter().take_while(|(zxid, _)| *zxid <= committed);
        ready.map(|transaction| (transaction.0, self.store.apply(transaction))).collect()
    }

    pub fn compact_if_due(&mut self) -> io::Result<()> {
        let applied_count = self.count_through(self.store.applied);
        if applied_count < SNAPSHOT_INTERVAL {
            return Ok(());
        }
        self.save_snapshot()?;
        self.base = self.store.applied;
        self.log.drain(..applied_count);
        self.rewrite_log()
    }
}
