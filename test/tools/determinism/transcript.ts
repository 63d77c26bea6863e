/** A short simulated run of an external system under faults, written down as lines that two runs must share. */
import { join } from 'node:path';
import { judge, simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { formatLine } from '../../../harness/history/formats/jsonl.ts';
import type { RunOptions } from '../../../harness/plan/options.ts';
import { loadSubject } from '../../../harness/plan/plan.ts';
import { type PlannedSearch, planSearch } from '../../../harness/plan/search.ts';
import { type PlannedTest, planTest } from '../../../harness/plan/test.ts';
import { EVENT, type SimJournal } from '../../../harness/simulator/world.ts';
import { LIBRARIES } from '../../support/libraries.ts';

const SHORT: RunOptions = { runtime: 'sim', timeLimit: '4s', interval: '1s', rate: '15', concurrency: '4' };
const CHECK_MS = 60_000;
/** Characters around a difference. */
const CONTEXT = 100;
const KINDS = new Map(Object.entries(EVENT).map(([name, kind]) => [kind, name]));

export interface Job {
  readonly target: string;
  readonly seed: number;
  readonly options?: RunOptions;
  /** Whether the seed picks the faults, the network and the disks as it does in a search. */
  readonly isSearch?: boolean;
}

export interface Transcript {
  /** The logs have what the history lacks, such as the times and random ids that the application has seen. */
  readonly lines: Readonly<Record<'events' | 'history' | 'logs', readonly string[]>>;
  readonly valid: boolean | 'unknown';
  /** Why the run did not pass. */
  readonly objections: readonly string[];
  readonly succeeded: number;
  /** The family of each confirmed fault. */
  readonly faults: readonly string[];
}

export const locateTarget = (name: string): string => join(LIBRARIES, name, 'target.ts');

export async function planShortTest(target: string, options?: RunOptions): Promise<PlannedTest> {
  const all = { ...SHORT, ...options };
  return planTest(await loadSubject(target, all), all);
}

async function planShortSearch(target: string, options?: RunOptions): Promise<PlannedSearch> {
  const all = { ...SHORT, interval: undefined, ...options };
  return planSearch(await loadSubject(target, all), all);
}

export async function transcribe({ target, seed, options, isSearch }: Job): Promise<Transcript> {
  const { createScenario, testbed } = await (isSearch ? planShortSearch : planShortTest)(target, options);
  const events: string[] = [];
  const journal: SimJournal = {
    event({ time, kind, subject, content = '' }, checksum) {
      events.push(
        `${time} ns: ${KINDS.get(kind)} ${subject.name} ${JSON.stringify(content)}, checksum ${checksum}`,
      );
    },
  };
  const run = await simulate(createScenario(String(seed)), testbed, { journal });
  const { valid, checks, problems, unknownReasons } = await judge(run, testbed, CHECK_MS);
  const logs = Object.entries(run.logs).flatMap(([node, entries]) =>
    entries.map((entry) => `${node} ${JSON.stringify(entry)}`),
  );
  const failed = checks.filter((check) => check.valid !== true);
  return {
    lines: { events, history: run.history.map(formatLine), logs },
    valid,
    objections: [
      ...failed.map((check) => `${check.checker}: ${check.problems[0]?.title}`),
      ...problems,
      ...unknownReasons,
    ],
    succeeded: run.history.filter(({ type, process }) => type === 'ok' && typeof process === 'number').length,
    faults: run.faults.filter(({ confirmed }) => confirmed).map(({ family }) => family),
  };
}

/** Of long lines, only the start and the place where they part. */
function quoteBoth(one = '(the end)', other = '(the end)'): string {
  let at = 0;
  while (at < one.length && one[at] === other[at]) at++;
  const shorten = (line: string): string =>
    at > 2 * CONTEXT ? `${line.slice(0, CONTEXT)}…${line.slice(at - CONTEXT)}` : line;
  return [one, other].map((line) => `\n  ${shorten(line.slice(0, at + CONTEXT)).trimEnd()}`).join('');
}

/** The first line that differs in each part. */
export function listDifferences(one: Transcript, other: Transcript): string[] {
  return Object.entries(one.lines).flatMap(([part, ours]) => {
    const theirs = other.lines[part];
    const longer = ours.length < theirs.length ? theirs : ours;
    const at = longer.findIndex((_, index) => ours[index] !== theirs[index]);
    return at === -1 ? [] : [`${part}, line ${at + 1}:${quoteBoth(ours[at], theirs[at])}`];
  });
}
