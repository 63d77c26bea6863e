// The state machine: registers and lists of integers.
#pragma once
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "common.h"

enum class Action : u64 { Write, Cas, Append };

struct Command {
  Action action;
  std::string key;
  std::int64_t value, expected;
};
using Commands = std::vector<Command>;

inline void encode(Encoder& out, const Commands& commands) {
  out.number(commands.size());
  for (auto& each : commands) out.number(u64(each.action)).text(each.key).number(each.value).number(each.expected);
}

inline void decode(Decoder& in, Commands& commands) {
  for (u64 count = in.number(); count > 0; count--)
    commands.push_back({Action(in.number()), in.text(), std::int64_t(in.number()), std::int64_t(in.number())});
}

// The state after all operations up to `op`.
struct Snapshot {
  u64 op = 0;
  std::string state;
};

class Store {
 public:
  bool apply(const Command& command) {
    std::lock_guard lock(mutex);
    op++;
    if (command.action == Action::Cas) {
      auto found = values.find(command.key);
      if (found == values.end() || found->second.isList || found->second.numbers[0] != command.expected) return false;
    }
    Value& value = values[command.key];
    bool appends = command.action == Action::Append;
    if (!appends || !value.isList) value = {appends, {}};
    value.numbers.push_back(command.value);
    return true;
  }

  std::string readJson(const std::string& key) {
    std::lock_guard lock(mutex);
    auto found = values.find(key);
    if (found == values.end()) return "null";
    std::string json;
    for (auto number : found->second.numbers) json += (json.empty() ? "" : ",") + std::to_string(number);
    return found->second.isList ? "[" + json + "]" : json;
  }

  Snapshot capture() {
    std::lock_guard lock(mutex);
    Encoder out;
    for (auto& [key, value] : values) {
      out.text(key).number(value.isList).number(value.numbers.size());
      for (auto number : value.numbers) out.number(number);
    }
    return {op, std::move(out.bytes)};
  }

  void restore(const Snapshot& snapshot) {
    std::lock_guard lock(mutex);
    op = snapshot.op;
    values.clear();
    for (Decoder in{snapshot.state}; !in.rest.empty();) {
      Value& value = values[in.text()];
      value.isList = in.number();
      for (u64 count = in.number(); count > 0; count--) value.numbers.push_back(in.number());
    }
  }

 private:
  struct Value {
    bool isList = false;
    std::vector<std::int64_t> numbers;
  };

  std::mutex mutex;
  u64 op = 0;
  std::map<std::string, Value> values;
};
