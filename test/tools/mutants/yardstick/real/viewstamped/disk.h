// The three files of a node: `view`, `checkpoint` and `log`. Only the log is ever changed in place, by appending.
#pragma once
#include <fcntl.h>

#include <algorithm>

#include "store.h"

// The operations after `base`.
struct Log {
  u64 base = 0;
  Commands entries;

  u64 last() const { return base + entries.size(); }
  Log after(u64 op) const { return {op, Commands(entries.begin() + (op - base), entries.end())}; }
  void dropAfter(u64 op) { entries.resize(op - base); }
  void dropUpTo(u64 op) {
    if (op <= base) return;
    entries.erase(entries.begin(), entries.begin() + (std::min(op, last()) - base));
    base = op;
  }
  // `other` must not begin after the end of this log.
  void extend(const Log& other) {
    if (other.last() <= last()) return;
    entries.insert(entries.end(), other.entries.begin() + (last() - other.base), other.entries.end());
  }
};

class Disk {
 public:
  struct Contents {
    u64 view = 0, normalView = 0;
    Snapshot snapshot;
    Log log;
  };

  explicit Disk(const std::string& path) : directory(path + "/") {
    directoryFd = open(path.c_str(), O_RDONLY | O_DIRECTORY);
    must(directoryFd >= 0, "open " + path);
  }

  Contents load() {
    syncDirectory();  // The previous process may have died just after a rename.
    Contents contents;
    if (auto file = readFile("view")) {
      std::string_view bytes = *file;
      contents.view = firstRecord(bytes, "view").number();
    }
    if (auto file = readFile("checkpoint")) {
      std::string_view bytes = *file;
      Decoder in = firstRecord(bytes, "checkpoint");
      contents.snapshot = {in.number(), in.text()};
      checkpointOp = contents.snapshot.op;
    }
    if (auto file = readFile("log")) {
      std::string_view bytes = *file;
      Decoder head = firstRecord(bytes, "log");
      contents.normalView = head.number();
      contents.log.base = head.number();
      decode(head, contents.log.entries);
      while (auto body = takeRecord(bytes)) {
        Decoder in{*body};
        decode(in, contents.log.entries);
      }
      if (!bytes.empty() && bug("torn-record")) die("the log is damaged");
      if (!bytes.empty()) say("dropped an unfinished record at the end of the log");
    }
    if (contents.log.base > checkpointOp)
      die("the checkpoint ends at " + std::to_string(checkpointOp) + ", but the log begins after " +
          std::to_string(contents.log.base));
    contents.log.dropUpTo(checkpointOp);  // If the checkpoint was received, these entries may never have committed.
    return contents;
  }

  void saveView(u64 view) {
    close(create("view.tmp", Encoder().number(view).bytes));
    publish("view.tmp", "view");
  }

  // Two threads save checkpoints, each through its own temporary file.
  void saveCheckpoint(const Snapshot& snapshot, const std::string& temporary) {
    close(create(temporary, Encoder().number(snapshot.op).text(snapshot.state).bytes));
    std::lock_guard lock(checkpointMutex);
    if (snapshot.op <= checkpointOp && !bug("late-checkpoint")) return;
    publish(temporary, "checkpoint");
    checkpointOp = snapshot.op;
  }

  // The log and the view that it belongs to change in one step.
  void replaceLog(u64 normalView, const Log& log) {
    Encoder out;
    encode(out.number(normalView).number(log.base), log.entries);
    if (logFd >= 0) close(logFd);
    logFd = create("log.tmp", out.bytes);
    publish("log.tmp", "log");
  }

  void appendLog(const Commands& entries) {
    Encoder out;
    encode(out, entries);
    writeRecord(logFd, out.bytes);
    if (!bug("no-sync")) must(fdatasync(logFd) == 0, "sync the log");
  }

 private:
  std::string directory;
  int directoryFd, logFd = -1;
  std::mutex checkpointMutex;
  u64 checkpointOp = 0;

  static Decoder firstRecord(std::string_view& bytes, const std::string& name) {
    auto body = takeRecord(bytes);
    if (!body) die("the file " + name + " is damaged");
    return {*body};
  }

  static void writeRecord(int fd, const std::string& body) {
    must(writeAll(fd, headerOf(body)) && writeAll(fd, body), "write a record");
  }

  std::optional<std::string> readFile(const std::string& name) {
    int fd = open((directory + name).c_str(), O_RDONLY);
    if (fd < 0 && errno == ENOENT) return {};
    must(fd >= 0, "open " + name);
    std::string bytes;
    while (readMore(fd, bytes)) {}
    must(errno == 0, "read " + name);
    close(fd);
    return bytes;
  }

  int create(const std::string& name, const std::string& body) {
    int fd = open((directory + name).c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0644);
    must(fd >= 0, "create " + name);
    writeRecord(fd, body);
    must(fsync(fd) == 0, "sync " + name);
    return fd;
  }

  void publish(const std::string& from, const std::string& to) {
    must(rename((directory + from).c_str(), (directory + to).c_str()) == 0, "rename " + from);
    syncDirectory();
  }

  void syncDirectory() { must(fsync(directoryFd) == 0, "sync " + directory); }
};
