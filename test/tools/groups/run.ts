/**
 * Runs groups of `.mocharc.js` and prints one total. Mocha's own command cannot do that for groups that need different
 * numbers of jobs. A failing group does not stop the later ones. plan.ts reads the arguments.
 */
import { relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import Mocha from 'mocha';
import { FULL_TAG, SIZE_VARIABLE } from '../../support/size.ts';
import { parseSkipReason } from '../../support/skip.ts';
import { V8_FLAGS } from './v8-flags.ts';
import { recordCpuTimes } from './cpu-times.ts';
import { type Plan, type PlannedGroup, planRun } from './plan.ts';
import { Progress } from './progress.ts';
import { GroupTiming } from './timing.ts';
import { assignWorkers } from './workers.ts';

const { default: options, ...config } = await import(pathToFileURL('.mocharc.js').href);
const plan = readPlan();
const { Base } = Mocha.reporters;
const FIRST_LINES = 15;

const total = { passed: 0, failed: 0 };
const skipped: Mocha.Test[] = [];
let progress: Progress;

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const findFile = (test: Mocha.Test, error?: { file?: string }): string =>
  relative('.', test.file ?? error?.file ?? '.');
const hasBailed = (): boolean => plan.bails && total.failed > 0;
const formatElapsed = (): string => `${Math.round(process.uptime())} s`;
const formatTotal = (): string => `${total.passed} passed, ${total.failed} failed, ${skipped.length} skipped`;

/** Prints the start of a failure at once, in case the log is cut short, and the rest when the group ends. */
class QuietReporter extends Base {
  constructor(runner: Mocha.Runner) {
    super(runner);
    runner.on('pass', () => total.passed++);
    runner.on('pending', (test) => skipped.push(test));
    runner.on('fail', (test, error) => {
      total.failed++;
      progress.clear();
      print(`  FAIL ${findFile(test, error)}: ${test.fullTitle()}`);
      for (const line of String(error.message).split('\n', FIRST_LINES)) print(`       ${line}`);
    });
  }

  done(_failures: number, callback: () => void): void {
    progress.end();
    if (this.failures.length > 0) Base.list(this.failures);
    callback();
  }
}

function readPlan(): Plan {
  try {
    return planRun(process.argv.slice(2), config);
  } catch (error) {
    process.stderr.write(`${error.message}\n`);
    process.exit(1);
  }
}

async function runGroup({ name, batches, jobs }: PlannedGroup): Promise<void> {
  const files = batches.flat();
  print(`[${formatElapsed()}] ${name}: ${files.length} files`);
  const filter = plan.size === 'quick' && { fgrep: FULL_TAG, invert: true };
  // Even a single job gets a worker process, so that no test can end this one.
  const mocha = new Mocha({ ...options, ...filter, jobs, reporter: QuietReporter }).parallelMode(true);
  for (const file of files) mocha.addFile(resolve(file));
  const timing = new GroupTiming();
  progress = new Progress(
    process.stdout,
    () => `[${formatElapsed()}] ${name}: ${timing.endedFiles} of ${files.length} files; ${formatTotal()}`,
  );
  assignWorkers(batches, jobs, timing, hasBailed);
  await new Promise((done) => {
    const note = (test: Mocha.Runnable): void => timing.noteTest(test.fullTitle(), test.duration);
    mocha.run(done).on('test end', note).on('hook end', note);
  });
  for (const line of timing.describe()) print(line);
  if (plan.recordTo !== undefined && !hasBailed()) recordCpuTimes(plan.recordTo, timing.cpuTimes);
}

function printSummary(): void {
  const byReason = Map.groupBy(skipped, ({ title }) => parseSkipReason(title) ?? 'no reason given');
  for (const [reason, tests] of byReason) {
    print(`\n${tests.length} skipped: ${reason}`);
    for (const file of new Set(tests.map((test) => test.file))) print(`  ${relative('.', file)}`);
  }
  print(`\n${formatTotal()} (${formatElapsed()})`);
}

// The workers, and the commands that they start, then compile each source only once.
process.env.NODE_COMPILE_CACHE = resolve('node_modules/.cache/node');
// Workers inherit these flags. The coverage tool, which has unit tests, uses an experimental API.
process.execArgv.push('--disable-warning=ExperimentalWarning', ...V8_FLAGS);

process.env[SIZE_VARIABLE] = plan.size;

for (const group of plan.groups) if (!hasBailed()) await runGroup(group);
process.exitCode = total.failed === 0 && total.passed > 0 ? 0 : 1;
printSummary();
