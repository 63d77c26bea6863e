/** The tables that say how many published bugs, broken variants and mutants a search finds. */
import { medianOf } from '../bench/benchmark.ts';
import { type Finding, isOnlyAsserted, readFindings } from '../mutants/catalogue/findings.ts';
import { readCatalogue } from '../mutants/catalogue/sets.ts';
import { foundIn, readResults, runsOf } from '../mutants/results.ts';
import { CORRECT } from '../mutants/row.ts';
import { BUGS, type Bug, type Version } from '../track-record/bugs.ts';
import { REPORTS } from '../track-record/reports.ts';
import { BUG_RESULTS, type BugResult, nameResult } from '../track-record/results.ts';
import { type Cell, type Tables, describeVersions, formatShare, formatTable } from './markdown.ts';

const SERVERS = BUGS.filter(({ buggy, isExtra }) => buggy.program !== undefined && !isExtra);
const LIBRARIES = BUGS.filter(({ buggy }) => buggy.program === undefined);

/** A search finishes its last run after its budget has ended. A find in that extra time does not count. */
export function isMostlyFound({ seconds, budgetMs }: Pick<BugResult, 'seconds' | 'budgetMs'>): boolean {
  const inTime = seconds.filter((time) => time !== null && time * 1000 <= budgetMs);
  return 2 * inTime.length > seconds.length;
}

const readBugs = (bugs: readonly Bug[]) => bugs.map(({ name }) => BUG_RESULTS.find(name));
export const isFound = ({ search }: Finding): boolean => search.verdict === 'found';

function nameVersion({ program, packages = {}, param }: Version): string {
  const number = (program?.version ?? Object.values(packages)[0]).replace(/^\w+:/, '');
  return param === undefined ? number : `${number}, \`${param}\``;
}

function formatTimes({ seconds, budgetMs }: BugResult): string {
  const format = (time: number): string => `${Math.round(time)} s${time * 1000 > budgetMs ? ' (late)' : ''}`;
  return seconds.map((time) => (time === null ? 'missed' : format(time))).join(', ');
}

function tabulateInGuest(): string {
  const rows = SERVERS.flatMap((bug) => {
    const inGuest = BUG_RESULTS.read().find(({ name }) => name === nameResult(bug, { runtime: 'vm' }));
    return inGuest === undefined ? [] : [[`\`${bug.name}\``, formatTimes(inGuest)]];
  });
  return formatTable(['name', 'found in a guest after'], rows);
}

function tabulateBugs(bugs: readonly Bug[]): string {
  const rows = bugs.map(({ name, buggy }) => {
    const [title, symptom, url] = REPORTS[name];
    return [
      `${url ? `[${title}](${url})` : title}: ${symptom}`,
      nameVersion(buggy),
      formatTimes(BUG_RESULTS.find(name)),
      `\`${name}\``,
    ];
  });
  return formatTable(['bug', 'version', 'found after', 'name'], rows);
}

function listTotal(label: string, bugs: readonly Bug[]): Cell[] {
  const results = readBugs(bugs);
  const minutes = Math.max(...results.map(({ budgetMs }) => budgetMs)) / 60_000;
  return [label, formatShare(results, isMostlyFound), `${minutes} minutes`];
}

export async function readUnseenMutants(): Promise<Finding[]> {
  const unseen = (await readCatalogue()).filter(({ set }) => set === 'second');
  return readFindings().filter(({ name }) => unseen.some((mutant) => mutant.name === name));
}

async function tabulateMutants(): Promise<string> {
  const all = await readUnseenMutants();
  const missed = all.filter((one) => !isFound(one));
  const rows = [
    ['mutants found', formatShare(all, isFound)],
    [
      'found mutants that only an assertion caught',
      formatShare(all.filter(isFound), ({ search }) => isOnlyAsserted(search)),
    ],
    [
      'missed mutants that the narrower search then found',
      formatShare(missed, ({ witness }) => witness?.verdict === 'found'),
    ],
  ];
  return formatTable(['result', 'count'], rows);
}

export const readVariants = () => readResults().filter(({ runtime }) => runtime === 'sim');

function tabulateVariants(): string {
  const all = readVariants();
  const broken = all.filter(({ variant }) => variant !== CORRECT);
  const finds = broken.flatMap(({ tries }) => tries.filter(({ found }) => found));
  const correct = runsOf({ tries: all.flatMap(({ variant, tries }) => (variant === CORRECT ? tries : [])) });
  const rows = [
    ['variants found', formatShare(broken, (row) => foundIn(row) > 0)],
    ['median time to find a variant', `${Math.round(medianOf(finds.map(({ seconds }) => seconds)))} s`],
    ['runs of correct primitives that failed', `${correct.failed} of ${correct.runs}`],
    ['runs of correct primitives with the verdict unknown', `${correct.notJudged} of ${correct.runs}`],
  ];
  return formatTable(['result', 'in the simulator'], rows);
}

export const FIND_TABLES: Tables = {
  totals: () =>
    formatTable(
      ['published bugs', 'found by most searches', 'within'],
      [
        listTotal('in etcd, NATS, PostgreSQL, MySQL and MariaDB', SERVERS),
        listTotal('in npm libraries, such as BullMQ, knex and ioredis', LIBRARIES),
      ],
    ),
  'bug-versions': () => describeVersions(readBugs(BUGS)),
  servers: () => tabulateBugs(SERVERS),
  'servers-in-guest': tabulateInGuest,
  extras: () => tabulateBugs(BUGS.filter(({ isExtra }) => isExtra)),
  libraries: () => tabulateBugs(LIBRARIES),
  variants: tabulateVariants,
  mutants: tabulateMutants,
};
