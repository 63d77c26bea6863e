/**
 * Does the runs of `splitbrain replay`. In the simulator, the first run gets a directory and all others stay in
 * memory. On other runtimes, each run has its own directory.
 */
import type { Runtime } from '../../cluster/cluster.ts';
import { EXIT, HarnessError } from '../../base/errors.ts';
import { CHECK_MS, decisive, recordedOf } from '../../explore/evaluate/evaluate.ts';
import type { Testbed } from '../../explore/testbed.ts';
import { compareHistories, type Earlier, requireAble } from '../../explore/replay.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { judge, simulate } from '../../explore/evaluate/simulate.ts';
import { writeRun, type WriteRunOptions, type WrittenRun } from '../../explore/evaluate/write-run.ts';
import { formatLine } from '../../history/formats/jsonl.ts';
import type { RunResults } from '../../store/results.ts';
import { createRun } from '../../run/run.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { plural } from '../../base/words.ts';
import { loadRun } from '../../store/load.ts';
import { terminalSummary } from '../../../reports/index.ts';
import { amendRun, failedChecks, keepRepro, withDiagnosis } from '../failure/follow-up.ts';
import { reporters } from '../../stock/registry.ts';
import {
  comparisonWords,
  failureWords,
  repeatedWords,
  settingsBeyond,
  shareWords,
  type RealRun,
  type Repeated,
} from './messages.ts';
import { reportRunAways } from '../common/run-away-report.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { summaryOptions } from '../common/terminal.ts';
import { exitCodeOf } from '../../cli/common/exit-code.ts';
import { verify } from '../common/determinism.ts';
import { version } from '../../base/version.ts';

/** Columns of the labels, the same as in the run's summary. */
const LABEL_WIDTH = 12;

export interface ReplayOptions {
  readonly runtime?: string;
  readonly times?: string;
  readonly trace?: boolean;
  readonly verifyDeterminism?: boolean;
  readonly debug?: boolean;
  readonly breakAt?: string;
  readonly debugPort?: string;
  readonly out: string;
  readonly json?: boolean;
}

export interface Replay {
  readonly earlier: Earlier;
  readonly testbed: Testbed;
  readonly runtime: Runtime;
  readonly times: number;
  readonly options: ReplayOptions;
  readonly watch: Watch;
}

/** The verdict of a run, and the checks that failed in it. */
interface Judged {
  readonly valid: RunResults['valid'];
  readonly failed: readonly string[];
}

function briefly({ valid, checks }: Pick<RunResults, 'valid' | 'checks'>): Judged {
  return { valid, failed: failedChecks(checks) };
}

const say = (text: string): void => {
  process.stdout.write(`${text}\n`);
};

/** Repeats the run in the simulator. Returns the exit code. */
export async function replaySimulated(replay: Replay): Promise<number> {
  const { earlier, options, times, watch } = replay;
  const trace = options.trace === true;
  if (options.verifyDeterminism === true) {
    await verify(earlier.scenario, replay.testbed, watch);
    if (watch.signal.aborted) return EXIT.unknown;
  }
  const command = earlier.command ?? `npx splitbrain replay ${quoted(fromHere(earlier.path))}`;
  const first = await write(replay, earlier.scenario, { trace, command });
  // An interrupted run cannot be compared with the recorded one.
  const cut = watch.signal.aborted;
  const comparison =
    cut || earlier.history === undefined ? undefined : compareHistories(earlier, first.record.history);
  const judged = [briefly(first.record.results)];
  const repeated = times === 1 || cut ? undefined : await repeat(replay, first, judged);
  // With another history the code has changed, and the experiments of then say nothing about it.
  const diagnosis = comparison?.same === true ? earlier.diagnosis : undefined;
  const run = await withOthers(withDiagnosis(first, diagnosis), earlier, judged.slice(1));
  const { record } = run;
  const verdicts = judged.map(({ valid }) => valid);
  if (options.json === true) {
    sayJson(run, { comparison, repeated });
  } else {
    const { directory } = run;
    say(terminalSummary(record, summaryOptions(directory)));
    if (comparison !== undefined) sayLabelled('Replay', comparisonWords(comparison, earlier));
    const found = decisive(record.results, false);
    if (earlier.failure !== undefined && !cut) sayLabelled('Failure', failureWords(earlier.failure, found));
    if (repeated !== undefined) sayLabelled('Repeated', repeatedWords(repeated));
  }
  if (watch.signal.aborted) verdicts.push('unknown');
  return exitCodeOf(verdicts, !watch.signal.aborted && record.results.harnessProblems.length > 0);
}

/** Adds to a failing run's reports the shrunk repro, and how the earlier run and the other repetitions ended. */
function withOthers(
  run: WrittenRun,
  { failure, repro }: Earlier,
  others: readonly Judged[],
): Promise<WrittenRun> {
  if (repro?.shrunk !== undefined && repro.failure.kind === decisive(run.record.results, false)?.kind)
    keepRepro(run.directory, repro);
  // Count the earlier run only if it failed. If it passed, it may have run different code.
  const before = failure === undefined ? [] : [[failure.kind]];
  return amendRun(run, [...before, ...others.map(({ failed }) => failed)]);
}

