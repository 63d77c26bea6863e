/**
 * Registers that Raft replicates. A leader begins its term with an empty entry, sends entries in batches without
 * waiting for responses, and serves reads by ReadIndex. A follower that is behind the leader's snapshot gets the
 * snapshot. Nodes that do not lead refuse clients.
 */
import { MAJORITY, OTHERS, SELF, reachedByMajority } from '../common/cluster.ts';
import { type Reply, serveClients } from '../common/http.ts';
import { Peers } from '../common/peers.ts';
import { type Command, type Registers, execute } from '../common/registers.ts';
import { type Entry, type Snapshot, Storage } from './storage.ts';

const HEARTBEAT_MS = 50;
/** A node waits between this time and twice as long. */
const ELECTION_TIMEOUT_MS = 300;
const BATCH_ENTRIES_MAX = 8;
const ENTRIES_PER_SNAPSHOT = 100;

/** A leader numbers its requests with `serial`, and a response repeats the number. */
interface Bodies {
  'request-vote': { lastIndex: number; lastTerm: number };
  vote: { isGranted: boolean };
  append: { serial: number; prevIndex: number; prevTerm?: number; entries: Entry[]; commitIndex: number };
  'install-snapshot': { serial: number; snapshot: Snapshot };
  appended: { serial: number; matchIndex: number };
  rejected: { serial: number; nextIndex: number };
}
type Message<Type extends keyof Bodies = keyof Bodies> = {
  [Name in Type]: { type: Name; term: number } & Bodies[Name];
}[Type];

interface Follower {
  readonly node: number;
  nextIndex: number;
  matchIndex: number;
  /** The latest request to which it has responded. */
  respondedSerial: number;
  /** Rejections of requests up to this number are outdated. */
  rewoundSerial: number;
}

interface Read {
  readonly command: Command;
  readonly reply: Reply;
  readonly readIndex: number;
  /** A majority must respond to a later request than this. */
  readonly serial: number;
}

const storage = new Storage();
const peers = new Peers<Message>(receive);
let role: 'follower' | 'candidate' | 'leader' = 'follower';
let registers: Registers = new Map(storage.snapshot.registers);
/** Entries are applied as soon as they are known to be committed. */
let commitIndex = storage.snapshot.index;
let electionDeadline = 0;
let hasSeenLeader = false;
let votes = new Set<number>();

// The state of a leader.
let followers: Follower[] = [];
let termStartIndex = 0;
let lastSerial = 0;
let reads: Read[] = [];
const writes = new Map<number, Reply>();

function resetElectionTimer(): void {
  electionDeadline = performance.now() + ELECTION_TIMEOUT_MS * (1 + Math.random());
}

function tick(): void {
  // The first node starts a new cluster.
  const mayCampaign = storage.term > 0 || SELF === 0;
  if (role === 'leader') followers.forEach(replicate);
  else if (mayCampaign && performance.now() >= electionDeadline) campaign();
}

function receive(message: Message, from: number): void {
  if (message.term > storage.term) {
    storage.saveVote(message.term, null);
    stepDown();
  }
  const { term } = storage;
  if (message.term < term) {
    // The response tells the sender that its term is over.
    if (message.type === 'request-vote') peers.send(from, { type: 'vote', term, isGranted: false });
    if (message.type === 'append') peers.send(from, { type: 'rejected', term, serial: 0, nextIndex: 0 });
    return;
  }
  if (message.type === 'request-vote') handleVoteRequest(message, from);
  else if (message.type === 'vote') countVote(message, from);
  else if (message.type === 'append') handleAppend(message, from);
  else if (message.type === 'install-snapshot') installSnapshot(message, from);
  else if (role === 'leader') handleResponse(message, followers[OTHERS.indexOf(from)]);
}

function stepDown(): void {
  if (role === 'leader') resetElectionTimer();
  role = 'follower';
  for (const reply of writes.values()) reply.giveUp('the leader has changed');
  writes.clear();
  for (const { reply } of reads.splice(0)) reply.refuse('the leader has changed');
}

// Elections

function campaign(): void {
  role = 'candidate';
  storage.saveVote(storage.term + 1, SELF);
  votes = new Set([SELF]);
  resetElectionTimer();
  const { term, lastIndex, lastTerm } = storage;
  for (const node of OTHERS) peers.send(node, { type: 'request-vote', term, lastIndex, lastTerm });
}

function handleVoteRequest({ term, lastIndex, lastTerm }: Message<'request-vote'>, from: number): void {
  const isUpToDate =
    lastTerm === storage.lastTerm ? lastIndex >= storage.lastIndex : lastTerm > storage.lastTerm;
  const isGranted = isUpToDate && (storage.votedFor === null || storage.votedFor === from);
  if (isGranted) {
    storage.saveVote(term, from);
    resetElectionTimer();
  }
  peers.send(from, { type: 'vote', term, isGranted });
}

function countVote({ isGranted }: Message<'vote'>, from: number): void {
  if (role !== 'candidate' || !isGranted) return;
  votes.add(from);
  if (votes.size < MAJORITY) return;
  role = 'leader';
  hasSeenLeader = true;
  termStartIndex = storage.lastIndex + 1;
  followers = OTHERS.map((node) => ({
    node,
    nextIndex: termStartIndex,
    matchIndex: 0,
    respondedSerial: 0,
    rewoundSerial: 0,
  }));
  propose(null);
}

