/**
 * Judges the invariants on an application's data, which the harness has checked during the run. An invariant counts as
 * tested only if the data that it reads has changed, and if it was checked after all faults.
 *
 * A violation shows as rows, and nothing in them says which request is to blame. So the suspects are the operations
 * since the invariant last held, and among them those that share values with the rows. A run replaces
 * this guess if its statements show who wrote the rows (harness/run/checks/evidence).
 */
import { type Json, canonical, listScalars } from '../../harness/base/json.ts';
import { formatList, plural } from '../../harness/base/words.ts';
import {
  INVARIANTS,
  type InvariantOutcome,
  SUSPECTS_ARE_GUESSED,
  backgroundEntries,
} from '../../harness/history/external/background.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { type Call, type History, pairCalls } from '../../harness/history/operation.ts';
import type { Named } from '../../harness/history/tag.ts';
import { toValidity } from '../common/findings.ts';

const SUSPECTS_MAX = 4;
/** Only this many of the slowest suspects are compared with all others, which takes quadratic time. */
const SLOWEST_COMPARED = 100;

const endOf = ({ completion }: Call): number => completion?.time ?? Infinity;

/** A small number or a boolean occurs everywhere, so it is evidence only under a similar name. */
const isCommonValue = (text: string): boolean => /^(?:-?\d{1,3}|true|false)$/.test(text);

function areSimilarNames(a: string, b: string): boolean {
  const plain = (name: string): string => name.toLowerCase().replaceAll('_', '');
  return plain(a).includes(plain(b)) || plain(b).includes(plain(a));
}

/** The number of values that the call shares with the row. */
function countShared({ invoke, completion }: Call, row: Json): number {
  const { key = null, value: argument } = invoke;
  const scalars = listScalars({ key, value: argument, result: completion?.value ?? null });
  return listScalars(row).filter(([column, text]) =>
    scalars.some(
      ([name, value]) => value === text && (!isCommonValue(text) || areSimilarNames(column, name)),
    ),
  ).length;
}

function findSuspects(history: History, row: Json, [from, to]: readonly [number, number]): Call[] {
  // An operation with an unknown outcome can take effect long after it has ended.
  const possible = pairCalls(history).filter(
    (call) => call.invoke.time <= to && (endOf(call) >= from || call.completion?.type === 'info'),
  );
  const scores = possible.map((call) => countShared(call, row));
  const best = scores.reduce((most, score) => Math.max(most, score), 0);
  const likely = possible.filter((_, at) => scores[at] === best);
  const recent = likely.filter((call) => endOf(call) >= from);
  const suspects = recent.length > 0 ? recent : likely;
  return suspects.length <= 2 ? suspects : pickLikelyRace(suspects, to);
}

/** The slowest suspect that overlaps others, with those others: a race needs a request that others overtake. */
function pickLikelyRace(suspects: readonly Call[], violatedNs: number): Call[] {
  const durationOf = (call: Call): number => Math.min(violatedNs, endOf(call)) - call.invoke.time;
  const overlap = (a: Call, b: Call): boolean =>
    a !== b && a.invoke.time <= endOf(b) && b.invoke.time <= endOf(a);
  const slowest = suspects.toSorted((a, b) => durationOf(b) - durationOf(a)).slice(0, SLOWEST_COMPARED);
  const anchor = slowest.find((call) => suspects.some((other) => overlap(call, other)));
  if (anchor === undefined) return suspects.slice(-SUSPECTS_MAX);
  return [anchor, ...suspects.filter((call) => overlap(anchor, call)).slice(0, SUSPECTS_MAX - 1)];
}

function explainViolation(
  name: string,
  broken: NonNullable<InvariantOutcome['broken']>,
  time: number,
  history: History,
): Problem {
  const { rows, count, heldNs } = broken;
  const window = [heldNs, time] as const;
  const moreRows = count > 1 ? ` and ${plural(count - 1, 'more row')}` : '';
  // An invariant that returned false has no row to show.
  const by = rows[0] === false ? '' : ` by ${canonical(rows[0])}${moreRows}`;
  const suspects = findSuspects(history, rows[0], window);
  const listed = rows.length > 1 ? `The first violations are ${rows.map(canonical).join(', ')}. ` : '';
  return {
    title: `Invariant "${name}" violated`,
    kind: name,
    sentence: `The invariant "${name}" is violated${by}.`,
    explanation: listed + SUSPECTS_ARE_GUESSED,
    operations: suspects.map(({ invoke }) => invoke.index),
    window,
    clues: listScalars(rows[0]).map(([, text]) => text),
  };
}

