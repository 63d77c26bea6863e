/**
 * Notes change no verdict, but a reader of a pass must see them: what a run could not test, and what it has excused.
 * They follow from the record of the run, so a simulation in memory has them too. A search and a suite add them up.
 */
import { NANOS_PER_MS, formatDuration } from '../../base/time.ts';
import { formatCount, plural } from '../../base/words.ts';
import { isTimeout } from '../../history/errors.ts';
import {
  RESTARTED,
  MILD_FAULTS,
  NO_INNER_RACES,
  SERVICES,
  type ServiceUse,
  backgroundEntries,
} from '../../history/external/background.ts';
import type { CheckContext, Validity } from '../../history/checker.ts';
import { pairCalls } from '../../history/operation.ts';
import type { TestPlan } from '../../store/results.ts';
import type { Happenings } from '../target/claim.ts';
import type { Target } from '../target/target.ts';

/** The most kinds of notes that are kept for many runs. */
const KINDS_MAX = 20;
const NOTE_MAX = 400;
/** Fewer timeouts of one operation may be a system that is still warming up. */
const TIMEOUTS_MIN = 3;

interface NotedRun extends Happenings {
  readonly plan: Pick<TestPlan, 'runtime' | 'known' | 'operationTimeoutMs'>;
  readonly target: Pick<Target, 'system'>;
}

export function listNotes(run: NotedRun, valid: Validity): string[] {
  const { plan, history, logs, checks } = run;
  const services = backgroundEntries<ServiceUse>(history, SERVICES).at(0)?.value;
  const { system } = run.target;
  const lacksDatabase =
    system?.kind === 'roles' && !Object.values(system.roles).some((role) => role.findServer);
  // A known failure may end in a pass too.
  const mayPass = valid === true || plan.known !== undefined;
  const unused = Object.entries(services ?? {}).filter(([, wasUsed]) => valid === true && !wasUsed);
  return [
    // The simulator loses the messages of node programs without any fault.
    ...(run.target.system === undefined ? [] : describeTimeouts(run)),
    ...(mayPass && services !== undefined && !lacksDatabase && plan.runtime === 'sim'
      ? [NO_INNER_RACES]
      : []),
    ...describeMissedFailover(run),
    ...(system === undefined ? [] : describeUnobservedFailover(run)),
    ...describeRestarts(logs),
    ...checks.flatMap(({ notes = [] }) => notes),
    ...unused.map(
      ([name]) => `No instance connected to the service "${name}" at the address that it was given.`,
    ),
  ];
}

/**
 * One note for the operations that are too slow for their timeout. It counts only the calls before the first fault,
 * because a system that hangs after a fault has a bug. Delays begin at once, so they do not count as a fault.
 */
function describeTimeouts({ plan, history, faults }: NotedRun): string[] {
  if (!history.some(isTimeout)) return [];
  const firstNs =
    faults.find(({ family, kind }) => !MILD_FAULTS.includes(`${family}:${kind}`))?.start ?? Infinity;
  const working = new Set(history.filter(({ type }) => type === 'ok').map(({ f }) => f));
  // The first fault may come sooner than the first timeout. It is not to blame if the operation has never worked.
  const calm = pairCalls(history).flatMap(({ invoke, completion }) =>
    completion !== undefined && (working.has(invoke.f) ? completion : invoke).time < firstNs
      ? completion
      : [],
  );
  const slow = [...Map.groupBy(calm, ({ f }) => f)].filter(([, own]) => {
    const { length } = own.filter(isTimeout);
    return 2 * length > own.length && (length >= TIMEOUTS_MIN || working.size === 0);
  });
  if (slow.length === 0) return [];
  const names = slow.map(([f]) => `"${f}"`).sort();
  const calls = slow.flatMap(([, own]) => own);
  return [
    `Most operations ${names.join(', ')} timed out without a fault: raise --operation-timeout, or operationTimeout ` +
      `in a suite. ${formatCount(calls.filter(isTimeout).length)} of ${formatCount(calls.length)} took more than ` +
      `${formatDuration(plan.operationTimeoutMs)}.`,
  ];
}

/** For a run whose first fault has waited in vain for the leader to be replaced. */
function describeMissedFailover({ faults }: NotedRun): string[] {
  const { hold, start = 0 } = faults.at(0) ?? {};
  if (hold?.leader === undefined || hold.isReached) return [];
  const { leader, successor, waitedMs } = hold;
  // Further faults may have taken the quorum away.
  if ((faults.at(1)?.start ?? Infinity) < start + waitedMs * NANOS_PER_MS) return [];
  const outcome = successor === undefined ? 'no other node led' : `its successor ${successor} did not serve`;
  return [
    `No failover happened: ${formatDuration(waitedMs)} after a fault of the leader ${leader}, ${outcome}.`,
  ];
}

/** For a run on real nodes whose attacks have found no leader. */
function describeUnobservedFailover({ faults }: NotedRun): string[] {
  const holds = faults.flatMap(({ hold }) => hold ?? []);
  if (
    holds.length === 0 ||
    holds.some(({ leader, isObserved }) => leader !== undefined || isObserved !== false)
  )
    return [];
  return [
    `No failover was observed: in ${plural(holds.length, 'attack')} on single nodes, no key stopped working and was ` +
      'then served by other nodes. Add `leads` to the system, or set `hasNoElections` if it has no leaders.',
  ];
}

/** One note for all crashes that `supervised` has excused. */
function describeRestarts(logs: CheckContext['logs']): string[] {
  const restarts = Object.entries(logs).flatMap(([node, log]) =>
    log.flatMap(({ event, message }) =>
      event === RESTARTED && typeof message === 'string' ? { node, message } : [],
    ),
  );
  const byNode = [...Map.groupBy(restarts, ({ node }) => node)];
  const counts = byNode.map(([node, own]) => `${node} ${plural(own.length, 'time')}`);
  return restarts
    .slice(0, 1)
    .map(({ message }) => `The supervisor restarted ${counts.join(', ')}. The first crash: ${message}`);
}

/** The notes of many runs. Notes that differ only in their numbers are one kind, and the first stands for all. */
export class NoteTally {
  readonly #kinds = new Map<string, { readonly text: string; runs: number }>();
  #runs = 0;

  add(notes: readonly string[] = []): this {
    this.#runs++;
    for (const [kind, text] of new Map(notes.map((note) => [findKind(note), note]))) {
      const known = this.#kinds.get(kind);
      if (known !== undefined) known.runs++;
      else if (this.#kinds.size < KINDS_MAX)
        this.#kinds.set(kind, { text: text.slice(0, NOTE_MAX), runs: 1 });
    }
    return this;
  }

  get notes(): string[] {
    return [...this.#kinds.values()].map(({ text, runs }) =>
      text === NO_INNER_RACES || this.#runs === 1
        ? text
        : `In ${runs} of ${plural(this.#runs, 'run')}: ${text}`,
    );
  }
}

/** The note up to its example, without counts and the lists that they are in. */
function findKind(note: string): string {
  const [lead] = note.split(': ', 1);
  return lead.replaceAll(/"[^"]*"|(?:\S+ \d+ times?(?:, )?)+|\d[\d,.]*(?: checks?)?/g, (part) =>
    part.startsWith('"') ? part : '#',
  );
}
