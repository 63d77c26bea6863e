/**
 * Lists in shards, with transactions across shards. Any node coordinates a transaction (coordinator.ts), and the owners
 * of its shards take part in it (participant.ts). Shards move while they are in use (mover.ts). They are not
 * replicated, so a shard is unavailable while its owner is down.
 */
import { SELF } from '../common/cluster.ts';
import { type Reply, serveClients } from '../common/http.ts';
import { Peers } from '../common/peers.ts';
import { Coordinator } from './coordinator.ts';
import { Mover } from './mover.ts';
import { Participant } from './participant.ts';
import type { Message, Step } from './protocol.ts';
import { Storage } from './storage.ts';

const TICK_MS = 200;

type Command = { readonly type: 'transaction'; readonly steps: Step[] } | { readonly type: 'move-shard' };

const storage = new Storage();
const peers = new Peers<Message>(receive);
const mover = new Mover(storage, send);
const coordinator = new Coordinator(storage, send);
const participant = new Participant(storage, send, mover);

function send(to: number, message: Message): void {
  // The delay keeps one handler from running in the middle of another.
  if (to === SELF) setImmediate(() => receive(message, SELF));
  else peers.send(to, message);
}

function receive(message: Message, from: number): void {
  if (message.type === 'prepare') participant.handlePrepare(message, from);
  else if (message.type === 'commit' || message.type === 'abort') participant.handleOutcome(message, from);
  else if (message.type === 'prepared' || message.type === 'rejected') coordinator.handleVote(message, from);
  else if (message.type === 'committed') coordinator.handleCommitted(message, from);
  else if (message.type === 'inquire') coordinator.handleInquiry(message, from);
  else if (message.type === 'copy') mover.handleCopy(message, from);
  else if (message.type === 'copied') mover.handleCopied(message);
  else if (message.type === 'hand-over') mover.handleHandover(message, from);
  else if (message.type === 'taken-over') mover.handleTakenOver(message);
  else mover.handleAnnouncement(message);
}

function handleCommand(command: Command, reply: Reply<readonly Step[] | boolean>): void {
  if (command.type === 'transaction') coordinator.begin(command.steps, reply);
  else reply.succeed(mover.begin());
}

function tick(): void {
  mover.tick();
  coordinator.tick();
  participant.tick();
}

setInterval(tick, TICK_MS);
serveClients(handleCommand, () => ({ isReady: true }));
