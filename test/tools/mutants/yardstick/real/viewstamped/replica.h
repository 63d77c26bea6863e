// Viewstamped Replication with a disk. The primary of view v is node v mod n.
//
// A node that hears nothing from its primary broadcasts StartViewChange, which binds it to nothing. Once a majority or
// the primary itself has done so, nodes enter the next view, save its number, and send DoViewChange. The new primary
// fetches the best log of a majority: that of the latest normal view, and among those the longest. Its first Prepare
// starts the view. A backup keeps its old log and normal view until it has fetched the primary's log.
#pragma once
#include "network.h"

enum class Outcome { Done, NotPrimary, Unknown };

struct Reply {
  Outcome outcome;
  std::string json = {};
};

class Replica {
 public:
  Replica(u64 id, const std::vector<std::string>& cluster, const std::string& data)
      : me(id), size(cluster.size()), quorum(size / 2 + 1), disk(data), peers(size) {
    auto saved = disk.load();
    view = savedView = saved.view;
    normalView = syncedView = bug("view-as-normal") ? view : saved.normalView;
    log = std::move(saved.log);
    snapshot = std::make_shared<Snapshot>(std::move(saved.snapshot));
    store.restore(*snapshot);
    applied = snapshot->op;
    commit = bug("replay-all") ? log.last() : applied;
    disk.replaceLog(normalView, log);  // What was read may be unsynced, or end in half a record.
    syncedOp = log.last();
    for (u64 node = 0; node < size; node++) links.push_back(node == me ? nullptr : new Link(cluster[node]));
    note("started");

    status = normalView == view ? Status::Normal : Status::ViewChange;
    if (primary() == me) {
      // It may have sent entries that its own disk never got.
      if (bug("resume-primary") && status == Status::Normal && view > 0) lead();
      else status = Status::Resigned;
    }
    for (auto loop : {&Replica::runTimer, &Replica::runWriter, &Replica::runApplier, &Replica::runCheckpoints})
      std::thread(loop, this).detach();
  }

  Reply change(const Command& command) {
    std::unique_lock lock(mutex);
    if (!leads()) return {Outcome::NotPrimary};
    log.entries.push_back(command);
    u64 op = log.last(), ownView = view;
    std::optional<bool> result;
    waiting[op] = &result;
    prepare(op - 1);
    writerWork.notify_one();
    progress.wait_for(lock, REQUEST_TIMEOUT, [&] { return result || !leadsIn(ownView); });
    if (view == ownView) waiting.erase(op);
    return result ? Reply{Outcome::Done, *result ? "true" : "false"} : Reply{Outcome::Unknown};
  }

  Reply read(const std::string& key) {
    std::unique_lock lock(mutex);
    if (!leads()) return {Outcome::NotPrimary};
    u64 op = std::max(commit, inheritedOp), ownView = view, ownRound = 0;
    if (!bug("local-read")) {
      ownRound = peers[me].round = ++round;
      prepare(log.last());
    }
    auto isReady = [&] { return applied >= op && reachedByQuorum(&Peer::round) >= ownRound; };
    bool ended = progress.wait_for(lock, REQUEST_TIMEOUT, [&] { return !leadsIn(ownView) || isReady(); });
    if (!ended || !leadsIn(ownView)) return {Outcome::NotPrimary};
    lock.unlock();
    return {Outcome::Done, store.readJson(key)};
  }

  std::string statusJson() {
    std::lock_guard lock(mutex);
    bool hasPrimary = status == Status::Normal && view > 0 && (leads() || Clock::now() - lastHeard < VIEW_TIMEOUT);
    return std::string("{\"leads\":") + (leads() ? "true" : "false") +
           ",\"primary\":" + (hasPrimary ? std::to_string(primary()) : "null") + ",\"view\":" + std::to_string(view) +
           ",\"op\":" + std::to_string(log.last()) + ",\"commit\":" + std::to_string(commit) + "}";
  }

