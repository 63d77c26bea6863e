/** The tables that say how many bugs of the yardstick a search finds, and whether its correct servers pass. */
import { sum } from '../../../harness/base/collections.ts';
import { medianOf } from '../bench/benchmark.ts';
import { RESULTS as FINDINGS } from '../findings/subjects.ts';
import type { Finding, Search } from '../mutants/catalogue/findings.ts';
import { readBugs } from '../mutants/yardstick/bugs.ts';
import {
  REAL_RESULTS,
  type Search as RealSearch,
  type Subject,
  listSubjects,
  nameRow,
} from '../mutants/yardstick/real/subjects.ts';
import { readYardstick } from '../mutants/yardstick/results.ts';
import { isFound, readUnseenMutants, readVariants } from './finds.ts';
import { type Cell, type Tables, describeVersions, formatShare, formatTable } from './markdown.ts';

const UNSEEN_SET = 'fourth';

type Searched = Finding & { readonly repeats?: readonly Search[] };

/** The mean over each bug's searches. A share of only the measured bugs would look like a share of all. */
export function formatFinds(bugs: readonly { name: string }[], findings: readonly Searched[]): string {
  const measured = findings.filter(({ name }) => bugs.some((bug) => bug.name === name));
  if (measured.length < bugs.length)
    throw new Error('some bugs have no result; run "npm run tool -- mutants --yardstick --missing"');
  const searches = measured.map(({ search, repeats = [] }) => [search, ...repeats]);
  const rounds = Math.min(...searches.map(({ length }) => length));
  const counts = Array.from(
    { length: rounds },
    (_, round) => searches.filter((own) => own[round].verdict === 'found').length,
  );
  const mean = `${Number((sum(counts) / rounds).toFixed(1))} of ${bugs.length}`;
  return rounds === 1 ? mean : `${mean} (the mean of ${counts.join(', ')})`;
}

async function tabulateYardstick(): Promise<string> {
  const bugs = await readBugs();
  const known = bugs.filter(({ set }) => set !== UNSEEN_SET);
  const unseen = bugs.filter(({ set }) => set === UNSEEN_SET);
  const searches = readYardstick('search');
  const finds = formatTable(
    ['bugs', 'found'],
    [
      ['bugs that the search was tuned to', formatFinds(known, searches)],
      ['new bugs', formatFinds(unseen, searches)],
    ],
  );
  const correct = formatTable(
    ['correct server', 'runs', 'failed', 'unknown'],
    readYardstick('correct').map(({ name, runs, failed, notJudged }) => [
      `\`${name}\``,
      runs,
      failed,
      notJudged,
    ]),
  );
  return `${finds}\n\n${correct}`;
}

async function tabulateUnseen(): Promise<string> {
  const unseen = (await readBugs()).filter(({ set }) => set === UNSEEN_SET);
  return formatTable(
    ['mutants', 'found', 'in a search of'],
    [
      ['in four small Node servers', formatFinds(unseen, readYardstick('search')), '1 minute'],
      [
        'in the built-in primitives, which have assertions',
        formatShare(await readUnseenMutants(), isFound),
        '1 minute',
      ],
    ],
  );
}

interface Searches {
  readonly subject: Subject;
  readonly searches: readonly RealSearch[];
}

/** The recorded searches by the first two cells of their row in a table: the server and the runtime. */
function groupRealSearches(isCorrect: boolean): { cells: Cell[]; subjects: Searches[] }[] {
  const rows = REAL_RESULTS.read();
  const chosen = listSubjects().filter((subject) => (subject.isCorrect ?? false) === isCorrect);
  return [...Map.groupBy(chosen, ({ server }) => server)].flatMap(([server, ofServer]) =>
    [false, true].flatMap((isInGuest) => {
      const subjects = ofServer.flatMap((subject) =>
        rows
          .filter(({ name }) => name === nameRow(subject, isInGuest))
          .map(({ searches }) => ({ subject, searches })),
      );
      const cells = [`\`${server}\``, isInGuest ? '`vm`' : '`docker`'];
      return subjects.length === 0 ? [] : [{ cells, subjects }];
    }),
  );
}

const listSearches = (subjects: readonly Searches[]): RealSearch[] =>
  subjects.flatMap(({ searches }) => searches);
const hasFailed = ({ valid }: RealSearch): boolean => valid === false;
const formatMedianTime = (timed: readonly { seconds: number }[]): string =>
  timed.length === 0 ? 'none' : `${Math.round(medianOf(timed.map(({ seconds }) => seconds)))} s`;

function tabulateRealBugs(): string {
  const rows = groupRealSearches(false).map(({ cells, subjects }) => {
    const all = listSearches(subjects);
    const missed = subjects.filter(({ searches }) => !searches.every(hasFailed));
    return [
      ...cells,
      formatShare(all, hasFailed),
      formatMedianTime(all.filter(hasFailed)),
      missed.map(({ subject }) => `\`${subject.name}\``).join(', ') || 'none',
    ];
  });
  return formatTable(
    ['server', 'runtime', 'searches that found their bug', 'median time', 'bugs that a search missed'],
    rows,
  );
}

function tabulateCorrectServers(): string {
  const rows = groupRealSearches(true).map(({ cells, subjects }) => {
    const all = listSearches(subjects);
    const minutes = sum(all.map(({ seconds }) => seconds)) / 60;
    const changes = sum(all.map(({ leaderChanges }) => leaderChanges));
    return [...cells, formatShare(all, ({ valid }) => valid === true), (changes / minutes).toFixed(1)];
  });
  return formatTable(['correct server', 'runtime', 'searches that passed', 'failovers in a minute'], rows);
}

function tabulateShrinking(): string {
  const rows = groupRealSearches(false).flatMap(({ cells, subjects }) => {
    const failures = listSearches(subjects).flatMap(({ shrunk }) => shrunk ?? []);
    if (failures.length === 0) return [];
    const replays = failures.flatMap(({ fails }) => fails ?? []);
    return [
      [
        ...cells,
        failures.length,
        medianOf(failures.map(({ faultsBefore }) => faultsBefore)),
        medianOf(failures.map(({ faults }) => faults)),
        formatMedianTime(failures),
        `${sum(replays.map(({ times }) => times))} of ${sum(replays.map(({ of }) => of))}`,
      ],
    ];
  });
  return formatTable(
    ['server', 'runtime', 'failures', 'faults before', 'faults after', 'time', 'replays that failed'],
    rows,
  );
}

export const YARDSTICK_TABLES: Tables = {
  'mutant-versions': async () =>
    describeVersions([
      ...readVariants(),
      ...(await readUnseenMutants()),
      ...readYardstick('search'),
      ...readYardstick('correct'),
      ...FINDINGS.read(),
      ...REAL_RESULTS.read(),
    ]),
  'real-bugs': tabulateRealBugs,
  'real-correct': tabulateCorrectServers,
  'real-shrinking': tabulateShrinking,
  yardstick: tabulateYardstick,
  unseen: tabulateUnseen,
};
