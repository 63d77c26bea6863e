/**
 * Starts the runs of the user's tests. Each gets its own log file, and each but the first gets fresh databases. A run
 * ends early if a copy leaks a transaction, which takes a connection from the application's pool for good. It is then
 * repeated without the route that has leaked.
 */
import { join } from 'node:path';
import { fromHere } from '../../../base/shell.ts';
import type { AppSession } from '../../execution/app-session.ts';
import type { SearchContext } from '../../search/context.ts';
import type { PairCoverage } from '../record/coverage.ts';
import type { Sample } from './derived/sample.ts';
import type { RunPlan } from './run-plan.ts';
import { type RunOptions, type RunResult, TestRun } from './run.ts';

interface TestRunsOptions extends Pick<RunOptions, 'command' | 'onRequest'> {
  readonly coverage: PairCoverage;
  readonly onStart: () => void;
}

export class TestRuns {
  readonly #search: SearchContext;
  readonly #options: TestRunsOptions;
  /** `RunOptions` explains this set and the map below. */
  readonly #pauses = new Set<string>();
  readonly #titlesBySegmentEnd = new Map<string, string>();
  #count = 0;

  constructor(search: SearchContext, options: TestRunsOptions) {
    this.#search = search;
    this.#options = options;
  }

  get count(): number {
    return this.#count;
  }

  /** Makes all later runs race the segments with these `Segment.end`s at their last request, before their test ends. */
  addPauses(segmentEnds: Iterable<string>): void {
    for (const end of segmentEnds) this.#pauses.add(end);
  }

  /**
   * Runs the tests, and runs them again whenever a new leak has cut the run short. Returns the last run's result.
   *
   * @param announcement the line that tells the user why the tests run
   * @param firstSession the databases that the search has started with. Only its first run passes them.
   */
  async run(announcement: string, plan: RunPlan, firstSession?: AppSession): Promise<RunResult> {
    const { findings, fileWriters } = this.#search;
    // The reruns are finite, because each requires a discovery: a leaking route, a confirmed finding, or a route that
    // changes files (stopping its copy may have caused the leak).
    const countDiscoveries = (): number =>
      findings.leakingRoutes.size + findings.confirmed.length + fileWriters.exclusionReasons.size;
    const discoveriesBefore = countDiscoveries();
    const result = await this.#runOnce(announcement, plan, firstSession);
    const hasNewLeak = result.hasLeaked && countDiscoveries() > discoveriesBefore;
    if (!hasNewLeak || plan.isDone?.() === true) return result;
    return this.run('running the tests again, because a request has left a transaction open', plan);
  }

  #runOnce(announcement: string, plan: RunPlan, firstSession: AppSession | undefined): Promise<RunResult> {
    const search = this.#search;
    const { directory, withFreshCluster, say } = search.options;
    const { command, coverage, onStart } = this.#options;
    this.#count++;
    const logName = this.#count === 1 ? 'tests.log' : `tests-${this.#count}.log`;
    const outputFile = fromHere(join(directory, logName));
    search.firstTestRun ??= { requests: 0, outputFile };
    say(firstSession === undefined ? announcement : `${announcement}; their output goes to ${outputFile}`);
    const options: RunOptions = {
      ...plan,
      search,
      command,
      outputFile,
      pauses: this.#pauses,
      titlesBySegmentEnd: this.#titlesBySegmentEnd,
      coverage: plan.isRevisit ? undefined : coverage,
      onRequest: (sample) => this.#noteRequest(sample),
    };
    onStart();
    const runIn = (session: AppSession): Promise<RunResult> => new TestRun(session, options).run();
    if (firstSession !== undefined) return runIn(firstSession);
    return withFreshCluster((cluster) => search.withSession(cluster, runIn));
  }

  /** If the search is interrupted or runs out of time, its report says how many requests the first run has sent. */
  #noteRequest(sample: Sample): void {
    const { firstTestRun } = this.#search;
    if (this.#count === 1 && firstTestRun !== undefined) firstTestRun.requests++;
    this.#options.onRequest(sample);
  }
}
