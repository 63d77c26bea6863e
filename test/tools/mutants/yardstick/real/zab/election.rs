//! Picks a likely leader: the best history among a majority. Safety does not depend on it, as discovery checks again.
use crate::follower::Follower;
use crate::leader::Leader;
use crate::message::{Message, Rank, NO_SESSION};
use crate::node::{Node, Role, Transition, HEARTBEAT};
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// Time for a better vote, or the invitation of a running leader, to arrive.
const SETTLE_TIME: Duration = Duration::from_millis(120);
const VOTE_LIFETIME: Duration = Duration::from_millis(200);

pub struct Election {
    started: Instant,
    next_vote: Instant,
    votes: HashMap<usize, (Rank, Instant)>,
}

impl Election {
    pub fn new() -> Election {
        Election { started: Instant::now(), next_vote: Instant::now(), votes: HashMap::new() }
    }

    pub fn receive(&mut self, node: &Node, from: usize, message: Message) -> Transition {
        match message {
            Message::Vote { rank } => drop(self.votes.insert(from, (rank, Instant::now()))),
            Message::Invite {} => return Ok(Some(Role::Following(Follower::join(node, from)))),
            _ => {}
        }
        Ok(None)
    }

    pub fn advance(&mut self, node: &Node) -> Transition {
        let rank = node.replica.rank();
        if Instant::now() >= self.next_vote {
            self.next_vote = Instant::now() + HEARTBEAT;
            node.peers.others().for_each(|peer| node.peers.send(peer, NO_SESSION, Message::Vote { rank }));
        }
        self.votes.retain(|_, (_, received)| received.elapsed() < VOTE_LIFETIME);
        let has_majority = self.votes.len() >= node.peers.others_needed();
        let is_best = self.votes.iter().all(|(peer, vote)| (vote.0, *peer) < (rank, node.peers.id));
        let wins = has_majority && is_best && self.started.elapsed() >= SETTLE_TIME;
        Ok(wins.then(|| Role::Leading(Leader::new())))
    }
}
