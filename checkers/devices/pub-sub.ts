/**
 * Each device receives the messages of all others, as often and in the order that the target claims. A device lists
 * what it has received. A restart may clear that list, so the last read of each process (its inbox) is judged.
 */
import type { Json } from '../../harness/base/json.ts';
import type { Problem } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import { nodeOf, show } from '../../harness/history/words.ts';
import { type DeviceHistory, type DeviceRules, type Read, findStart } from './checker.ts';
import {
  findMissing,
  findRepeated,
  findSilence,
  findSwap,
  findUnexpected,
  indexWrites,
  listDue,
  showOrder,
} from './elements.ts';

interface Claims {
  readonly delivery: 'at-least-once' | 'at-most-once' | 'exactly-once';
  readonly order: 'none' | 'per-publisher' | 'total';
  readonly survivesRestart: boolean;
}

const NOUN = 'message';
const REPEATS = "If your system may repeat a message, set the workload's delivery to 'at-least-once'.";

function listInboxes(run: DeviceHistory): Read[] {
  const nameProcess = ({ device, completion }: Read): string =>
    `${device} ${findStart(run, device, completion.index)}`;
  const latest = new Map(run.reads.map((read) => [nameProcess(read), read]));
  return [...latest.values()].sort((a, b) => a.device.localeCompare(b.device));
}

/**
 * The history index from which messages must be in this inbox: -1 for all of them. A restarted process has subscribed
 * once it responds to a call, and Infinity means that it never did.
 */
function findSubscription(run: DeviceHistory, read: Read, { survivesRestart }: Claims): number {
  const start = findStart(run, read.device, read.completion.index);
  if (survivesRestart || start < 0) return -1;
  return [...run.writes, ...run.reads].reduce((first, { invoke, completion }) => {
    const isResponse = completion?.type === 'ok' && completion.node === read.device && invoke.index > start;
    return isResponse ? Math.min(first, completion.index) : first;
  }, Infinity);
}

function findUndelivered(run: DeviceHistory, claims: Claims): Problem[] {
  const due = listDue(run, claims.survivesRestart);
  const writes = indexWrites(run);
  // Some systems send a message back to its publisher, and others never do.
  const echoes = run.reads.some(({ device, items }) =>
    items.some((item) => writes.get(item)?.completion?.node === device),
  );
  return findMissing(run, NOUN, (read) => {
    const since = findSubscription(run, read, claims);
    return due.filter((write) => write.invoke.index > since && (echoes || nodeOf(write) !== read.device));
  });
}

/** The first message that arrived after a later one of its publisher. Calls that overlap have no order. */
function findOvertaken(run: DeviceHistory, read: Read, claims: Claims): Problem[] {
  const writes = indexWrites(run);
  const since = findSubscription(run, read, claims);
  /** For each publisher, its latest write so far in the inbox. A restart may make a device a new publisher. */
  const newest = new Map<string, Call>();
  for (const item of new Set(read.items)) {
    const write = writes.get(item);
    if (write === undefined || write.invoke.index < since) continue;
    const device = nodeOf(write);
    const publisher = `${device} ${claims.survivesRestart ? '' : findStart(run, device, write.invoke.index)}`;
    const { invoke: later } = newest.get(publisher) ?? write;
    if (later.index <= write.invoke.index) newest.set(publisher, write);
    else if (write.completion?.type === 'ok' && write.completion.index < later.index)
      return [
        {
          title: `Reordered message ${show(item)} on ${read.device}`,
          kind: 'reordered message',
          sentence:
            `${read.device} received ${show(later.value)} before ${show(item)}, ` +
            `which ${device} had published first.`,
          explanation: `The workload's order is '${claims.order}'.`,
          ...showOrder(run, [read], [item, later.value]),
        },
      ];
  }
  return [];
}

function findSwaps(run: DeviceHistory, inboxes: readonly Read[], claims: Claims): Problem[] {
  const writes = indexWrites(run);
  return inboxes.flatMap((inbox, place) =>
    inboxes.slice(place + 1).flatMap((other) => {
      // A new process may get the repetition of an old message without its original.
      const since = Math.max(findSubscription(run, inbox, claims), findSubscription(run, other, claims));
      const isCompared = (item: Json): boolean => (writes.get(item)?.invoke.index ?? -1) > since;
      return findSwap(run, inbox, other, "The workload's order is 'total'.", isCompared);
    }),
  );
}

export function pubSubRules(claims: Claims): DeviceRules {
  const { delivery, order } = claims;
  return {
    read: 'received',
    noun: NOUN,
    whyUntested: findSilence,
    findPending: (run) => (delivery === 'at-most-once' ? [] : findUndelivered(run, claims)),
    findLasting(run) {
      const inboxes = listInboxes(run);
      return [
        ...(delivery === 'at-least-once' ? [] : findRepeated(run, inboxes, NOUN, REPEATS)),
        ...findUnexpected(run, inboxes, NOUN),
        ...(order === 'none' ? [] : inboxes.flatMap((read) => findOvertaken(run, read, claims))),
        ...(order === 'total' ? findSwaps(run, inboxes, claims) : []),
      ];
    },
  };
}
