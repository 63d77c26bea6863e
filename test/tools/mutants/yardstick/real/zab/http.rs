//! The client API. 409 means that a request had no effect; 503 means that its outcome is unknown.
use crate::node::{Event, Request, Response};
use crate::peers::serve_each;
use crate::store::Command;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{channel, Sender};
use std::time::Duration;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const LINE_BYTES_MAX: u64 = 8192;

pub fn start(listener: TcpListener, events: Sender<Event>) {
    serve_each(listener, move |stream| serve(stream, &events));
}

fn read_line(input: &mut impl BufRead) -> Option<String> {
    let mut line = String::new();
    input.take(LINE_BYTES_MAX).read_line(&mut line).ok()?;
    line.ends_with('\n').then(|| line.trim_end().to_string())
}

fn serve(stream: TcpStream, events: &Sender<Event>) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    let mut input = BufReader::new(&stream);
    let mut keep_alive = true;
    while keep_alive {
        let request_line = read_line(&mut input)?;
        let mut body_length = 0;
        while let Some((name, value)) = read_line(&mut input)?.to_ascii_lowercase().split_once(':') {
            match name {
                "content-length" => body_length = value.trim().parse().ok()?,
                "connection" => keep_alive = value.trim() != "close",
                _ => {}
            }
        }
        io::copy(&mut input.by_ref().take(body_length), &mut io::sink()).ok()?;
        let (status, body) = execute(&request_line, events);
        let headers = format!("Content-Type: application/json\r\nContent-Length: {}\r\n", body.len());
        (&stream).write_all(format!("HTTP/1.1 {}\r\n{}\r\n{}", status, headers, body).as_bytes()).ok()?;
    }
    Some(())
}

fn execute(request_line: &str, events: &Sender<Event>) -> (&'static str, String) {
    let request = match parse(request_line) {
        Some(request) => request,
        None => return ("400 Bad Request", r#"{"error":"bad request"}"#.into()),
    };
    let (client, response) = channel();
    let _ = events.send(Event::Client { request, client });
    match response.recv_timeout(REQUEST_TIMEOUT) {
        Ok(Response::Json(body)) => ("200 OK", body),
        Ok(Response::NotLeader) => ("409 Conflict", r#"{"error":"not the leader"}"#.into()),
        Err(_) => ("503 Service Unavailable", r#"{"error":"outcome unknown"}"#.into()),
    }
}

/// Keys stay percent-encoded, because the server only compares them.
fn parse(request_line: &str) -> Option<Request> {
    let mut words = request_line.split(' ');
    let (method, target) = (words.next()?, words.next()?);
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let text = |name: &str| query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    let number = |name: &str| text(name)?.parse::<i64>().ok();
    let key = text("key").map(String::from);
    Some(match (method, path) {
        ("GET", "/status") => Request::Status,
        ("GET", "/read") => Request::Read(key?),
        ("POST", "/write") => Request::Update(Command::Write { key: key?, value: number("value")? }),
        ("POST", "/append") => Request::Update(Command::Append { key: key?, value: number("value")? }),
        ("POST", "/cas") => {
            Request::Update(Command::Cas { key: key?, expected: number("expected")?, value: number("value")? })
        }
        _ => return None,
    })
}
