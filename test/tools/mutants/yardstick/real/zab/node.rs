//! The event loop. It hands a batch of events to the current role, which then syncs the log once for all of them.
use crate::election::Election;
use crate::follower::Follower;
use crate::leader::Leader;
use crate::message::{Message, Session};
use crate::peers::Peers;
use crate::replica::Replica;
use crate::store::Command;
use std::io;
use std::sync::mpsc::{Receiver, Sender};
use std::time::Duration;

pub const HEARTBEAT: Duration = Duration::from_millis(60);
const TICK: Duration = Duration::from_millis(20);
const BATCH_MAX: usize = 64;

pub enum Request {
    Status,
    Read(String),
    Update(Command),
}

pub enum Response {
    Json(String),
    NotLeader,
}

/// Dropping a client tells it that the outcome is unknown.
pub type Client = Sender<Response>;

pub enum Event {
    Peer { from: usize, session: Session, message: Message },
    Client { request: Request, client: Client },
}

pub struct Node {
    pub replica: Replica,
    pub peers: Peers,
}

pub enum Role {
    Looking(Election),
    Following(Follower),
    Leading(Leader),
}

/// The node's next role, if it changes.
pub type Transition = io::Result<Option<Role>>;

pub fn start_election() -> Transition {
    Ok(Some(Role::Looking(Election::new())))
}

pub fn respond(client: Client, response: Response) {
    let _ = client.send(response);
}

pub fn run(mut node: Node, inbox: Receiver<Event>) -> io::Result<()> {
    let mut role = Role::Looking(Election::new());
    loop {
        let first = inbox.recv_timeout(TICK).ok();
        for event in first.into_iter().chain(inbox.try_iter().take(BATCH_MAX)) {
            let next = handle(&mut node, &mut role, event)?;
            change_role(&mut node, &mut role, next)?;
        }
        let next = match &mut role {
            Role::Looking(election) => election.advance(&node),
            Role::Following(follower) => follower.advance(&mut node),
            Role::Leading(leader) => leader.advance(&mut node),
        }?;
        change_role(&mut node, &mut role, next)?;
        node.replica.compact_if_due()?;
    }
}

fn change_role(node: &mut Node, role: &mut Role, next: Option<Role>) -> io::Result<()> {
    if let Some(next) = next {
        // A node may only campaign with a history that is durable.
        node.replica.sync()?;
        if let Role::Leading(leader) = std::mem::replace(role, next) {
            leader.resign();
        }
    }
    Ok(())
}

fn handle(node: &mut Node, role: &mut Role, event: Event) -> Transition {
    match event {
        Event::Peer { from, session, message } => match role {
            Role::Looking(election) => election.receive(node, from, message),
            Role::Following(follower) => follower.receive(node, from, session, message),
            Role::Leading(leader) => leader.receive(node, from, session, message),
        },
        Event::Client { request, client } => {
            match (request, role) {
                (Request::Status, role) => respond(client, Response::Json(status(node, role))),
                (Request::Read(key), Role::Leading(leader)) if leader.serves() => leader.read(node, key, client),
                (Request::Update(command), Role::Leading(leader)) if leader.serves() => {
                    leader.propose(node, command, client)
                }
                _ => respond(client, Response::NotLeader),
            }
            Ok(None)
        }
    }
}

fn status(node: &Node, role: &Role) -> String {
    let leader = match role {
        Role::Looking(_) => None,
        Role::Following(follower) => follower.synchronized_leader(),
        Role::Leading(leader) => leader.serves().then_some(node.peers.id),
    };
    format!(
        r#"{{"leads":{},"leader":{},"epoch":{}}}"#,
        leader == Some(node.peers.id),
        leader.map_or("null".into(), |id| id.to_string()),
        node.replica.accepted_epoch
    )
}
