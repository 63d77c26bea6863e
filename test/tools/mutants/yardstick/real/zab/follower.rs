//! One session with a leader: accept its epoch, adopt its history, then log its proposals. Any gap ends the session.
use crate::message::{Message, Session};
use crate::node::{start_election, Node, Transition};
use crate::store::{Transaction, Zxid};
use std::collections::hash_map::RandomState;
use std::hash::{BuildHasher, Hasher};
use std::io;
use std::time::{Duration, Instant};

const LEADER_TIMEOUT: Duration = Duration::from_millis(400);

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Discovery,
    Synchronization,
    Broadcast,
}

pub struct Follower {
    leader: usize,
    session: Session,
    phase: Phase,
    heard: Instant,
    committed: Zxid,
    round: u64,
    owes_ack: bool,
}

impl Follower {
    pub fn join(node: &Node, leader: usize) -> Follower {
        // Odd, so never NO_SESSION.
        let session = RandomState::new().build_hasher().finish() | 1;
        node.peers.send(leader, session, Message::FollowerInfo { accepted_epoch: node.replica.accepted_epoch });
        let heard = Instant::now();
        Follower { leader, session, phase: Phase::Discovery, heard, committed: (0, 0), round: 0, owes_ack: false }
    }

    pub fn synchronized_leader(&self) -> Option<usize> {
        (self.phase == Phase::Broadcast).then_some(self.leader)
    }

    pub fn receive(&mut self, node: &mut Node, from: usize, session: Session, message: Message) -> Transition {
        if from != self.leader || session != self.session {
            return Ok(None);
        }
        self.heard = Instant::now();
        let replica = &mut node.replica;
        match (self.phase, message) {
            (Phase::Discovery, Message::NewEpoch { epoch }) if epoch >= replica.accepted_epoch => {
                replica.accept_epoch(epoch)?;
                node.peers.send(from, session, Message::AckEpoch { rank: replica.rank(), last: replica.last() });
                self.phase = Phase::Synchronization;
            }
            (Phase::Synchronization, Message::Diff { keep, transactions }) => {
                replica.truncate(keep)?;
                self.finish_synchronization(node, transactions)?;
            }
            (Phase::Synchronization, Message::Snap { store, transactions }) => {
                replica.install(store)?;
                self.finish_synchronization(node, transactions)?;
            }
            (Phase::Broadcast, Message::Propose { previous, transactions, committed, round })
                if previous == replica.last() =>
            {
                replica.append(transactions);
                self.committed = committed;
                self.round = round;
                self.owes_ack = true;
            }
            _ => return start_election(),
        }
        Ok(None)
    }

    fn finish_synchronization(&mut self, node: &mut Node, transactions: Vec<Transaction>) -> io::Result<()> {
        node.replica.append(transactions);
        node.replica.enter_epoch()?;
        eprintln!("following node {} in epoch {}", self.leader, node.replica.accepted_epoch);
        self.phase = Phase::Broadcast;
        self.heard = Instant::now();
        self.owes_ack = true;
        Ok(())
    }

    pub fn advance(&mut self, node: &mut Node) -> Transition {
        if self.heard.elapsed() > LEADER_TIMEOUT {
            return start_election();
        }
        if std::mem::take(&mut self.owes_ack) {
            node.replica.sync()?;
            let ack = Message::Ack { durable: node.replica.last(), round: self.round };
            node.peers.send(self.leader, self.session, ack);
            node.replica.commit(self.committed);
        }
        Ok(None)
    }
}
