/**
 * The rules of Maelstrom's workloads, for histories that Maelstrom recorded.
 *
 * It ends a test of a set or a counter with a pause, then lets each client read once. Only some workloads mark these
 * reads, so they are found by the pause. They become the final reads of eventual.ts, with each client as a node.
 */
import { equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import { NANOS_PER_SECOND } from '../../harness/base/time.ts';
import { plural } from '../../harness/base/words.ts';
import type { Checker } from '../../harness/history/checker.ts';
import { isClient, type History, type Operation } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { blame } from '../common/blame.ts';
import { entriesOf } from '../common/calls.ts';
import { finding, undecided, verdictOn } from '../common/findings.ts';
import { workloadChecker } from '../common/known-functions.ts';
import { COUNTING } from './counter.ts';
import { eventualCounter, eventualSet, FINAL_READ } from './eventual.ts';
import { ADDS } from './set-full.ts';

/** Half of Maelstrom's pause. */
const PAUSE_SECONDS = 5;
const UPDATES = [...ADDS, ...COUNTING];

/** The index of the first entry after the last pause, if no addition follows. Otherwise Infinity. */
function findFinalPhase(entries: History): number {
  let start = Infinity;
  for (const [at, { type, f, time, index }] of entries.entries()) {
    if (type !== 'invoke' || at === 0) continue;
    if (UPDATES.includes(f)) start = Infinity;
    else if (time - entries[at - 1].time >= PAUSE_SECONDS * NANOS_PER_SECOND) start = index;
  }
  return start;
}

/** `empty` is what a read of nil means. */
function withFinalReads(checker: Checker, empty: Json): Checker {
  return {
    name: checker.name,
    async check(history, context) {
      const entries = history.filter(isClient);
      const start = findFinalPhase(entries);
      const marked = entries.map((entry): Operation => {
        if (entry.f !== 'read' || entry.index < start) return entry;
        const value = entry.type === 'ok' ? (entry.value ?? empty) : `the node of process ${entry.process}`;
        return { ...entry, f: FINAL_READ, value };
      });
      const verdict = await checker.check(marked, context);
      if (verdict.valid === false) return verdict;
      if (!marked.some(({ f }) => f === FINAL_READ)) {
        return undecided(
          'The history has no final reads',
          `Final reads follow the last add and a pause of ${PAUSE_SECONDS} s or more. Let the test run to its end, ` +
            'and check a file with timestamps, such as history.edn.',
        );
      }
      return verdict.valid === true && !marked.some(({ type, f }) => type === 'ok' && UPDATES.includes(f))
        ? undecided('No addition succeeded', 'Look at the errors of the additions.')
        : verdict;
    },
  };
}

// A node that is written in Go sends an empty list as null.
export const recordedSet = withFinalReads(eventualSet, []);
export const recordedCounter = withFinalReads(eventualCounter, null);

/** Fails if a response lacks the text of its request. Maelstrom records the response's whole body. */
export const recordedEcho = workloadChecker({
  name: 'echo',
  functions: ['echo'],
  judge(calls) {
    const echoes = calls.flatMap((call) => {
      if (call.completion?.type !== 'ok') return [];
      const body = call.completion.value;
      return { call, value: call.invoke.value, got: isJsonObject(body) ? (body['echo'] ?? null) : body };
    });
    const wrongEchoes = echoes.filter(({ value, got }) => !equal(value, got));
    const wrong = finding('wrong', wrongEchoes, ({ call, value, got }) => ({
      title: `Wrong echo of ${show(value)}`,
      explanation: `The response to operation ${call.invoke.index} has ${show(got)}.`,
      operations: entriesOf([call]),
      ...blame('wrong echo', call, 'did not return the text of its request'),
    }));
    const lost = calls.length - echoes.length;
    if (wrong.count === 0 && lost > 0)
      return undecided(`${plural(lost, 'request')} got no echo`, 'Look at the errors of these operations.');
    const examined = { judged: echoes.length, what: 'responses' };
    return verdictOn(plural(echoes.length, 'response'), [wrong], {}, examined);
  },
});
