/** `npm run tool -- findings`: counts the findings that a search lists for one known bug, and for two. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { wholeNumber } from '../../../harness/plan/values.ts';
import { interruptibly } from '../../../harness/tasks/common/cluster-steps.ts';
import type { ExplorationReport } from '../../../reports/index.ts';
import { splitbrain } from '../mutants/command.ts';
import { RESULTS, type Row, type Subject, listPairs, listSingleBugs } from './subjects.ts';

/** The budget ends the search long before its seeds do. `--shard` makes the report list the seeds of each finding. */
const SEARCH = ['--keep-going', '--seeds', '1..1000000', '--shard', '1/1'];
/** The most failing seeds of a pair that are tried with each bug alone. */
const SEEDS_TRIED_MAX = 12;

const command = new Command('npm run tool -- findings')
  .description(
    'search systems with known bugs, with --keep-going and one process each, and count the findings',
  )
  .argument('[names...]', 'variants (raft.no-dedup), bugs of the yardstick, or pairs of those (first+second)')
  .option('--bugs <number>', 'search the first systems with one bug', '0')
  .option('--pairs <number>', 'search the first systems with two bugs', '0')
  .option('--budget <duration>', 'the budget of each search', '60s')
  .option('--record', 'skip what test/tools/findings/results.json has, and add the rest')
  .option('--reports <directory>', 'keep the report of each search as JSON')
  .parse();
const options = command.opts<{
  bugs: string;
  pairs: string;
  budget: string;
  record?: true;
  reports?: string;
}>();
const say = (line: string): void => void process.stdout.write(`${line}\n`);

/** Undefined if the system cannot be made. */
async function explore(
  subject: Subject,
  args: readonly string[],
  signal: AbortSignal,
): Promise<ExplorationReport | undefined> {
  const scratch = mkdtempSync(join(tmpdir(), 'findings-'));
  try {
    const system = subject.prepare(join(scratch, 'servers'));
    if (system === undefined) return undefined;
    const fixed = ['--runtime', 'sim', '--jobs', '1', '--out', join(scratch, 'store'), '--json'];
    return JSON.parse((await splitbrain(['explore', ...system, ...args, ...fixed], signal)).stdout);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

const verdicts = new Map<string, Promise<boolean>>();

function failsAlone(bug: Subject, seed: string, signal: AbortSignal): Promise<boolean> {
  return verdicts.getOrInsertComputed(`${bug.name} ${seed}`, async () => {
    const report = await explore(bug, ['--seeds', `${seed}..${seed}`, '--no-shrink'], signal);
    return report?.valid === false;
  });
}

async function doBothShow(
  bugs: readonly Subject[],
  report: ExplorationReport,
  signal: AbortSignal,
): Promise<boolean> {
  const seeds = new Set(report.findings?.flatMap((finding) => finding.seeds ?? []));
  const shown = new Set<Subject>();
  for (const seed of [...seeds].sort((a, b) => Number(a) - Number(b)).slice(0, SEEDS_TRIED_MAX)) {
    for (const [bug, other] of [bugs, bugs.toReversed()]) {
      if (shown.has(bug) || !(await failsAlone(bug, seed, signal))) continue;
      if (!(await failsAlone(other, seed, signal))) shown.add(bug);
    }
  }
  return shown.size === bugs.length;
}

async function measure(subject: Subject, signal: AbortSignal): Promise<Row | undefined> {
  const { name, parts } = subject;
  const report = await explore(subject, [...SEARCH, '--budget', options.budget], signal);
  if (report === undefined) return undefined;
  if (options.reports !== undefined) {
    mkdirSync(options.reports, { recursive: true });
    writeFileSync(join(options.reports, `${name}.json`), JSON.stringify(report));
  }
  const { runs, findings = [] } = report;
  return {
    name,
    runs,
    findings: findings.map(({ symptoms }) => symptoms.map((symptom) => symptom.name)),
    isUndecided: findings.length > 1 && findings.every(({ mayBeOneWith }) => mayBeOneWith.length > 0),
    ...(parts && { bothShow: await doBothShow(parts, report, signal) }),
  };
}

const singles = await listSingleBugs();
const pairs = await listPairs();
const all = [...singles, ...pairs];
const recorded = options.record ? RESULTS.read().map(({ name }) => name) : [];
const waiting = [
  ...command.args.map(
    (name) => all.find((one) => one.name === name) ?? command.error(`There is no "${name}".`),
  ),
  ...singles.slice(0, wholeNumber('--bugs', options.bugs, 0)),
  ...pairs.slice(0, wholeNumber('--pairs', options.pairs, 0)),
].filter(({ name }) => !recorded.includes(name));
if (waiting.length === 0) command.help();

await interruptibly(say, async (signal) => {
  let written = Promise.resolve();
  const work = async (): Promise<void> => {
    for (let subject = waiting.shift(); subject && !signal.aborted; subject = waiting.shift()) {
      const row = await measure(subject, signal);
      const note = row?.bothShow === false ? '; not both bugs show' : '';
      say(
        `${subject.name}: ${row ? `${row.findings.length} in ${row.runs} runs${note}` : 'the patches collide'}`,
      );
      if (row !== undefined && options.record) await (written = written.then(() => RESULTS.keep(row)));
    }
  };
  await Promise.all(Array.from({ length: availableParallelism() }, work));
});
