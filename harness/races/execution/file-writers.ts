/**
 * Knows the recorded routes that change files or SQLite. No undo reaches those changes, so such a route gets no further
 * copies, and the search cannot pass. The guards of project/files report and stop the changes.
 *
 * Only the preloaded script can tell which copy has made a change. Any other change is blamed on the *suspects*: the
 * requests that were sent last.
 */
import { fromHere } from '../../base/shell.ts';
import { sleep } from '../../base/time.ts';
import { findBarrierObstacle } from '../../project/barrier/barrier.ts';
import type { FileWatch } from '../../project/files/watch.ts';
import { toRouteName } from '../observation/observation.ts';
import { LATE_WORK_WAIT_MS } from '../profile/lags.ts';

/** A request of the trial may not change files, so the trial shows nothing about the application. */
export class StoppedCopy extends Error {}

/** A search of the project takes milliseconds, so their number is limited for each route. */
const SEARCHES_PER_ROUTE_MAX = 3;
const REMEDY = 'Keep such files in the temporary folder, or pass --allow with a path that copies may change';
/** Each reason continues the sentence "POST /orders was not raced: …". */
const REASONS = {
  original: (file: string) => `it changes \`${file}\`, which splitbrain cannot restore. ${REMEDY}`,
  copy: (file: string) =>
    `a copy was stopped from changing \`${file}\`, which splitbrain cannot restore. ${REMEDY}`,
  file: (file: string) => `without the barrier, nothing keeps copies from changing \`${file}\`. ${REMEDY}`,
  instance: (node: string) =>
    `without the barrier, only Node processes can be kept from changing your files, and ${node} has another. ` +
    'Use --runtime docker, or pass --allow ./ if copies may change any file',
};

async function explainMissingGuard(watch: FileWatch | undefined): Promise<string | undefined> {
  if (watch === undefined || (await findBarrierObstacle()) === undefined) return undefined;
  const node = await watch.findUnguardedInstance();
  if (node !== undefined) return REASONS.instance(node);
  const file = await watch.findUnguardedFile();
  return file === undefined ? undefined : REASONS.file(fromHere(file));
}

/** One object serves a whole search. */
export class FileWriters {
  /** Why each route gets no copies. */
  readonly reasons = new Map<string, string>();
  readonly #routesByRequest = new Map<string, string>();
  readonly #searchCounts = new Map<string, number>();
  #watch: FileWatch | undefined;
  #suspects: readonly string[] = [];
  #isGuarding = false;
  /** Why no copy at all may be sent. */
  #missingGuard: string | undefined;
  /** When a change was last stopped, by `performance.now()`. */
  #lastStopMs = -Infinity;

  get suspects(): readonly string[] {
    return this.#suspects;
  }

  /** Call it for each start of the application. Without a watch, nothing is guarded. */
  use(watch: FileWatch | undefined): void {
    this.#readReports();
    this.#watch = watch;
    this.#suspects = [];
    this.#isGuarding = false;
  }

  /** For a request that is made from a recorded request, and has a name of its own. */
  addVariant(request: string, route: string): void {
    this.#routesByRequest.set(request, route);
  }

  toRoute(request: string): string {
    return this.#routesByRequest.get(request) ?? toRouteName(request);
  }

  readonly has = (request: string): boolean => this.reasons.has(this.toRoute(request));

  /** Does the work that records one request, and notes what the request changes. */
  async observe<Recorded extends { readonly name: string; readonly mayWrite: boolean }>(
    record: () => Promise<Recorded>,
  ): Promise<Recorded> {
    const watch = this.#watch;
    this.#readReports();
    watch?.setPhase('reporting');
    const search = (await findBarrierObstacle()) === undefined ? undefined : watch?.prepareSearch();
    const recorded = await record();
    // Otherwise the phase stays, so that the request's late work is seen too.
    if (watch?.hasOnlyRequests === false) watch.setPhase('none');
    this.#suspects = [recorded.name];
    this.#readReports();
    if (search !== undefined && recorded.mayWrite) this.#searchProject(recorded.name, search);
    return recorded;
  }

  /**
   * Does work that sends copies. If the work throws, the guards stay on, because a copy may still be running. With
   * `isLast`, they stay on in any case, because no test needs the application afterwards.
   */
  async guard(work: () => Promise<void>, { isLast = false } = {}): Promise<void> {
    const watch = this.#watch;
    this.#missingGuard = await explainMissingGuard(watch);
    watch?.setPhase('stopping');
    this.#isGuarding = true;
    await work();
    this.#readReports();
    if (isLast) return;
    // The copies before the stop may have left the same work in a queue.
    const remainingMs = this.#lastStopMs + LATE_WORK_WAIT_MS - performance.now();
    if (remainingMs > 0) await sleep(remainingMs);
    this.#isGuarding = false;
    watch?.setPhase('none');
    this.#readReports();
  }

  /** A program may change files as it starts, such as its pid file. */
  async whileStarting(nodes: readonly string[], start: () => Promise<void>): Promise<void> {
    if (!this.#isGuarding) return start();
    this.#watch?.setPhase('none', nodes);
    await start().finally(() => this.#watch?.setPhase('stopping', nodes));
  }

  /** Runs a trial. Throws StoppedCopy if one of its requests has tried a change. */
  async checkTrial<Result>(requests: readonly string[], runTrial: () => Promise<Result>): Promise<Result> {
    if (!this.#isGuarding) return runTrial();
    this.#readReports();
    const routes = requests.map((request) => this.toRoute(request));
    this.#suspects = routes;
    if (this.#missingGuard !== undefined) {
      this.#blame(routes, this.#missingGuard);
      throw new StoppedCopy();
    }
    const result = await runTrial();
    if (this.#readReports().some((route) => routes.includes(route))) throw new StoppedCopy();
    return result;
  }

  #searchProject(route: string, search: () => string | undefined): void {
    const count = this.#searchCounts.get(route) ?? 0;
    if (count === SEARCHES_PER_ROUTE_MAX || this.reasons.has(route)) return;
    this.#searchCounts.set(route, count + 1);
    const path = search();
    if (path !== undefined) this.#blame([route], REASONS.original(fromHere(path)));
  }

  /** Returns the routes that get the blame. */
  #readReports(): string[] {
    return (this.#watch?.takeReports() ?? []).flatMap(({ path, isStopped, routes = this.#suspects }) => {
      if (isStopped) this.#lastStopMs = performance.now();
      this.#blame(routes, REASONS[isStopped ? 'copy' : 'original'](fromHere(path)));
      return routes;
    });
  }

  #blame(routes: readonly string[], reason: string): void {
    for (const route of routes) if (!this.reasons.has(route)) this.reasons.set(route, reason);
  }
}
