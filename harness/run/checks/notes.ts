/**
 * Notes are sentences that change no verdict, but that the reader of a pass must see: what a run could not test, and
 * what it has excused. An example is "No failover happened: …".
 *
 * `listNotes` derives them from the record of one run, for verdicts.ts. It reads no files, so a simulation in memory
 * has the same notes. `NoteTally` sums up the notes of the many runs of a search or a suite.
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
import { type Operation, pairCalls } from '../../history/operation.ts';
import type { TestPlan } from '../../store/results.ts';
import type { Happenings } from '../target/claim.ts';
import type { Target } from '../target/target.ts';

// These two limits keep the summary of many runs short.
const TALLIED_NOTES_MAX = 20;
const TALLIED_NOTE_LENGTH_MAX = 400;
/** Fewer timeouts of one operation may come from a system that is still warming up. */
const TIMEOUTS_MIN = 3;

interface NotedRun extends Happenings {
  readonly plan: Pick<TestPlan, 'runtime' | 'known' | 'operationTimeoutMs'>;
  readonly target: Pick<Target, 'system'>;
}

/** Returns the notes of a run with the verdict `valid`, including the notes of its checkers. */
export function listNotes(run: NotedRun, valid: Validity): string[] {
  const { target, history, logs, checks } = run;
  const isExternal = target.system !== undefined;
  // Only an application's history has this entry.
  const serviceUse = backgroundEntries<ServiceUse>(history, SERVICES).at(0)?.value;
  return [
    // A node program's timeouts say nothing, because the simulator loses its messages even without a fault.
    ...(isExternal ? describeTimeouts(run) : []),
    ...(serviceUse === undefined ? [] : describeSimulatedDatabase(run, valid)),
    ...describeMissedFailover(run),
    ...(isExternal ? describeUnobservedFailover(run) : []),
    ...describeRestarts(logs),
    ...checks.flatMap(({ notes = [] }) => notes),
    ...(valid === true ? describeUnusedServices(serviceUse ?? {}) : []),
  ];
}

/** Qualifies the pass of a simulated application, which cannot have had races inside a single database statement. */
function describeSimulatedDatabase({ plan, target: { system } }: NotedRun, valid: Validity): string[] {
  const lacksDatabase =
    system?.kind === 'roles' && !Object.values(system.roles).some((role) => role.findServer);
  if (plan.runtime !== 'sim' || lacksDatabase) return [];
  // In a suite, a run with a known failure may count as a pass too.
  const mayPass = valid === true || plan.known !== undefined;
  return mayPass ? [NO_INNER_RACES] : [];
}

function describeUnusedServices(serviceUse: ServiceUse): string[] {
  return Object.entries(serviceUse)
    .filter(([, wasUsed]) => !wasUsed)
    .map(([name]) => `No instance connected to the service "${name}" at the address that it was given.`);
}

/**
 * Returns one note for all operations that are too slow for their timeout. It counts only the calls before the first
 * fault, because a system that hangs after a fault has a bug. Mere delays begin at once, and do not count as a fault.
 */
function describeTimeouts({ plan, history, faults }: NotedRun): string[] {
  if (!history.some(isTimeout)) return [];
  const firstFault = faults.find(({ family, kind }) => !MILD_FAULTS.includes(`${family}:${kind}`));
  const firstFaultNs = firstFault?.start ?? Infinity;
  const namesWithSuccess = new Set(history.filter(({ type }) => type === 'ok').map(({ f }) => f));
  const completionsBeforeFault = pairCalls(history).flatMap(({ invoke, completion }) => {
    if (completion === undefined) return [];
    // The first fault may come sooner than the first timeout. The fault is not to blame for an operation that has never
    // succeeded, so for such an operation it is enough that the call began before the fault.
    const timeNs = namesWithSuccess.has(invoke.f) ? completion.time : invoke.time;
    return timeNs < firstFaultNs ? completion : [];
  });
  const mostlyTimesOut = (completions: readonly Operation[]): boolean => {
    const timeouts = completions.filter(isTimeout).length;
    const hasEnoughEvidence = timeouts >= TIMEOUTS_MIN || namesWithSuccess.size === 0;
    return timeouts > completions.length / 2 && hasEnoughEvidence;
  };
  const completionsByName = Map.groupBy(completionsBeforeFault, ({ f }) => f);
  const slowOperations = [...completionsByName].filter(([, completions]) => mostlyTimesOut(completions));
  if (slowOperations.length === 0) return [];
  const names = slowOperations.map(([name]) => `"${name}"`).sort();
  const calls = slowOperations.flatMap(([, completions]) => completions);
  return [
    `Most operations ${names.join(', ')} timed out without a fault: raise --operation-timeout, or operationTimeout ` +
      `in a suite. ${formatCount(calls.filter(isTimeout).length)} of ${formatCount(calls.length)} took more than ` +
      `${formatDuration(plan.operationTimeoutMs)}.`,
  ];
}

