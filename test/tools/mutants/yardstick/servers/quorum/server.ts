/**
 * Registers without a leader, by the algorithm of Attiya, Bar-Noy and Dolev. Any node coordinates a command, in two
 * rounds. It first asks a majority for their versions. A write then stores a higher version on a majority. A read
 * stores the newest version there before it returns it, so that no later read can return an older version.
 */
import { randomUUID } from 'node:crypto';
import { MAJORITY, OTHERS, SELF } from '../common/cluster.ts';
import { type Reply, serveClients } from '../common/http.ts';
import { Peers } from '../common/peers.ts';
import type { Command } from '../common/registers.ts';
import { Storage, type Version, isNewer } from './storage.ts';

const RESEND_MS = 200;
const ROUND_TIMEOUT_MS = 1000;
/** Part of each round's id, because a response to the previous process can still arrive. */
const PROCESS_ID = randomUUID().slice(0, 8);

type Request =
  | { readonly type: 'query'; readonly key: string }
  | { readonly type: 'store'; readonly key: string; readonly version: Version };
type Response = { readonly type: 'version' | 'stored'; readonly version: Version };
type Message = (Request | Response) & { readonly id: string };

interface Round {
  readonly request: Request;
  readonly deadline: number;
  /** By the node that has responded. */
  readonly versions: Map<number, Version>;
  readonly onMajority: (versions: Version[]) => void;
  readonly onTimeout: () => void;
}

const storage = new Storage();
const peers = new Peers<Message>(receive);
const rounds = new Map<string, Round>();
let roundCount = 0;

function receive(message: Message, from: number): void {
  if (message.type === 'query' || message.type === 'store')
    peers.send(from, { ...handleRequest(message), id: message.id });
  else countResponse(message.id, from, message.version);
}

function handleRequest(request: Request): Response {
  if (request.type === 'store') storage.put(request.key, request.version);
  return { type: request.type === 'store' ? 'stored' : 'version', version: storage.get(request.key) };
}

function startRound(request: Request, onMajority: Round['onMajority'], onTimeout: Round['onTimeout']): void {
  const id = `${PROCESS_ID}-${++roundCount}`;
  // The coordinator stores a version before it sends it. So it never uses a counter twice, even after a crash.
  const versions = new Map([[SELF, handleRequest(request).version]]);
  const round = { request, deadline: performance.now() + ROUND_TIMEOUT_MS, versions, onMajority, onTimeout };
  rounds.set(id, round);
  sendRequests(id, round);
}

function sendRequests(id: string, { request, versions }: Round): void {
  for (const node of OTHERS) if (!versions.has(node)) peers.send(node, { ...request, id });
}

function countResponse(id: string, from: number, version: Version): void {
  const round = rounds.get(id);
  if (round === undefined) return;
  round.versions.set(from, version);
  if (round.versions.size < MAJORITY) return;
  rounds.delete(id);
  round.onMajority([...round.versions.values()]);
}

function tick(): void {
  for (const [id, round] of [...rounds]) {
    if (performance.now() < round.deadline) sendRequests(id, round);
    else {
      rounds.delete(id);
      round.onTimeout();
    }
  }
}

const findNewest = (versions: readonly Version[]): Version =>
  versions.reduce((a, b) => (isNewer(b, a) ? b : a));

function finishRead(key: string, versions: readonly Version[], reply: Reply): void {
  const version = findNewest(versions);
  const succeed = (): void => reply.succeed(version.value);
  const isOnMajority = versions.every((other) => !isNewer(version, other));
  if (isOnMajority) succeed();
  else startRound({ type: 'store', key, version }, succeed, () => reply.refuse('no quorum for the repair'));
}

function finishWrite(key: string, value: number, versions: readonly Version[], reply: Reply): void {
  // This node may have coordinated another write of the key since the query.
  const { counter } = findNewest([...versions, storage.get(key)]);
  startRound(
    { type: 'store', key, version: { counter: counter + 1, writer: SELF, value } },
    () => reply.succeed(true),
    () => reply.giveUp('no quorum for the write'),
  );
}

function handleCommand(command: Command, reply: Reply): void {
  if (command.type === 'cas') return reply.refuse('a compare-and-set needs consensus');
  const { key } = command;
  const finish = (versions: Version[]): void =>
    command.type === 'read'
      ? finishRead(key, versions, reply)
      : finishWrite(key, command.value, versions, reply);
  startRound({ type: 'query', key }, finish, () => reply.refuse('no quorum'));
}

setInterval(tick, RESEND_MS);
serveClients(handleCommand, () => ({ isReady: true }));
