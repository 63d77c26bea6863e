/**
 * `races -- npm test`: races the requests of tests that run the application inside their own process. Its memory cannot
 * be taken back, and its process cannot be restarted. So whatever a run leaves open is settled by another run of the
 * tests (run.ts), on fresh databases:
 *
 * - A copy may use up a rate limit, or add a call to a spy, and so fail a later test. No pair is raced twice, so the
 *   next run comes further.
 * - A test may close its application, restore a mock or drop a table before it ends. The next run pauses before that.
 * - An anomaly must occur again when its test file runs anew.
 */
import { join, resolve } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { fromHere } from '../../base/shell.ts';
import { formatList } from '../../base/words.ts';
import { PATIENT_MS, wakesSoon } from '../jobs/idle.ts';
import type { Racer } from '../racer.ts';
import { Coverage, type RecordedSelection } from '../record/coverage.ts';
import type { RecordedScene } from '../record/scenes.ts';
import { CANNOT_RUN } from '../record/senders.ts';
import type { Step } from '../record/steps.ts';
import type { Stage } from '../stage.ts';
import { sendFirstCopies } from './first-copies.ts';
import { explainRun, listNotes } from './messages.ts';
import { type RunResult, type Task, TestRun } from './run.ts';

/** Of the whole command, while it fails after copies were sent. */
const RUNS_MAX = 4;
/** A timer runs a little late, and its statement takes a moment to arrive. */
const LAG_MS = 25;
/** Enough to see a worker that polls so often that it would disturb every trial. */
const FIRST_WATCH_MS = 250;

export function searchInTests(racer: Racer, command: string): Promise<void> {
  return racer.withStage(racer.search.cluster, (stage) => new TestsSearch(racer, command).run(stage));
}

class TestsSearch {
  readonly #racer: Racer;
  readonly #command: string;
  readonly #coverage: Coverage;
  readonly #titles = new Map<string, string>();
  /** For each request that looks as if it writes: whether it has. */
  readonly #hasWritten = new Map<string, boolean>();
  readonly #pauses = new Set<string>();
  #runs = 0;
  #watchedMs = 0;

  constructor(racer: Racer, command: string) {
    this.#racer = racer;
    this.#command = command;
    this.#coverage = new Coverage(racer);
  }

  async run(stage: Stage): Promise<void> {
    const racer = this.#racer;
    const { tally } = racer;
    await racer.confirmAfter(
      this.#search(stage).finally(() => this.#coverage.report()),
      () => this.#confirm(),
    );
    if (tally.isEmpty && tally.hasDoubts) return;
    await racer.noteLimits(stage);
    const raced = new Set(tally.planned.flat());
    const idle = [...this.#hasWritten].flatMap(([name, hasWritten]) =>
      hasWritten || raced.has(name) ? [] : name,
    );
    if (idle.length > 0)
      tally.note(`Not raced, because no test made them succeed and change data: ${idle.join(', ')}.`);
  }