/**
 * A fault of the leader can be held until another node takes over, and its `hold` says how that wait ended. Returns a
 * note if the run's first fault has waited in vain.
 */
function describeMissedFailover({ faults }: NotedRun): string[] {
  const { hold, start: startNs = 0 } = faults.at(0) ?? {};
  if (hold?.leader === undefined || hold.isReached) return [];
  const { leader, successor, waitedMs } = hold;
  // A second fault during the wait may have taken the quorum away, so that no failover was possible.
  const secondFaultNs = faults.at(1)?.start ?? Infinity;
  if (secondFaultNs < startNs + waitedMs * NANOS_PER_MS) return [];
  const outcome = successor === undefined ? 'no other node led' : `its successor ${successor} did not serve`;
  return [
    `No failover happened: ${formatDuration(waitedMs)} after a fault of the leader ${leader}, ${outcome}.`,
  ];
}

/** Returns a note if faults on real nodes have waited for a failover, but none has hit a known leader or seen one. */
function describeUnobservedFailover({ faults }: NotedRun): string[] {
  const holds = faults.flatMap(({ hold }) => hold ?? []);
  const sawNothing = holds.every(({ leader, isObserved }) => leader === undefined && isObserved === false);
  if (holds.length === 0 || !sawNothing) return [];
  return [
    `No failover was observed: in ${plural(holds.length, 'attack')} on single nodes, no key stopped working and was ` +
      'then served by other nodes. Add `leads` to the system, or set `hasNoElections` if it has no leaders.',
  ];
}

/** Returns one note for all crashes that were excused, because the target declares their nodes as `supervised`. */
function describeRestarts(logs: CheckContext['logs']): string[] {
  const restarts = Object.entries(logs).flatMap(([node, log]) =>
    log.flatMap(({ event, message }) =>
      event === RESTARTED && typeof message === 'string' ? { node, message } : [],
    ),
  );
  if (restarts.length === 0) return [];
  const restartsByNode = Map.groupBy(restarts, ({ node }) => node);
  const counts = [...restartsByNode].map(([node, { length }]) => `${node} ${plural(length, 'time')}`);
  return [`The supervisor restarted ${counts.join(', ')}. The first crash: ${restarts[0].message}`];
}

/** Sums up the notes of many runs. Notes with the same template count as one, and the first run's text is shown. */
export class NoteTally {
  readonly #notesByTemplate = new Map<string, { readonly text: string; runCount: number }>();
  #runCount = 0;

  /** Adds the notes of one run. Call it also for a run without notes, which counts towards the total. */
  add(notes: readonly string[] = []): this {
    this.#runCount++;
    // The Map counts each template only once per run.
    for (const [template, text] of new Map(notes.map((note) => [toTemplate(note), note]))) {
      const tallied = this.#notesByTemplate.get(template);
      if (tallied !== undefined) tallied.runCount++;
      else if (this.#notesByTemplate.size < TALLIED_NOTES_MAX)
        this.#notesByTemplate.set(template, { text: text.slice(0, TALLIED_NOTE_LENGTH_MAX), runCount: 1 });
    }
    return this;
  }

  /** One sentence for each template, such as "In 3 of 10 runs: …". */
  get notes(): string[] {
    return [...this.#notesByTemplate.values()].map(({ text, runCount }) => {
      // `NO_INNER_RACES` is about the simulator, and not about particular runs.
      const needsCount = this.#runCount > 1 && text !== NO_INNER_RACES;
      return needsCount ? `In ${runCount} of ${plural(this.#runCount, 'run')}: ${text}` : text;
    });
  }
}

/** A name in quotes, such as `"add2"`. It is matched only so that the digits in it are not taken for a number. */
const QUOTED_NAME = /"[^"]*"/;
/** A list such as `n1 2 times, n3 1 time`. */
const COUNTS_PER_NODE = /(?:\S+ \d+ times?(?:, )?)+/;
/** A number such as `1,200` or `0.5`, with the noun in `1 check` and `3 checks`. */
const NUMBER = /\d[\d,.]*(?: checks?)?/;
const TEMPLATE_PART = new RegExp(
  [QUOTED_NAME, COUNTS_PER_NODE, NUMBER].map(({ source }) => source).join('|'),
  'g',
);

/**
 * Returns what a note has in common with the same note of other runs: its text before the first colon, with `#` for
 * each count. For example, "The supervisor restarted #. The first crash".
 */
function toTemplate(note: string): string {
  const [beforeColon] = note.split(': ', 1);
  return beforeColon.replaceAll(TEMPLATE_PART, (part) => (part.startsWith('"') ? part : '#'));
}
