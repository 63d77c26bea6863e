// A replicated key-value store on Viewstamped Replication, written by a language model. --bug selects a mistake from
// bugs.tsv.
//
//   g++ -std=c++20 -O1 -pthread -static -o server main.cpp
//   ./server --id=0 --data=DIRECTORY --http=HOST:PORT --peer=HOST:PORT --cluster=HOST:PORT,... --bug=none
//
// Clients use GET /status, GET /read?key=, POST /write?key=&value=, POST /append?key=&value= and
// POST /cas?key=&expected=&value=. Status 409 promises that nothing happened. 503 promises nothing.
#include <charconv>
#include <csignal>

#include "replica.h"

using Fields = std::map<std::string, std::string>;

static std::vector<std::string> split(const std::string& text, char separator) {
  std::vector<std::string> parts(1);
  for (char character : text) {
    if (character == separator) parts.emplace_back();
    else parts.back() += character;
  }
  return parts;
}

static Fields parseFields(const std::vector<std::string>& pairs) {
  Fields fields;
  for (auto& pair : pairs) {
    size_t equals = pair.find('=');
    fields[pair.substr(0, equals)] = equals == std::string::npos ? "" : pair.substr(equals + 1);
  }
  return fields;
}

static std::optional<std::int64_t> parseInteger(std::string_view text) {
  std::int64_t value;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return {};
  return value;
}

struct Response {
  std::string status, json;
};

static Response respond(const Reply& reply) {
  if (reply.outcome == Outcome::Done) return {"200 OK", reply.json};
  if (reply.outcome == Outcome::NotPrimary) return {"409 Conflict", "\"not the primary\""};
  return {"503 Service Unavailable", "\"the outcome is unknown\""};
}

static Response route(Replica& replica, const std::string& method, const std::string& target) {
  auto parts = split(target, '?');
  Fields query = parseFields(split(parts.back(), '&'));
  std::string request = method + " " + parts[0], key = query["key"];
  auto value = parseInteger(query["value"]), expected = parseInteger(query["expected"]);
  if (request == "GET /status") return {"200 OK", replica.statusJson()};
  if (request == "GET /read" && !key.empty()) return respond(replica.read(key));
  if (value && !key.empty()) {
    if (request == "POST /write") return respond(replica.change({Action::Write, key, *value, 0}));
    if (request == "POST /append") return respond(replica.change({Action::Append, key, *value, 0}));
    if (request == "POST /cas" && expected) return respond(replica.change({Action::Cas, key, *value, *expected}));
  }
  return {"400 Bad Request", "\"bad request\""};
}

static std::string findHeader(std::string head, const std::string& name) {
  for (char& character : head) character = std::tolower(static_cast<unsigned char>(character));
  std::erase(head, ' ');
  size_t start = head.find("\r\n" + name + ":");
  if (start == std::string::npos) return "";
  start += name.size() + 3;
  return head.substr(start, head.find('\r', start) - start);
}

static void serveClient(Replica& replica, int fd) {
  constexpr size_t MAX_REQUEST = 65536;
  for (std::string buffer;;) {
    size_t end;
    while ((end = buffer.find("\r\n\r\n")) == std::string::npos)
      if (buffer.size() > MAX_REQUEST || !readMore(fd, buffer)) return;
    std::string head = buffer.substr(0, end);
    auto words = split(head.substr(0, head.find('\r')), ' ');
    auto bodySize = parseInteger("0" + findHeader(head, "content-length"));
    if (words.size() != 3 || !bodySize || size_t(*bodySize) > MAX_REQUEST) return;
    while (buffer.size() < end + 4 + *bodySize)
      if (!readMore(fd, buffer)) return;
    buffer.erase(0, end + 4 + *bodySize);

    auto [status, json] = route(replica, words[0], words[1]);
    std::string response = "HTTP/1.1 " + status + "\r\nContent-Type: application/json\r\nContent-Length: " +
                           std::to_string(json.size()) + "\r\n\r\n" + json;
    if (!writeAll(fd, response) || findHeader(head, "connection") == "close") return;
  }
}

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGTERM, [](int) { _exit(0); });
  Fields flags = parseFields({argv + 1, argv + argc});
  if (flags.contains("--bug")) selectedBug = flags["--bug"];
  if (std::ranges::count(BUGS, selectedBug) == 0) die("there is no bug " + selectedBug);
  auto cluster = split(flags["--cluster"], ',');
  if (cluster.size() != 3 && cluster.size() != 5) die("--cluster needs three or five addresses");
  auto id = parseInteger(flags["--id"]);
  if (!id || size_t(*id) >= cluster.size()) die("--id must be a position in --cluster, counted from 0");

  Replica replica(*id, cluster, flags["--data"]);
  std::thread(serve, flags["--peer"], [&](int fd) {
    receiveMessages(fd, [&](const Message& message) { replica.receive(message); });
  }).detach();
  serve(flags["--http"], [&](int fd) { serveClient(replica, fd); });
}
