//! TCP between the nodes: one outgoing connection to each peer. Messages may be lost, but are never repeated.
use crate::message::{Message, Session};
use crate::node::Event;
use crate::wire::{frame, read_frame};
use std::io::{BufReader, Write};
use std::net::{TcpListener, TcpStream, ToSocketAddrs};
use std::os::unix::io::AsRawFd;
use std::sync::mpsc::{sync_channel, Receiver, Sender, SyncSender};
use std::thread;
use std::time::{Duration, Instant};

const QUEUE_LENGTH: usize = 1024;
const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);
const RECONNECT_DELAY: Duration = Duration::from_millis(50);
const SEND_TIMEOUT: Duration = Duration::from_secs(1);
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

pub struct Peers {
    pub id: usize,
    pub cluster_size: usize,
    queues: Vec<SyncSender<Vec<u8>>>,
}

impl Peers {
    pub fn start(id: usize, cluster: Vec<String>, listener: TcpListener, events: Sender<Event>) -> Peers {
        let cluster_size = cluster.len();
        serve_each(listener, move |stream| receive(stream, cluster_size, &events));
        let start_sender = |address: String| {
            let (queue, frames) = sync_channel(QUEUE_LENGTH);
            thread::spawn(move || transmit(&address, frames));
            queue
        };
        Peers { id, cluster_size, queues: cluster.into_iter().map(start_sender).collect() }
    }

    pub fn others(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.cluster_size).filter(|peer| *peer != self.id)
    }

    /// How many other nodes form a majority together with this one.
    pub fn others_needed(&self) -> usize {
        self.cluster_size / 2
    }

    pub fn send(&self, to: usize, session: Session, message: Message) {
        let _ = self.queues[to].try_send(frame(&((self.id as u64, session), message)));
    }
}

/// Accepts connections in the background, and gives each its own thread.
pub fn serve_each<T>(listener: TcpListener, serve: impl Fn(TcpStream) -> T + Clone + Send + 'static) {
    thread::spawn(move || loop {
        let serve = serve.clone();
        match listener.accept() {
            Ok((stream, _)) => drop(thread::spawn(move || drop(serve(stream)))),
            Err(_) => thread::sleep(RECONNECT_DELAY),
        }
    });
}

fn receive(stream: TcpStream, cluster_size: usize, events: &Sender<Event>) -> Option<()> {
    stream.set_read_timeout(Some(IDLE_TIMEOUT)).ok()?;
    let mut input = BufReader::new(stream);
    loop {
        let ((from, session), message): ((u64, Session), Message) = read_frame(&mut input)?;
        let from = Some(from as usize).filter(|from| *from < cluster_size)?;
        events.send(Event::Peer { from, session, message }).ok()?;
    }
}

fn transmit(address: &str, frames: Receiver<Vec<u8>>) {
    let mut connection = None;
    let mut last_used = Instant::now();
    for bytes in &frames {
        // The receiver closes idle connections, and the first write to a closed one would be lost.
        if connection.is_none() || last_used.elapsed() > IDLE_TIMEOUT / 2 {
            connection = connect(address);
        }
        last_used = Instant::now();
        if connection.as_mut().and_then(|stream| stream.write_all(&bytes).ok()).is_none() {
            connection = None;
            thread::sleep(RECONNECT_DELAY);
            frames.try_iter().for_each(drop);
        }
    }
}

fn connect(address: &str) -> Option<TcpStream> {
    let mut candidates = address.to_socket_addrs().ok()?;
    let stream = candidates.find_map(|candidate| TcpStream::connect_timeout(&candidate, CONNECT_TIMEOUT).ok())?;
    stream.set_nodelay(true).ok()?;
    stream.set_write_timeout(Some(SEND_TIMEOUT)).ok()?;
    limit_retransmission(&stream);
    Some(stream)
}

/// Without a limit, TCP's backoff keeps a connection silent long after the network is back.
fn limit_retransmission(stream: &TcpStream) {
    extern "C" {
        fn setsockopt(socket: i32, level: i32, name: i32, value: *const u32, length: u32) -> i32;
    }
    const IPPROTO_TCP: i32 = 6;
    const TCP_USER_TIMEOUT: i32 = 18;
    let timeout_ms = SEND_TIMEOUT.as_millis() as u32;
    // Safety: the socket is open, and the value is four bytes that outlive the call.
    unsafe { setsockopt(stream.as_raw_fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, 4) };
}
