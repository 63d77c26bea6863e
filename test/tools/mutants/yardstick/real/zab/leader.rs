//! One term of leadership: agree on an epoch, bring a majority to this history, then broadcast transactions.
use crate::bug;
use crate::message::{Message, Session, NO_SESSION};
use crate::node::{respond, start_election, Client, Node, Response, Transition, HEARTBEAT};
use crate::store::{Command, Zxid};
use std::collections::{HashMap, VecDeque};
use std::io;
use std::time::{Duration, Instant};

const ESTABLISH_TIMEOUT: Duration = Duration::from_millis(500);
/// Longer than a follower's timeout, so that a follower that lost a message can rejoin without an election.
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Phase {
    ChoosingEpoch,
    Discovery,
    Synchronization,
    Broadcast,
}

#[derive(Clone, Copy)]
enum Progress {
    Joined { accepted_epoch: u64 },
    EpochSent,
    EpochAccepted { last: Zxid },
    Streaming { sent: Zxid },
}

/// The leader's view of a follower.
struct Learner {
    session: Session,
    progress: Progress,
    heard: Instant,
    /// The last durable zxid and the last round that the follower has acknowledged.
    ack: Option<(Zxid, u64)>,
}

pub struct Leader {
    phase: Phase,
    learners: HashMap<usize, Learner>,
    deadline: Instant,
    next_heartbeat: Instant,
    /// A read waits until a majority acknowledges a round that began after the read arrived.
    round: u64,
    reads: VecDeque<(u64, String, Client)>,
    updates: HashMap<Zxid, Client>,
}

impl Leader {
    pub fn new() -> Leader {
        Leader {
            phase: Phase::ChoosingEpoch,
            learners: HashMap::new(),
            deadline: Instant::now() + ESTABLISH_TIMEOUT,
            next_heartbeat: Instant::now(),
            round: 0,
            reads: VecDeque::new(),
            updates: HashMap::new(),
        }
    }

    pub fn serves(&self) -> bool {
        self.phase == Phase::Broadcast
    }

    pub fn read(&mut self, node: &Node, key: String, client: Client) {
        if bug::is("unconfirmed-read") {
            return respond(client, Response::Json(node.replica.store.read_json(&key)));
        }
        self.reads.push_back((self.round + 1, key, client));
    }

    pub fn propose(&mut self, node: &mut Node, command: Command, client: Client) {
        let (epoch, last) = (node.replica.accepted_epoch, node.replica.last());
        let zxid = (epoch, if last.0 == epoch { last.1 + 1 } else { 1 });
        node.replica.append(vec![(zxid, command)]);
        self.updates.insert(zxid, client);
    }

    /// The next leader may still commit the pending updates, so their outcome is unknown.
    pub fn resign(self) {
        self.reads.into_iter().for_each(|(_, _, client)| respond(client, Response::NotLeader));
        if bug::is("refuse-pending") {
            self.updates.into_values().for_each(|client| respond(client, Response::NotLeader));
        }
    }

    pub fn receive(&mut self, node: &Node, from: usize, session: Session, message: Message) -> Transition {
        let learner = self.learners.get_mut(&from).filter(|learner| learner.session == session);
        match (message, learner) {
            (Message::Vote { .. }, _) => drop(self.learners.remove(&from)),
            (Message::FollowerInfo { accepted_epoch }, _) => {
                if self.phase > Phase::ChoosingEpoch && accepted_epoch > node.replica.accepted_epoch {
                    return start_election();
                }
                let progress = Progress::Joined { accepted_epoch };
                self.learners.insert(from, Learner { session, progress, heard: Instant::now(), ack: None });
            }
            (Message::AckEpoch { rank, last }, Some(learner)) => {
                if self.phase == Phase::Discovery && rank > node.replica.rank() {
                    return start_election();
                }
                learner.progress = Progress::EpochAccepted { last };
            }
            (Message::Ack { durable, round }, Some(learner)) => {
                learner.ack = Some((durable, round));
                learner.heard = Instant::now();
            }
            _ => {}
        }
        Ok(None)
    }

    pub fn advance(&mut self, node: &mut Node) -> Transition {
        self.learners.retain(|_, learner| learner.heard.elapsed() < MAJORITY_TIMEOUT);
        self.establish(node)?;
        self.synchronize_learners(node);
        // Proposals leave first, so that the followers' disks work at the same time as this one.
        self.broadcast(node);
        node.replica.sync()?;
        self.complete_requests(node);
        if Instant::now() > self.deadline {
            return start_election();
        }
        Ok(None)
    }

