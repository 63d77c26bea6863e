/**
 * Isolation of readers: no client writes while a reader holds a read-write lock. This is mutual exclusion at the
 * resource. A writer that sleeps through the end of its lease and then writes does not hold the lock by its own
 * knowledge, so no two holds overlap. But a reader that holds the lock at that time sees the value change.
 *
 * An `examine` reads the resource twice, with a pause in between, and returns the versions `{ before, after }`.
 * They must be equal if the operation ended before the lease of its process did, according to the last `acquire` or
 * `renew` (see mutual-exclusion.ts). Longer examinations are not checked.
 */
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import type { Checker, Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type Call, type History, type Operation } from '../../harness/history/operation.ts';
import { callMark, processLanes } from '../../harness/history/figure.ts';
import { listResources, type Effect } from './effects.ts';
import { answerOf, byKey, entriesOf, nameOf } from '../common/calls.ts';
import { endOfLease, LOCK_FUNCTIONS } from './holds.ts';
import { writesDrawer, type DrawWrites } from './lock-figures.ts';
import { drawFirstProblems, type Sketch } from '../common/sketch.ts';
import { withExamined, hasNumbers, type Vocabulary } from '../common/vocabulary.ts';

const VOCABULARY: Vocabulary = {
  what: 'pairs of reads under a read lock',
  needed: [['acquire'], ['examine']],
  others: LOCK_FUNCTIONS,
  results: { examine: (result) => hasNumbers(result, 'before', 'after') },
};
const WRITES_SHOWN = 3;
const GRANTS: readonly string[] = ['acquire', 'renew'];

/** Two reads of a resource by a process that held the lock from before the first until after the second. */
interface Examination {
  readonly call: Call;
  readonly before: number;
  readonly after: number;
}

/** The examinations of one resource that ended within the lease. Takes its calls in order of invocation. */
function examinationsOf(calls: readonly Call[]): Examination[] {
  const leases = new Map<Operation['process'], number>();
  return calls.flatMap((call) => {
    const { invoke, completion } = call;
    if (invoke.f === 'release') leases.delete(invoke.process);
    if (completion?.type !== 'ok') return [];
    if (GRANTS.includes(invoke.f)) leases.set(invoke.process, endOfLease(call));
    const { before, after } = answerOf(call);
    if (invoke.f !== 'examine' || typeof before !== 'number' || typeof after !== 'number') return [];
    return completion.time <= (leases.get(invoke.process) ?? 0) ? [{ call, before, after }] : [];
  });
}

function explainChange(
  { call, before, after }: Examination,
  effects: readonly Effect[],
  drawWrites: DrawWrites,
): Sketch {
  const { invoke, completion } = call;
  const resource = nameOf('resource', invoke);
  const between = effects.filter(({ version }) => version > before && version <= after);
  const names = between.map(({ id, token }) => `${id} with token ${token ?? 'none'}`).join(', ');
  const shown = between.slice(0, WRITES_SHOWN);
  const reading = `holds, reads version ${before}, then ${after}`;
  const tookMs = ((completion?.time ?? invoke.time) - invoke.time) / NANOS_PER_MS;
  return {
    title: `A client wrote to ${resource} while process ${invoke.process} held the lock as a reader`,
    explanation:
      `Process ${invoke.process} read version ${before} of ${resource} and, within ${tookMs.toFixed(3)} ms, ` +
      `version ${after}. Its lease was valid throughout. Writes in between: ${names === '' ? 'unknown' : names}.`,
    operations: entriesOf([...new Set(shown.map((effect) => effect.call)), call]),
    window: [invoke.time, completion?.time ?? invoke.time],
    kind: 'write during a read lock',
    sentence:
      `The resource went from version ${before} to ${after} ` +
      `while process ${invoke.process} held a read lock.`,
    culprit: invoke.index,
    mismatch: { expected: `version ${before} again`, got: `version ${after}` },
    draw: () =>
      drawWrites({
        title: 'The reader, and the writes between its two reads',
        writes: shown.map((write) => [write]),
        others: processLanes([call], () => callMark(call, true, reading)),
      }),
  };
}

function check(history: History): Verdict {
  const resources = listResources(history);
  const found = byKey(pairCalls(history)).map(examinationsOf);
  const examinations = found.reduce((sum, { length }) => sum + length, 0);
  const drawWrites = writesDrawer(history);
  const problems = found.flatMap((ofResource, resource) =>
    ofResource
      .filter(({ before, after }) => before !== after)
      .map((examination) => explainChange(examination, resources[resource].effects, drawWrites)),
  );
  const outcome =
    problems.length === 0
      ? 'no client wrote while a read lock was held'
      : `a client wrote during ${problems.length}`;
  return withExamined(VOCABULARY, history, examinations, {
    valid: problems.length === 0,
    summary: `${examinations} pairs of reads under a read lock: ${outcome}.`,
    problems: drawFirstProblems(problems),
    details: { examinations, disturbed: problems.length },
  });
}

/** Fails if a resource changed while a reader certainly held the lock. `unknown` if no reader examined it in time. */
export const readerIsolation: Checker = { name: 'reader-isolation', check };