  void receive(const Message& message) {
    std::lock_guard lock(mutex);
    if (message.from >= size || message.from == me || message.view < view) return;
    if (message.view > view) enterView(message.view);
    switch (message.kind) {
      case Kind::Prepare: return onPrepare(message);
      case Kind::PrepareOk: return onPrepareOk(message);
      case Kind::StartViewChange: return onSuspicion(message.from);
      case Kind::DoViewChange: return onVote(message.from, {message.normalView, message.op});
      case Kind::GetState: return onGetState(message);
      case Kind::NewState: return onNewState(message);
    }
  }

 private:
  static constexpr auto HEARTBEAT = 100ms, RETRY = 300ms, VIEW_TIMEOUT = 1000ms, QUORUM_TIMEOUT = 2000ms,
                        REQUEST_TIMEOUT = 2000ms;
  static constexpr u64 CHECKPOINT_INTERVAL = 50, KEPT_ENTRIES = 20;

  enum class Status { Normal, ViewChange, Resigned };

  struct Vote {
    u64 normalView, op;
  };

  // What this node knows of a node in the current view.
  struct Peer {
    u64 syncedOp = 0, round = 0;
    std::optional<Vote> vote;
    Clock::time_point answersUntil = Clock::time_point::min(), suspectsUntil = Clock::time_point::min();
  };

  const u64 me, size, quorum;
  Disk disk;
  Store store;
  std::vector<Link*> links;

  std::mutex mutex;  // Guards all that follows, and is never held during input or output on the disk or a socket.
  std::condition_variable writerWork, applierWork, checkpointWork, progress;
  Status status;
  u64 view, normalView, commit, applied;
  Log log;
  std::shared_ptr<const Snapshot> snapshot;  // log.base <= snapshot->op <= commit
  std::vector<Peer> peers;
  std::optional<u64> bestNode;
  u64 inheritedOp = 0, round = 0;
  std::map<u64, std::optional<bool>*> waiting;
  Clock::time_point lastHeard = Clock::now(), nextFetch = Clock::now();

  u64 savedView, syncedView, syncedOp;
  bool isLogReplaced = false, isLogCompacted = false, isSnapshotReceived = false;

  u64 primary() const { return view % size; }
  bool leads() const { return status == Status::Normal && primary() == me; }
  bool leadsIn(u64 someView) const { return leads() && view == someView; }

  void note(const std::string& event) const {
    say("view " + std::to_string(view) + ", op " + std::to_string(log.last()) + ": " + event);
  }

  void send(std::optional<u64> to, Message message) {
    message.from = me;
    message.view = view;
    std::string bytes = message.pack();
    for (u64 node = 0; node < size; node++)
      if (node != me && to.value_or(node) == node) links[node]->send(bytes);
  }
  void broadcast(Message message) { send({}, std::move(message)); }

  u64 reachedByQuorum(u64 Peer::*field) const {
    std::vector<u64> values;
    for (auto& peer : peers) values.push_back(peer.*field);
    std::sort(values.begin(), values.end());
    return values[size - quorum];
  }

  u64 countCurrent(Clock::time_point Peer::*until) const {
    return std::count_if(peers.begin(), peers.end(), [&](auto& peer) { return peer.*until > Clock::now(); });
  }

  void commitUpTo(u64 op) {
    op = std::min(op, log.last());
    if (op <= commit) return;
    commit = op;
    applierWork.notify_one();
  }

  // Normal operation

  void prepare(u64 after) {
    broadcast({.kind = Kind::Prepare, .commit = commit, .round = round, .log = log.after(after)});
  }

  void onPrepare(const Message& message) {
    lastHeard = Clock::now();
    round = message.round;
    if (status == Status::ViewChange && bug("early-normal-view")) {
      log.dropAfter(commit);
      becomeNormal();
    }
    if (status != Status::Normal || message.log.base > log.last()) fetchState(primary());
    if (status != Status::Normal) return;
    if (message.log.base <= log.last()) log.extend(message.log);
    commitUpTo(message.commit);
    if (message.log.entries.empty()) acknowledge();
    else writerWork.notify_one();
  }