// Followers

function followLeader(): void {
  role = 'follower';
  hasSeenLeader = true;
  resetElectionTimer();
}

function handleAppend(request: Message<'append'>, from: number): void {
  const { term, serial, prevIndex, prevTerm, entries } = request;
  followLeader();
  // A snapshot has only committed entries, which every later leader has too.
  const hasEntry = (index: number, entryTerm?: number): boolean =>
    index <= storage.snapshot.index || storage.termAt(index) === entryTerm;
  if (!hasEntry(prevIndex, prevTerm)) {
    const keptIndex =
      prevIndex > storage.lastIndex ? storage.lastIndex : Math.min(commitIndex, prevIndex - 1);
    return peers.send(from, { type: 'rejected', term, serial, nextIndex: keptIndex + 1 });
  }
  // A late request must not remove the entries that came after it.
  const firstNew = entries.findIndex((entry, offset) => !hasEntry(prevIndex + 1 + offset, entry.term));
  if (firstNew >= 0) storage.saveEntries(prevIndex + 1 + firstNew, entries.slice(firstNew));
  const matchIndex = prevIndex + entries.length;
  commit(Math.min(request.commitIndex, matchIndex));
  peers.send(from, { type: 'appended', term, serial, matchIndex });
}

function installSnapshot({ term, serial, snapshot }: Message<'install-snapshot'>, from: number): void {
  followLeader();
  if (snapshot.index > commitIndex) {
    storage.saveSnapshot(snapshot);
    registers = new Map(snapshot.registers);
    commitIndex = snapshot.index;
  }
  peers.send(from, { type: 'appended', term, serial, matchIndex: snapshot.index });
}

function commit(index: number): void {
  if (index <= commitIndex) return;
  for (const { term, command } of storage.slice(commitIndex + 1, index - commitIndex)) {
    commitIndex++;
    const result = command === null ? null : execute(registers, command);
    writes.get(commitIndex)?.succeed(result);
    writes.delete(commitIndex);
    if (commitIndex - storage.snapshot.index >= ENTRIES_PER_SNAPSHOT)
      storage.saveSnapshot({ index: commitIndex, term, registers: [...registers] });
  }
}

// Leaders

function handleCommand(command: Command, reply: Reply): void {
  if (role !== 'leader') return reply.refuse('not the leader');
  if (command.type === 'read') {
    // Until its first entry is committed, a leader does not know how far its predecessors have committed.
    const readIndex = Math.max(commitIndex, termStartIndex);
    reads.push({ command, reply, readIndex, serial: lastSerial });
    followers.forEach(replicate);
  } else {
    writes.set(storage.lastIndex + 1, reply);
    propose(command);
  }
}

function propose(command: Command | null): void {
  storage.saveEntries(storage.lastIndex + 1, [{ term: storage.term, command }]);
  followers.forEach(replicate);
}

function replicate(follower: Follower): void {
  const { term, snapshot } = storage;
  const serial = ++lastSerial;
  if (follower.nextIndex <= snapshot.index) {
    follower.nextIndex = snapshot.index + 1;
    return peers.send(follower.node, { type: 'install-snapshot', term, serial, snapshot });
  }
  const prevIndex = follower.nextIndex - 1;
  const prevTerm = storage.termAt(prevIndex);
  const entries = storage.slice(follower.nextIndex, BATCH_ENTRIES_MAX);
  follower.nextIndex += entries.length;
  peers.send(follower.node, { type: 'append', term, serial, prevIndex, prevTerm, entries, commitIndex });
}

function handleResponse(response: Message<'appended' | 'rejected'>, follower: Follower): void {
  follower.respondedSerial = Math.max(follower.respondedSerial, response.serial);
  if (response.type === 'appended') {
    follower.matchIndex = Math.max(follower.matchIndex, response.matchIndex);
    const index = reachedByMajority([storage.lastIndex, ...followers.map(({ matchIndex }) => matchIndex)]);
    // An entry of an earlier term can still be replaced, even if a majority has it.
    if (storage.termAt(index) === storage.term) commit(index);
  } else if (response.serial > follower.rewoundSerial) {
    follower.nextIndex = response.nextIndex;
    follower.rewoundSerial = lastSerial;
  }
  if (follower.nextIndex <= storage.lastIndex) replicate(follower);
  serveReads();
}

function serveReads(): void {
  const confirmed = reachedByMajority([Infinity, ...followers.map(({ respondedSerial }) => respondedSerial)]);
  const isDue = ({ serial, readIndex }: Read): boolean => confirmed > serial && commitIndex >= readIndex;
  for (const { command, reply } of reads.filter(isDue)) reply.succeed(execute(registers, command));
  reads = reads.filter((read) => !isDue(read));
}

resetElectionTimer();
setInterval(tick, HEARTBEAT_MS);
serveClients(handleCommand, () => ({
  isReady: hasSeenLeader,
  isLeader: role === 'leader',
  term: storage.term,
}));
