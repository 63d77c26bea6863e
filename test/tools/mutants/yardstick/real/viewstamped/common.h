// The selected bug, logging, and the binary format of files and messages.
#pragma once
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using u64 = std::uint64_t;

inline constexpr std::string_view BUGS[] = {
    "none", "early-normal-view", "view-as-normal", "compaction-drops-view", "replay-all", "log-before-snapshot",
    "torn-record", "resume-primary", "checkpoint-race", "late-checkpoint", "local-read", "longest-log", "no-sync"};
inline std::string selectedBug = "none";
inline bool bug(std::string_view name) { return selectedBug == name; }

inline void say(const std::string& line) { std::fprintf(stderr, "%s\n", line.c_str()); }

[[noreturn]] inline void die(const std::string& reason) {
  say("fatal: " + reason);
  _exit(1);
}

inline void must(bool succeeded, const std::string& action) {
  if (!succeeded) die(action + ": " + std::strerror(errno));
}

inline bool writeAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    ssize_t count = write(fd, bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return false;
    bytes.remove_prefix(count);
  }
  return true;
}

// Returns false at the end of the input, and after an error.
inline bool readMore(int fd, std::string& buffer) {
  char chunk[16384];
  ssize_t count;
  do count = read(fd, chunk, sizeof chunk);
  while (count < 0 && errno == EINTR);
  if (count > 0) buffer.append(chunk, count);
  if (count == 0) errno = 0;
  return count > 0;
}

struct Encoder {
  std::string bytes;

  Encoder& number(u64 value) {
    bytes.append(reinterpret_cast<const char*>(&value), sizeof value);
    return *this;
  }
  Encoder& text(std::string_view value) {
    number(value.size()).bytes.append(value);
    return *this;
  }
};

struct Decoder {
  std::string_view rest;

  std::string_view take(u64 size) {
    if (size > rest.size()) die("a record with a valid checksum is too short");
    auto taken = rest.substr(0, size);
    rest.remove_prefix(size);
    return taken;
  }
  u64 number() {
    u64 value;
    std::memcpy(&value, take(sizeof value).data(), sizeof value);
    return value;
  }
  std::string text() { return std::string(take(number())); }
};

inline u64 checksum(std::string_view bytes) {
  u64 hash = 0xcbf29ce484222325;  // FNV-1a
  for (unsigned char byte : bytes) hash = (hash ^ byte) * 0x100000001b3;
  return hash;
}

// A record is the length of its body, the body's checksum, and the body.
inline constexpr size_t HEADER_SIZE = 16;
inline std::string headerOf(std::string_view body) {
  return Encoder().number(body.size()).number(checksum(body)).bytes;
}
inline std::string recordOf(const std::string& body) { return headerOf(body) + body; }

// Takes nothing if the first record is incomplete or damaged.
inline std::optional<std::string_view> takeRecord(std::string_view& bytes) {
  if (bytes.size() < HEADER_SIZE) return {};
  Decoder in{bytes};
  u64 size = in.number(), sum = in.number();
  if (size > in.rest.size()) return {};
  auto body = in.take(size);
  if (checksum(body) != sum) return {};
  bytes = in.rest;
  return body;
}