/** Why the invariant counts as not tested, and the remedy. Undefined if it counts. */
function whyUntested(outcome: InvariantOutcome): Record<'why' | 'remedy', string> | undefined {
  const { broken, error, unclear, isSilent, hasChanged, emptyTables = [] } = outcome;
  if (broken !== undefined) return undefined;
  if (unclear !== undefined)
    return {
      why: `a check gave no clear answer: ${unclear}`,
      remedy:
        'Let it read one database with `query` or `command`, and return the result, or use { eventually }.',
    };
  if (error !== undefined)
    return {
      why: `it could not be checked at the end of the run: ${error}`,
      remedy: "See the database's log.",
    };
  if (isSilent)
    return {
      why: 'it returns nothing, and has no assertion',
      remedy: 'Return its condition. If a function that it calls throws at a violation, return true.',
    };
  const empty = `${nameTables(emptyTables)} stayed empty`;
  const remedy = 'Add operations that change this data, or correct the query.';
  const detail = emptyTables.length === 0 ? '' : `: ${empty}`;
  if (!hasChanged) return { why: `the data that it reads never changed${detail}`, remedy };
  return emptyTables.length === 0 ? undefined : { why: `it reads data that is missing: ${empty}`, remedy };
}

function nameTables(tables: readonly string[]): string {
  return `the ${tables.length === 1 ? 'table' : 'tables'} ${formatList(tables)}`;
}

function explainUntested(outcome: InvariantOutcome): Problem[] {
  const untested = whyUntested(outcome);
  if (untested === undefined) return [];
  const { why, remedy } = untested;
  const { name } = outcome;
  const sentence = `The invariant "${name}" was not tested, because ${why}.`;
  return [{ title: `Invariant "${name}" not tested`, sentence, explanation: `${sentence} ${remedy}` }];
}

/** A check that held on a second try had read an inconsistent snapshot, or had an error. That is not a violation. */
function noteRetries({ name, refuted }: InvariantOutcome): string[] {
  if (refuted === undefined) return [];
  return [
    `The invariant "${name}" held only on a second try in ${plural(refuted.count, 'check')}: ${refuted.why}.`,
  ];
}

/** Mentions the checks that could not reach the database during an outage. */
function describeSkipped(outcomes: readonly InvariantOutcome[]): string {
  const skips = outcomes.flatMap(({ skipped }) => skipped ?? []);
  if (skips.length === 0) return '';
  const count = skips.reduce((sum, skipped) => sum + skipped.count, 0);
  return ` ${plural(count, 'more check')} could not read the data: ${skips[0].why.replace(/\.$/, '')}.`;
}

/** Fails if an invariant on the data of an application was violated. `unknown` if one was not tested. */
export const invariants: Checker & Named<'invariants'> = {
  name: INVARIANTS,
  prefixClosed: true,
  applies: (history) => backgroundEntries(history, INVARIANTS).length > 0,
  check(history) {
    const entries = backgroundEntries<InvariantOutcome>(history, INVARIANTS);
    const violations = entries.flatMap(({ time, value: { name, broken } }) =>
      broken === undefined ? [] : explainViolation(name, broken, time, history),
    );
    const outcomes = entries.map(({ value }) => value);
    const problems = violations.length > 0 ? violations : outcomes.flatMap(explainUntested);
    const checks = outcomes.reduce((sum, outcome) => sum + outcome.checks, 0);
    const evidence = outcomes.map((outcome) => [outcome.name, whyUntested(outcome)?.why ?? true] as const);
    const notes = problems.length === 0 ? outcomes.flatMap(noteRetries) : [];
    return {
      valid: toValidity(violations, problems),
      summary:
        problems.at(0)?.sentence ??
        `${plural(entries.length, 'invariant')} held in ${plural(checks, 'check')}.${describeSkipped(outcomes)}`,
      problems,
      examined: {
        judged: checks + violations.length,
        what: 'snapshots of the data',
        invariants: Object.fromEntries(evidence),
      },
      ...(notes.length > 0 && { notes }),
    };
  },
};
