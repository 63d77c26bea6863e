/** The tables that say how many bugs of the yardstick a search finds, and whether its correct servers pass. */
import { sum } from '../../../harness/base/collections.ts';
import type { Finding, Search } from '../mutants/catalogue/findings.ts';
import { readBugs } from '../mutants/yardstick/bugs.ts';
import {
  REAL_RESULTS,
  type Search as RealSearch,
  listSubjects,
  nameRow,
} from '../mutants/yardstick/real/subjects.ts';
import { readYardstick } from '../mutants/yardstick/results.ts';
import { isFound, readUnseenMutants } from './finds.ts';
import { type Tables, formatShare, formatTable } from './markdown.ts';

const UNSEEN_SET = 'fourth';

type Searched = Finding & { readonly repeats?: readonly Search[] };

/** The mean over each bug's searches. A share of only the measured bugs would look like a share of all. */
export function formatFinds(bugs: readonly { name: string }[], findings: readonly Searched[]): string {
  const measured = findings.filter(({ name }) => bugs.some((bug) => bug.name === name));
  if (measured.length === 0 || measured.length < bugs.length) return 'not measured';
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
  const baseline = readYardstick('baseline');
  const releases = new Set(baseline.map(({ version }) => version.split(' ')[0]));
  const searches = [
    ['current', readYardstick('search')],
    [['baseline', ...releases].join(', '), baseline],
  ] as const;
  const finds = formatTable(
    ['search', 'found among the bugs used for tuning', 'found among the new bugs'],
    searches.map(([label, findings]) => [label, formatFinds(known, findings), formatFinds(unseen, findings)]),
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
    ['planted bugs', 'found', 'in a search of'],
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

function describeRealSearch({ valid, seconds }: RealSearch): string {
  return { true: 'pass', false: `${seconds} s`, unknown: 'unknown' }[`${valid}`];
}

function sumPerSecond(searches: readonly RealSearch[], field: 'leaderChanges' | 'faultSeconds'): number {
  return sum(searches.map((search) => search[field] ?? 0)) / sum(searches.map(({ seconds }) => seconds));
}

function tabulateContainers(): string {
  const rows = REAL_RESULTS.read();
  const subjects = listSubjects().map((subject) => ({
    ...subject,
    label: `\`${nameRow(subject)}\``,
    columns: ([undefined, 'vm', 'baseline'] as const).map(
      (column) => rows.find(({ name }) => name === nameRow(subject, column))?.searches ?? [],
    ),
  }));
  const tabulate = (
    title: string,
    listed: typeof subjects,
    describe: (searches: readonly RealSearch[]) => string,
  ): string =>
    formatTable(
      [title, 'in containers', 'in a guest', 'in containers, 0.4.0'],
      listed
        .filter(({ columns }) => columns.flat().length > 0)
        .map(({ label, columns }) => [
          label,
          ...columns.map((searches) => (searches.length === 0 ? 'not measured' : describe(searches))),
        ]),
    );
  const correct = subjects.filter(({ isCorrect }) => isCorrect);
  return [
    tabulate('server and bug', subjects, (searches) => searches.map(describeRealSearch).join(', ')),
    tabulate('changes of leader in a minute', correct, (searches) =>
      (60 * sumPerSecond(searches, 'leaderChanges')).toFixed(1),
    ),
    tabulate('time in a fault or a failover', correct, (searches) =>
      searches[0].faultSeconds === undefined
        ? 'not measured'
        : `${(100 * sumPerSecond(searches, 'faultSeconds')).toFixed(1)}%`,
    ),
  ].join('\n\n');
}

function tabulateShrinking(): string {
  const rows = listSubjects().flatMap((subject) => {
    const { searches = [] } = REAL_RESULTS.read().find(({ name }) => name === nameRow(subject, 'vm')) ?? {};
    return searches
      .flatMap(({ shrunk }) => shrunk ?? [])
      .map(({ faultsBefore, faults, seconds, fails }) => [
        `\`${nameRow(subject)}\``,
        faultsBefore,
        faults,
        `${seconds} s`,
        `${fails?.times} of ${fails?.of}`,
      ]);
  });
  return formatTable(['failure in a guest', 'faults before', 'faults after', 'time', 'exact replays'], rows);
}

export const YARDSTICK_TABLES: Tables = {
  'guest-shrinking': tabulateShrinking,
  containers: tabulateContainers,
  yardstick: tabulateYardstick,
  unseen: tabulateUnseen,
};