  void acknowledge() {
    if (status != Status::Normal || syncedView != view) return;
    Message ok{.kind = Kind::PrepareOk, .from = me, .op = syncedOp, .round = round};
    if (leads()) onPrepareOk(ok);
    else send(primary(), ok);
  }

  void onPrepareOk(const Message& message) {
    if (!leads()) return;
    Peer& peer = peers[message.from];
    peer.answersUntil = Clock::now() + QUORUM_TIMEOUT;
    peer.syncedOp = std::max(peer.syncedOp, message.op);
    if (message.round > peer.round) {
      peer.round = message.round;
      progress.notify_all();
    }
    commitUpTo(reachedByQuorum(&Peer::syncedOp));
  }

  // View changes

  void onSuspicion(u64 node) {
    peers[node].suspectsUntil = Clock::now() + RETRY;
    if ((node == primary() && node != me) || countCurrent(&Peer::suspectsUntil) >= quorum) enterView(view + 1);
  }

  void enterView(u64 next) {
    view = next;
    status = Status::ViewChange;
    peers.assign(size, {});
    bestNode.reset();
    round = 0;
    lastHeard = nextFetch = Clock::now();
    waiting.clear();
    progress.notify_all();
    writerWork.notify_one();
    note("view change");
  }

  // The writer saves the log together with the view, so the vote describes what is on the disk.
  void vote() {
    if (status != Status::ViewChange || savedView != view) return;
    broadcast({.kind = Kind::DoViewChange, .normalView = normalView, .op = log.last()});
    onVote(me, {normalView, log.last()});
  }

  void onVote(u64 node, Vote vote) {
    if (status != Status::ViewChange || primary() != me) return;
    peers[node].vote = vote;
    if (!bestNode) bestNode = chooseLog();
    if (bestNode == me) becomeNormal();
    else if (bestNode) fetchState(*bestNode);
  }

  std::optional<u64> chooseLog() const {
    if (!peers[me].vote) return {};
    auto rank = [&](u64 node) {
      return std::pair(bug("longest-log") ? 0 : peers[node].vote->normalView, peers[node].vote->op);
    };
    u64 best = me, votes = 0;
    for (u64 node = 0; node < size; node++) {
      if (!peers[node].vote) continue;
      votes++;
      if (rank(node) > rank(best)) best = node;
    }
    return votes >= quorum ? std::optional(best) : std::nullopt;
  }

  void becomeNormal() {
    status = Status::Normal;
    normalView = view;
    isLogReplaced = true;
    writerWork.notify_one();
    if (primary() == me) lead();
    else note("backup");
  }

  void lead() {
    inheritedOp = log.last();
    for (auto& peer : peers) peer.answersUntil = Clock::now() + QUORUM_TIMEOUT;
    prepare(log.last());
    note("primary");
  }

  // State transfer

  // Up to here, the log is known to agree with that of the current view.
  u64 agreedOp() const { return status == Status::Normal ? log.last() : commit; }

  void fetchState(u64 node) {
    if (Clock::now() < nextFetch) return;
    nextFetch = Clock::now() + RETRY;
    send(node, {.kind = Kind::GetState, .op = agreedOp()});
  }

  void onGetState(const Message& message) {
    if (!leads() && !(status == Status::ViewChange && message.from == primary())) return;
    Message state{.kind = Kind::NewState, .commit = commit};
    if (message.op < log.base) state.snapshot = *snapshot;
    state.log = log.after(message.op < log.base ? snapshot->op : std::min(message.op, log.last()));
    send(message.from, std::move(state));
  }

