/** Runs `splitbrain explore` in a project, and reads its report. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { tryParseJson } from '../../../harness/base/attempt.ts';
import { formatFailure, parseName } from '../../../harness/findings/key.ts';
import { problemKind } from '../../../harness/history/problem-kind.ts';
import { readPlan, readResults } from '../../../harness/store/shapes.ts';
import type { ExplorationReport, SearchSymptom } from '../../../reports/index.ts';
import type { FailedRun } from './bugs.ts';
import type { Project } from './install.ts';

const LAUNCHER = join(import.meta.dirname, '../../../harness/cli/splitbrain.js');
/** Passes SIGTERM on, and prints the user and system time of the shell, and then those of its children. */
const TIMED = `trap 'kill $!' TERM; "$@" & wait; wait; times >&2`;

export interface Request {
  readonly param?: string;
  readonly budgetMs: number;
  /** Ends the search early. It sees the names of the findings so far, and on processes their runs. */
  readonly isEnough: (findings: readonly Finding[]) => boolean;
}

export interface Finding extends FailedRun {
  readonly name: string;
  /** The names of its failures. The first one is followed by its sentence. */
  readonly symptoms: readonly string[];
  readonly afterMs: number;
  readonly directory?: string;
}

export interface Exploration {
  /** The time of the whole command. */
  readonly tookMs: number;
  /** Its CPU time, with the processes that it has waited for. */
  readonly cpuMs: number;
  readonly passed: boolean;
  readonly words: string;
  readonly findings: readonly Finding[];
}

/** The confirmed faults that began before the operation that the failure blames. */
function readEarlierFaults(directory: string): FailedRun['faults'] {
  const { checks, faults } = readResults(directory);
  const culprit = checks.find(({ valid }) => valid === false)?.problems.at(0)?.culprit;
  const lines = readFileSync(join(directory, 'history.jsonl'), 'utf8').split('\n');
  const time = culprit === undefined ? Infinity : JSON.parse(lines[culprit]).time;
  return faults.filter(({ confirmed, start }) => confirmed && start <= time);
}

/** What the name of a finding tells: one item for each set of faults that triggers it. */
function readName(name: string, afterMs = 0): Finding[] {
  const { triggers = [[]], ...key } = parseName(name, 'user');
  const failure = formatFailure(key);
  return triggers.map((needs) => {
    const faults = needs.map((need) => need.split(':')).map(([family, kind = '']) => ({ family, kind }));
    return { name, symptoms: [failure], names: [failure], nodes: 0, faults, afterMs };
  });
}

/** A failure that a search on processes has announced, with the run that has shown it. */
function readAnnounced(name: string, directory: string): Finding {
  const { checks } = readResults(directory);
  const names = checks.flatMap(({ checker, problems }) =>
    problems.map((one) => `${checker}: ${problemKind(one)}`),
  );
  const nodes = readPlan(directory).nodes.length;
  return { ...readName(name)[0], names, nodes, faults: readEarlierFaults(directory) };
}

function readFinding(symptom: SearchSymptom, cwd: string): Finding[] {
  const { name, failure, afterMs, isProved, example } = symptom;
  const named = readName(name, afterMs).map((one) => ({ ...one, symptoms: [failure] }));
  if (example?.report === undefined) return named;
  const directory = resolve(cwd, example.directory);
  const stored = {
    symptoms: [`${failure}: ${example.sentence ?? example.summary}`],
    names: example.names ?? [failure],
    nodes: readPlan(directory).nodes.length,
    directory,
  };
  return isProved
    ? named.map((one) => ({ ...one, ...stored }))
    : [{ ...named[0], ...stored, faults: readEarlierFaults(directory) }];
}

/** Runs `explore` with these words, until a line of its progress is enough. A refused command has no report. */
export async function timeSearch(
  words: readonly string[],
  project: Partial<Project>,
  isEnough: (line: string) => boolean = () => false,
): Promise<Pick<Exploration, 'tookMs' | 'cpuMs'> & { report?: ExplorationReport; output: string }> {
  const begun = performance.now();
  const args = ['-c', TIMED, 'sh', process.execPath, LAUNCHER, 'explore', ...words, '--json'];
  const shell = spawn('sh', args, project);
  const lines: string[] = [];
  createInterface({ input: shell.stderr }).on('line', (line) => {
    lines.push(line);
    if (!shell.killed && isEnough(line)) shell.kill();
  });
  const [stdout] = await Promise.all([text(shell.stdout), once(shell, 'close')]);
  const tookMs = performance.now() - begun;
  const [, children] = lines.splice(-2);
  const cpuMs = [...children.matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sum, [, minutes, seconds]) => sum + 60_000 * Number(minutes) + 1000 * Number(seconds),
    0,
  );
  const report = tryParseJson(stdout) as unknown as ExplorationReport | undefined;
  return { tookMs, cpuMs, report: report?.found && report, output: [...lines, stdout].join('\n').trim() };
}

export async function explore(project: Project, request: Request, runtime?: string): Promise<Exploration> {
  const { param, budgetMs, isEnough } = request;
  const flags = [
    '--keep-going',
    '--verbose',
    `--budget=${budgetMs}ms`,
    // Shrinking only follows the search, and would take as long again.
    '--no-shrink',
    `--runtime=${runtime ?? 'process'}`,
    ...(param === undefined ? [] : [`--param=${param}`]),
  ];
  // On real clusters, no reruns find the faults of a failure.
  const pattern = runtime !== undefined ? /^· symptom: (.+)$/ : /^· failure: (.+) \(seed (\d+)/;
  const listed: Finding[] = [];
  const { report, output, ...times } = await timeSearch(['./target.ts', ...flags], project, (line) => {
    const [, name, seed] = pattern.exec(line) ?? [];
    if (name === undefined) return false;
    const [run] = seed === undefined ? [] : globSync(`store/*/*-${seed}`, { cwd: project.cwd });
    listed.push(...(run === undefined ? readName(name) : [readAnnounced(name, resolve(project.cwd, run))]));
    return isEnough(listed);
  });
  if (report === undefined) return { ...times, passed: false, words: output, findings: [] };
  const { valid, runs, operations, missing, unknownReasons, findings = [] } = report;
  const why = valid === 'unknown' ? `, unknown: ${JSON.stringify([missing, unknownReasons])}` : '';
  return {
    ...times,
    passed: valid === true,
    words: `${runs} runs, ${operations} operations${why}`,
    findings: findings
      .flatMap(({ symptoms }) => symptoms)
      .filter(({ example }) => !example?.unrepeatable)
      .flatMap((one) => readFinding(one, project.cwd)),
  };
}