/** Does the other runs in memory, and adds them to `judged`. */
async function repeat(
  { earlier, testbed, times, watch }: Replay,
  first: WrittenRun,
  judged: Judged[],
): Promise<Repeated> {
  const textOf = (history: WrittenRun['record']['history']): string => history.map(formatLine).join('');
  const text = textOf(first.record.history);
  let same = true;
  const stopped = (): boolean => watch.signal.aborted;
  watch.observer.phase(`the same in memory, ${times - 1} times`);
  while (judged.length < times && !stopped()) {
    const run = await simulate(earlier.scenario, testbed, { signal: watch.signal });
    if (stopped()) break;
    judged.push(briefly(await judge(run, testbed, CHECK_MS)));
    same &&= textOf(run.history) === text;
  }
  return { runs: judged.length, failed: judged.filter(({ valid }) => valid === false).length, same };
}

/** Does the same operations and faults on another runtime. Returns the exit code. */
export async function replayElsewhere(replay: Replay): Promise<number> {
  const { earlier, testbed, runtime, times, options, watch } = replay;
  requireAble(earlier, testbed, runtime);
  const scenario = await written(replay);
  const fails =
    earlier.file === earlier.path && earlier.runtime === runtime.name ? earlier.repro?.fails : undefined;
  if (fails !== undefined)
    process.stderr.write(
      `note: when it was shrunk, it failed in ${fails.times} of ${plural(fails.of, 'run')}\n`,
    );
  const runs: RealRun[] = [];
  const judged = new Map<string, Judged>();
  let harnessFailed = false;
  const stopped = (): boolean => watch.signal.aborted;
  while (runs.length < times && !harnessFailed && !stopped()) {
    try {
      const run = await write(replay, scenario, {
        runtime,
        command: `npx splitbrain replay ${quoted(fromHere(earlier.path))} --runtime ${runtime.name} --times ${times}`,
      });
      if (stopped()) break;
      runs.push(sayRun(run, runs.length + 1, replay));
      judged.set(run.directory, briefly(run.record.results));
    } catch (error) {
      if (!(error instanceof HarnessError)) throw error;
      process.stderr.write(`splitbrain: ${error.message}\n`);
      harnessFailed = true;
    }
  }
  for (const [directory, own] of judged) {
    const others = [...judged.values()].filter((other) => other !== own);
    if (own.valid === false)
      await withOthers({ directory, record: await loadRun(directory) }, earlier, others);
  }
  if (options.json !== true) say(shareWords(earlier.failure, runs, runtime.name));
  const verdicts = runs.map(({ valid }) => valid);
  return watch.signal.aborted
    ? exitCodeOf([...verdicts, 'unknown'], false)
    : exitCodeOf(verdicts, harnessFailed);
}

/** The scenario with an explicit list of operations. Prints which settings the runtime ignores. */
async function written({ earlier, testbed, runtime, watch }: Replay): Promise<Scenario> {
  const { scenario } = earlier;
  const beyond = settingsBeyond(scenario.settings);
  if (beyond.length > 0) {
    process.stderr.write(
      `note: ${runtime.name} has a real network and real disks, so it ignores these settings of the simulator: ` +
        `${beyond.join(', ')}\n`,
    );
  }
  // An outside system cannot be simulated, so its workload generates the operations again from the seed.
  if (scenario.operations !== undefined || testbed.target.system !== undefined) return scenario;
  watch.observer.phase('simulating it once, to know each operation and its time');
  return recordedOf(await simulate(scenario, testbed, { signal: watch.signal }));
}

function sayRun(run: WrittenRun, number: number, { times, runtime, options }: Replay): RealRun {
  const { valid, summary } = run.record.results;
  const failure = decisive(run.record.results, false);
  const word = { true: 'PASS', false: 'FAIL', unknown: 'UNKNOWN' }[`${valid}`];
  if (options.json === true) sayJson(run, { number, runtime: runtime.name });
  else {
    const of = `run ${number} of ${times}`.padEnd(LABEL_WIDTH + 4);
    say(`${of}${word.padEnd(9)}${(failure?.kind ?? '').padEnd(16)}${run.directory}`);
    if (valid === 'unknown') say(`${' '.repeat(of.length)}${summary}`);
  }
  return { valid, ...(failure === undefined ? {} : { failure }) };
}

function write(
  { earlier, testbed, options, watch }: Replay,
  scenario: Scenario,
  more: Partial<WriteRunOptions>,
): Promise<WrittenRun> {
  const run = createRun(options.out, testbed.target.name, scenario.seed);
  reportRunAways(run.directory);
  return writeRun(scenario, testbed, {
    run,
    store: options.out,
    version: version(),
    reporters,
    ...(earlier.asked === undefined ? {} : { asked: earlier.asked }),
    ...watch,
    ...more,
  }).finally(() => watch.observer.end());
}

export function sayLabelled(label: string, lines: readonly string[]): void {
  for (const [place, line] of lines.entries()) say((place === 0 ? label : '').padEnd(LABEL_WIDTH) + line);
}

function sayJson({ directory, record }: WrittenRun, replay: object): void {
  say(JSON.stringify({ directory, plan: record.plan, results: record.results, replay }));
}