  void onNewState(const Message& message) {
    bool isExpected = primary() != me || (status == Status::ViewChange && bestNode == message.from);
    u64 agreed = agreedOp();
    if (!isExpected || message.log.last() < agreed) return;
    if (message.snapshot.op > agreed) {
      snapshot = std::make_shared<Snapshot>(message.snapshot);
      log = message.log;
      commit = snapshot->op;
      isSnapshotReceived = isLogReplaced = true;
      applierWork.notify_one();
      note("received a snapshot");
    } else if (message.log.base <= agreed) {
      log.dropAfter(agreed);
      log.extend(message.log);
    } else {
      return;  // It answers a request from before a restart.
    }
    nextFetch = Clock::now();
    commitUpTo(message.commit);
    writerWork.notify_one();
    if (status != Status::Normal) becomeNormal();
  }

  // Threads

  void runTimer() {
    for (;; std::this_thread::sleep_for(HEARTBEAT)) {
      std::lock_guard lock(mutex);
      if (leads()) acknowledge();
      if (leads() && countCurrent(&Peer::answersUntil) < quorum) {
        status = Status::Resigned;
        progress.notify_all();
        note("resigned without a quorum");
      }
      if (leads()) {
        prepare(log.last());
      } else if (status == Status::Resigned || Clock::now() - lastHeard > VIEW_TIMEOUT) {
        broadcast({.kind = Kind::StartViewChange});
        onSuspicion(me);
      }
      vote();
    }
  }

  bool hasUnsaved() const { return savedView < view || isLogReplaced || isLogCompacted || syncedOp < log.last(); }

  void runWriter() {
    std::unique_lock lock(mutex);
    for (;;) {
      writerWork.wait(lock, [&] { return hasUnsaved(); });
      u64 newView = view, logView = normalView;
      bool savesView = savedView < view;
      bool replaces = std::exchange(isLogReplaced, false), compacts = std::exchange(isLogCompacted, false);
      auto received = std::exchange(isSnapshotReceived, false) ? snapshot : nullptr;
      Log part = replaces || compacts ? log : log.after(syncedOp);
      lock.unlock();

      if (savesView) disk.saveView(newView);
      if (received && !bug("log-before-snapshot")) disk.saveCheckpoint(*received, "received.tmp");
      if (replaces) disk.replaceLog(logView, part);
      else if (compacts) disk.replaceLog(bug("compaction-drops-view") ? 0 : logView, part);
      else if (!part.entries.empty()) disk.appendLog(part.entries);
      if (received && bug("log-before-snapshot")) disk.saveCheckpoint(*received, "received.tmp");

      lock.lock();
      savedView = newView;
      syncedView = logView;
      syncedOp = part.last();
      acknowledge();
      vote();
    }
  }

  void runApplier() {
    std::unique_lock lock(mutex);
    for (;;) {
      applierWork.wait(lock, [&] { return applied < commit; });
      if (applied < log.base) {
        auto received = snapshot;
        lock.unlock();
        store.restore(*received);
        lock.lock();
        applied = received->op;
      } else {
        Command command = log.entries[applied - log.base];
        lock.unlock();
        bool result = store.apply(command);
        lock.lock();
        if (auto client = waiting.extract(++applied)) *client.mapped() = result;
      }
      progress.notify_all();
      if (isCheckpointDue()) checkpointWork.notify_one();
    }
  }

  bool isCheckpointDue() const { return applied >= snapshot->op + CHECKPOINT_INTERVAL; }

  void runCheckpoints() {
    std::unique_lock lock(mutex);
    for (;;) {
      checkpointWork.wait(lock, [&] { return isCheckpointDue(); });
      u64 dueOp = applied;
      lock.unlock();
      auto taken = std::make_shared<Snapshot>(store.capture());
      if (bug("checkpoint-race")) taken->op = dueOp;
      disk.saveCheckpoint(*taken, "checkpoint.tmp");
      lock.lock();
      if (taken->op <= snapshot->op) continue;
      snapshot = taken;
      log.dropUpTo(taken->op - KEPT_ENTRIES);
      isLogCompacted = true;
      writerWork.notify_one();
    }
  }
};