    /// The highest value that enough followers have reached to form a majority with the leader.
    fn majority<T: Ord>(&self, node: &Node, value: impl Fn(&Learner) -> Option<T>) -> Option<T> {
        let mut values: Vec<T> = self.learners.values().filter_map(value).collect();
        values.sort();
        values.into_iter().rev().nth(node.peers.others_needed().saturating_sub(1))
    }

    fn establish(&mut self, node: &mut Node) -> io::Result<()> {
        let needed = node.peers.others_needed();
        let progress = self.learners.values().map(|learner| learner.progress);
        let accepted = progress.clone().filter(|step| matches!(step, Progress::EpochAccepted { .. })).count();
        if self.phase == Phase::ChoosingEpoch && self.learners.len() >= needed {
            let highest = progress.fold(node.replica.accepted_epoch, |highest, step| match step {
                Progress::Joined { accepted_epoch } => highest.max(accepted_epoch),
                _ => highest,
            });
            // Each node has its own remainder, so two leaders never share an epoch.
            let size = node.peers.cluster_size as u64;
            node.replica.accept_epoch((highest / size + 1) * size + node.peers.id as u64)?;
            self.phase = Phase::Discovery;
        } else if self.phase == Phase::Discovery && accepted >= needed {
            node.replica.enter_epoch()?;
            self.phase = Phase::Synchronization;
            self.deadline = Instant::now() + MAJORITY_TIMEOUT;
        }
        Ok(())
    }

    fn synchronize_learners(&mut self, node: &Node) {
        let replica = &node.replica;
        for (peer, learner) in &mut self.learners {
            let message = match learner.progress {
                Progress::Joined { .. } if self.phase >= Phase::Discovery => {
                    learner.progress = Progress::EpochSent;
                    Message::NewEpoch { epoch: replica.accepted_epoch }
                }
                Progress::EpochAccepted { last } if self.phase >= Phase::Synchronization => {
                    learner.progress = Progress::Streaming { sent: replica.last() };
                    match replica.floor(last) {
                        Some(keep) => Message::Diff { keep, transactions: replica.after(keep).to_vec() },
                        None => Message::Snap {
                            store: replica.store.clone(),
                            transactions: replica.after(replica.store.applied).to_vec(),
                        },
                    }
                }
                _ => continue,
            };
            node.peers.send(*peer, learner.session, message);
        }
    }

    fn broadcast(&mut self, node: &Node) {
        let heartbeat_due = Instant::now() >= self.next_heartbeat;
        if heartbeat_due {
            self.next_heartbeat = Instant::now() + HEARTBEAT;
            for peer in node.peers.others().filter(|peer| !self.learners.contains_key(peer)) {
                node.peers.send(peer, NO_SESSION, Message::Invite {});
            }
        }
        let round_due = self.reads.back().map_or(false, |(round, _, _)| *round > self.round);
        self.round += round_due as u64;
        let (committed, round) = (node.replica.store.applied, self.round);
        for (peer, learner) in &mut self.learners {
            if let Progress::Streaming { sent: previous } = learner.progress {
                let transactions = node.replica.after(previous).to_vec();
                if heartbeat_due || round_due || !transactions.is_empty() {
                    learner.progress = Progress::Streaming { sent: node.replica.last() };
                    let proposal = Message::Propose { previous, transactions, committed, round };
                    node.peers.send(*peer, learner.session, proposal);
                }
            }
        }
    }

    fn complete_requests(&mut self, node: &mut Node) {
        let durable = self.majority(node, |learner| Some(learner.ack?.0));
        let round = self.majority(node, |learner| Some(learner.ack?.1));
        let heard = self.majority(node, |learner| learner.ack.map(|_| learner.heard));
        if let (Some(durable), Some(round), Some(heard)) = (durable, round, heard) {
            if !self.serves() {
                // A follower's first acknowledgement covers the whole inherited history, which is committed below.
                eprintln!("leading in epoch {}", node.replica.accepted_epoch);
                self.phase = Phase::Broadcast;
            }
            self.deadline = heard + MAJORITY_TIMEOUT;
            for (zxid, succeeded) in node.replica.commit(durable) {
                if let Some(client) = self.updates.remove(&zxid) {
                    respond(client, Response::Json(succeeded.to_string()));
                }
            }
            let confirmed = self.reads.partition_point(|(needed, _, _)| *needed <= round);
            for (_, key, client) in self.reads.drain(..confirmed) {
                respond(client, Response::Json(node.replica.store.read_json(&key)));
            }
        }
    }
}
