/** Runs `splitbrain explore` in a project, and reads its report. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { tryParseJson } from '../../../harness/base/attempt.ts';
import { readPlan, readResults } from '../../../harness/store/shapes.ts';
import type { ExplorationReport } from '../../../reports/index.ts';
import type { FailedRun } from './bugs.ts';
import type { Project } from './install.ts';

const LAUNCHER = join(import.meta.dirname, '../../../harness/cli/splitbrain.js');
/** More runs than any budget allows. */
const SEEDS = 10_000;

export interface Request {
  readonly param?: string;
  readonly budgetMs: number;
  /** The names of the failures to set aside. */
  readonly known: readonly string[];
  /** Default: a random one. */
  readonly firstSeed?: number;
}

export interface Exploration {
  /** The time of the whole command. */
  readonly tookMs: number;
  /** Its CPU time, with the processes that it has waited for. */
  readonly cpuMs: number;
  readonly passed: boolean;
  /** For a failure, they begin with its name. */
  readonly words: string;
  readonly failure?: FailedRun & {
    readonly name: string;
    readonly seed: number;
    readonly directory: string;
    readonly tookMs: number;
  };
}

/** The confirmed faults that began before the operation that the failure blames. */
function readEarlierFaults(directory: string): FailedRun['faults'] {
  const { checks, faults } = readResults(directory);
  const culprit = checks.find(({ valid }) => valid === false)?.problems.at(0)?.culprit;
  const lines = readFileSync(join(directory, 'history.jsonl'), 'utf8').split('\n');
  const time = culprit === undefined ? Infinity : JSON.parse(lines[culprit]).time;
  return faults.filter(({ confirmed, start }) => confirmed && start <= time);
}

function readReport(
  report: ExplorationReport,
  cwd: string,
  known: readonly string[],
): Omit<Exploration, 'tookMs' | 'cpuMs'> {
  const found = report.found.at(0);
  if (found === undefined)
    return report.valid === true
      ? { passed: true, words: `${report.runs} runs, ${report.operations} operations` }
      : { passed: false, words: JSON.stringify([report.missing, report.unknownReasons]) };
  if (found.unrepeatable)
    return { passed: false, words: `seed ${found.seed} failed only once: ${found.summary}` };
  const { names = [], kind, summary, sentence = summary } = found;
  const name = names.find((each) => !known.includes(each)) ?? kind;
  const directory = resolve(cwd, found.directory);
  const { nodes, started } = readPlan(directory);
  const tookMs = Date.now() - Date.parse(started);
  const failure = {
    name,
    names,
    nodes: nodes.length,
    faults: readEarlierFaults(directory),
    directory,
    tookMs,
    seed: Number(found.seed),
  };
  return { passed: false, words: `${name}: ${sentence}`, failure };
}

/** Runs `explore` with these words. There is no report if the command was refused. */
export async function timeSearch(
  words: readonly string[],
  project: Partial<Project>,
): Promise<Pick<Exploration, 'tookMs' | 'cpuMs'> & { report?: ExplorationReport; output: string }> {
  const begun = performance.now();
  const args = ['-c', '"$@"; times >&2', 'sh', process.execPath, LAUNCHER, 'explore', ...words, '--json'];
  const { stdout, stderr } = await promisify(execFile)('sh', args, { ...project, maxBuffer: Infinity });
  const tookMs = performance.now() - begun;
  const lines = stderr.trimEnd().split('\n');
  // `times` prints the user and system time of the shell, and then those of its children.
  const [, children] = lines.splice(-2);
  const cpuMs = [...children.matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sum, [, minutes, seconds]) => sum + 60_000 * Number(minutes) + 1000 * Number(seconds),
    0,
  );
  const report = tryParseJson(stdout) as unknown as ExplorationReport | undefined;
  return { tookMs, cpuMs, report: report?.found && report, output: [...lines, stdout].join('\n').trim() };
}

export async function explore(
  project: Project,
  { param, budgetMs, known, firstSeed }: Request,
  runtime?: string,
): Promise<Exploration> {
  const flags = [
    `--budget=${Math.ceil(budgetMs)}ms`,
    // Shrinking only follows a find, and would take the rest of the budget.
    '--no-shrink',
    ...(runtime === undefined ? [] : [`--runtime=${runtime}`]),
    ...(param === undefined ? [] : [`--param=${param}`]),
    ...(firstSeed === undefined ? [] : [`--seeds=${firstSeed}..${firstSeed + SEEDS}`]),
    ...known.map((name) => `--known-failure=${name}`),
  ];
  const { report, output, ...times } = await timeSearch(['./target.ts', ...flags], project);
  return {
    ...times,
    ...(report ? readReport(report, project.cwd, known) : { passed: false, words: output }),
  };
}
