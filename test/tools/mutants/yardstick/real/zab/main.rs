//! A replicated key-value store on Zab. One thread owns all state; the others only move bytes to and from it.
mod bug;
mod disk;
mod election;
mod follower;
mod http;
mod leader;
mod message;
mod node;
mod peers;
mod replica;
mod store;
mod wire;

use std::net::TcpListener;
use std::sync::mpsc;
use std::{env, io, process};

fn flag(name: &str) -> Option<String> {
    let prefix = format!("--{}=", name);
    env::args().find_map(|argument| argument.strip_prefix(&prefix).map(String::from))
}

fn required(name: &str) -> io::Result<String> {
    flag(name).ok_or_else(|| disk::invalid(&format!("--{}=<value> is required", name)))
}

fn listen(address: &str) -> io::Result<TcpListener> {
    match address.parse::<u16>() {
        Ok(port) => TcpListener::bind(("0.0.0.0", port)),
        Err(_) => TcpListener::bind(address),
    }
}

fn run() -> io::Result<()> {
    bug::select(flag("bug").as_deref().unwrap_or("none")).ok_or_else(|| disk::invalid("unknown --bug"))?;
    let cluster: Vec<String> = required("cluster")?.split(',').map(String::from).collect();
    let id = required("id")?.parse().ok().filter(|id| *id < cluster.len());
    let id = id.ok_or_else(|| disk::invalid("--id must be a position in --cluster, counted from 0"))?;
    let replica = replica::Replica::recover(required("data")?.as_ref())?;
    let (events, inbox) = mpsc::channel();
    let peers = peers::Peers::start(id, cluster, listen(&required("peer")?)?, events.clone());
    http::start(listen(&required("http")?)?, events);
    node::run(node::Node { replica, peers }, inbox)
}

fn main() {
    if let Err(error) = run() {
        eprintln!("fatal: {}", error);
        process::exit(1);
    }
}