  async #search(stage: Stage): Promise<void> {
    const { tally, search } = this.#racer;
    const task: Task = {
      plan: (segment, own) =>
        this.#coverage.plan(segment).map((one) => ({ scene: one.scene, work: () => this.#race(own, one) })),
      onStep: (step) => this.#learn(step),
    };
    let result = await this.#runTests('running the tests', task, stage);
    if (CANNOT_RUN.includes(result.exit) && result.recorder.requests === 0)
      throw new UsageError(
        `the shell cannot find or run the tests' command; its message is in ${result.outputFile}`,
      );
    while (result.exit !== 0 && result.hasRaced && result.foreign === undefined && this.#runs < RUNS_MAX)
      result = await this.#runTests('running the tests again, because copies may have made them fail', task);
    const doubts = explainRun(result, search.settings);
    for (const doubt of doubts) tally.doubt([], doubt);
    if (result.foreign !== undefined) return;
    if (doubts.length === 0) this.#coverage.assertOnlyIsKnown();
    for (const note of listNotes(result)) tally.note(note);
    const segments = this.#coverage.reopen();
    if (segments.length === 0) return;
    for (const { end } of segments) this.#pauses.add(end);
    await this.#runTests('running some tests again, to race their requests before they end', {
      ...task,
      plan: (segment, own) => (this.#pauses.has(segment.end) ? task.plan(segment, own) : []),
      files: pickFiles(segments),
      pauses: this.#pauses,
    });
  }

  /** A file may need the data that other files leave, so the second run has them all. */
  async #confirm(): Promise<void> {
    const { findings, noise } = this.#racer;
    const isPending = ({ source }: RecordedScene): boolean =>
      findings
        .listSources()
        .flat()
        .some(({ id }) => id === source?.id);
    const repeat = async (stage: Stage, scene: RecordedScene): Promise<void> => {
      noise.forgetWords();
      await stage.enter(scene);
      await findings.confirm(stage, scene);
    };
    const isDone = (): boolean => findings.listUnconfirmed().length === 0;
    findings.postpone();
    for (const files of new Set([pickFiles(findings.listSources().map(([{ test }]) => test)), undefined])) {
      if (isDone()) return;
      await this.#runTests(
        `running ${files ? formatList(files.map(fromHere)) : 'the tests'} again, to repeat a finding`,
        {
          files,
          pauses: this.#pauses,
          tracesOrigins: true,
          plan: ({ scenes }, stage) =>
            scenes.filter(isPending).map((scene) => ({ scene, work: () => repeat(stage, scene) })),
          isDone,
        },
      );
    }
    findings.giveUp();
  }

  /** Without a stage, they get fresh databases. */
  #runTests(line: string, task: Task, stage?: Stage): Promise<RunResult> {
    const racer = this.#racer;
    const { directory, withFreshCluster, say } = racer.search;
    const outputFile = fromHere(
      join(directory, ++this.#runs === 1 ? 'tests.log' : `tests-${this.#runs}.log`),
    );
    say(stage === undefined ? line : `${line}; their output goes to ${outputFile}`);
    const coverage = task.pauses === undefined ? this.#coverage : undefined;
    const options = { ...task, racer, coverage, command: this.#command, outputFile, titles: this.#titles };
    const run = (own: Stage): Promise<RunResult> => new TestRun(own, options).run();
    return stage === undefined ? withFreshCluster((cluster) => racer.withStage(cluster, run)) : run(stage);
  }

  /** A request's timers tell whether it works after its response, so the survey need not wait and see. */
  #learn({ name, lateMs = 0, mayWrite, outcome, tables }: Step): void {
    const { lags } = this.#racer.habits;
    for (const own of [name, `another ${name}`])
      if (lateMs > 0) lags.set(own, Math.max(lateMs + LAG_MS, lags.get(own) ?? 0));
    if (mayWrite && this.#hasWritten.get(name) !== true)
      this.#hasWritten.set(name, outcome === 'ok' && tables.length > 0);
  }

  async #watchIdle(stage: Stage, ms: number): Promise<void> {
    if (ms <= this.#watchedMs) return;
    this.#watchedMs = ms;
    const isSilent = await stage.background.staysSilent(ms);
    const hasUnwatchedWorker = !this.#racer.habits.hasBackground && stage.traffic.all.some(wakesSoon);
    if (!isSilent || hasUnwatchedWorker) await stage.background.watchIdle();
  }

  async #race(stage: Stage, selection: RecordedSelection): Promise<void> {
    const racer = this.#racer;
    const { lags } = racer.habits;
    await this.#watchIdle(stage, FIRST_WATCH_MS);
    const lagsBefore = lags.size;
    await this.#coverage.race(stage, selection, (tally) =>
      sendFirstCopies(selection, { stage, tally, noise: racer.noise }),
    );
    // What looks like late work may be a worker that polls.
    if (lags.size > lagsBefore) await this.#watchIdle(stage, PATIENT_MS);
    racer.findings.postpone();
    racer.announce();
  }
}

/** Undefined if all files are needed. */
function pickFiles(all: readonly { readonly file: string }[]): string[] | undefined {
  return all.some(({ file }) => file === '') ? undefined : [...new Set(all.map(({ file }) => resolve(file)))];
}
