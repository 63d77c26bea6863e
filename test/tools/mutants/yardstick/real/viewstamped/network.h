// TCP between the nodes. Messages may be lost, and after a reconnection they may overtake each other.
#pragma once
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <condition_variable>
#include <functional>
#include <thread>
#include <utility>

#include "disk.h"

enum class Kind : u64 { Prepare, PrepareOk, StartViewChange, DoViewChange, GetState, NewState };

struct Message {
  Kind kind;
  u64 from = 0, view = 0, normalView = 0, op = 0, commit = 0, round = 0;
  Snapshot snapshot = {};
  Log log = {};

  std::string pack() const {
    Encoder out;
    for (u64 field : {u64(kind), from, view, normalView, op, commit, round, snapshot.op}) out.number(field);
    encode(out.text(snapshot.state).number(log.base), log.entries);
    return recordOf(out.bytes);
  }

  static Message unpack(std::string_view body) {
    Decoder in{body};
    Message m{Kind(in.number())};
    for (u64* field : {&m.from, &m.view, &m.normalView, &m.op, &m.commit, &m.round, &m.snapshot.op})
      *field = in.number();
    m.snapshot.state = in.text();
    m.log.base = in.number();
    decode(in, m.log.entries);
    return m;
  }
};

inline std::optional<sockaddr_in> resolve(const std::string& address) {
  size_t colon = address.rfind(':');
  if (colon == std::string::npos) die("expected host:port, not " + address);
  addrinfo hints{}, *found;
  hints.ai_family = AF_INET;
  hints.ai_socktype = SOCK_STREAM;
  if (getaddrinfo(address.substr(0, colon).c_str(), address.c_str() + colon + 1, &hints, &found) != 0) return {};
  sockaddr_in result = *reinterpret_cast<sockaddr_in*>(found->ai_addr);
  freeaddrinfo(found);
  return result;
}

template <class T>
void setOption(int fd, int level, int name, T value) {
  setsockopt(fd, level, name, &value, sizeof value);
}

// Runs `handle` in a thread of its own for each connection.
[[noreturn]] inline void serve(const std::string& address, std::function<void(int)> handle) {
  auto local = resolve(address);
  if (!local) die("cannot resolve " + address);
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  setOption(listener, SOL_SOCKET, SO_REUSEADDR, 1);
  must(bind(listener, reinterpret_cast<sockaddr*>(&*local), sizeof *local) == 0, "bind " + address);
  must(listen(listener, 128) == 0, "listen on " + address);
  for (;;) {
    int fd = accept(listener, nullptr, nullptr);
    if (fd < 0) {
      std::this_thread::sleep_for(50ms);
      continue;
    }
    setOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    setOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    setOption(fd, IPPROTO_TCP, TCP_KEEPIDLE, 30);
    std::thread([fd, handle] {
      handle(fd);
      close(fd);
    }).detach();
  }
}

inline void receiveMessages(int fd, const std::function<void(const Message&)>& handle) {
  constexpr u64 MAX_MESSAGE = 1 << 30;
  std::string buffer;
  while (readMore(fd, buffer)) {
    std::string_view rest = buffer;
    while (rest.size() >= HEADER_SIZE) {
      u64 size = Decoder{rest}.number();
      if (size > MAX_MESSAGE) return;
      if (rest.size() < HEADER_SIZE + size) break;
      auto body = takeRecord(rest);
      if (!body) return;
      handle(Message::unpack(*body));
    }
    buffer.erase(0, buffer.size() - rest.size());
  }
}

// The outgoing connection to one peer. `send` never waits for the network.
class Link {
 public:
  explicit Link(std::string peer) : address(std::move(peer)) { std::thread(&Link::run, this).detach(); }

  void send(const std::string& bytes) {
    std::lock_guard lock(mutex);
    if (queued.size() < MAX_QUEUED) queued += bytes;
    hasWork.notify_one();
  }

 private:
  static constexpr size_t MAX_QUEUED = 4 << 20;
  std::string address, queued;
  std::mutex mutex;
  std::condition_variable hasWork;

  int dial() {
    auto remote = resolve(address);
    int fd = remote ? socket(AF_INET, SOCK_STREAM, 0) : -1;
    if (fd < 0) return -1;
    setOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    setOption(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, 2000);
    setOption(fd, SOL_SOCKET, SO_SNDTIMEO, timeval{1, 0});
    if (connect(fd, reinterpret_cast<sockaddr*>(&*remote), sizeof *remote) == 0) return fd;
    close(fd);
    return -1;
  }

  void run() {
    for (int fd = -1;;) {
      std::unique_lock lock(mutex);
      hasWork.wait(lock, [&] { return !queued.empty(); });
      std::string bytes = std::exchange(queued, {});
      lock.unlock();
      if (fd < 0) fd = dial();
      if (fd >= 0 && writeAll(fd, bytes)) continue;
      if (fd >= 0) close(std::exchange(fd, -1));
      std::this_thread::sleep_for(50ms);
    }
  }
};
