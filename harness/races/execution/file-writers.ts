/**
 * Tracks the recorded routes that change files or SQLite. An undo cannot restore those, so such a route gets no further
 * copies, and the search cannot pass. The `FileWatch` of project/files reports the changes, and stops those of copies.
 *
 * The watch's phase says whether it is `reporting` changes, is `stopping` them, or does neither (`none`).
 * Only the preload script can tell which copy has made a change. Other changes are attributed to the latest requests.
 */
import { fromHere } from '../../base/shell.ts';
import { sleep } from '../../base/time.ts';
import { findBarrierObstacle } from '../../project/barrier/barrier.ts';
import type { FileWatch } from '../../project/files/watch.ts';
import { toRouteName } from '../observation/observation.ts';
import { LATE_WORK_WAIT_MS } from '../profile/lags.ts';

/** A request of the trial was kept from changing a file, so the trial shows nothing about the application. */
export class StoppedCopy extends Error {}

/** Without the barrier, changes are found by scanning the project's folders, which is too slow to do always. */
const SCANS_PER_ROUTE_MAX = 3;
const REMEDY = 'Keep such files in the temporary folder, or pass --allow with a path that copies may change';
/** Each reason continues the sentence "POST /orders was not raced: …". */
const REASONS = {
  changedByOriginal: (file: string) => `it changes \`${file}\`, which splitbrain cannot restore. ${REMEDY}`,
  stoppedCopy: (file: string) =>
    `a copy was stopped from changing \`${file}\`, which splitbrain cannot restore. ${REMEDY}`,
  unguardedFile: (file: string) =>
    `without the barrier, nothing keeps copies from changing \`${file}\`. ${REMEDY}`,
  unguardedInstance: (node: string) =>
    `without the barrier, only Node processes can be kept from changing your files, and ${node} has another. ` +
    'Use --runtime docker, or pass --allow ./ if copies may change any file',
};

/** Returns why copies could change files unnoticed, or undefined if the barrier or the preload script stops them. */
async function explainMissingGuard(watch: FileWatch | undefined): Promise<string | undefined> {
  if (watch === undefined || (await findBarrierObstacle()) === undefined) return undefined;
  const node = await watch.findUnguardedInstance();
  if (node !== undefined) return REASONS.unguardedInstance(node);
  const file = await watch.findUnguardedFile();
  return file === undefined ? undefined : REASONS.unguardedFile(fromHere(file));
}

export class FileWriters {
  /** Why each route gets no copies. */
  readonly exclusionReasons = new Map<string, string>();
  readonly #routesByRequest = new Map<string, string>();
  readonly #scanCountsByRoute = new Map<string, number>();
  #watch: FileWatch | undefined;
  #latestRoutes: readonly string[] = [];
  #isGuarding = false;
  /** If defined, no copy at all may be sent. */
  #missingGuardReason: string | undefined;
  /** When a change was last stopped, by `performance.now()`. */
  #lastStopMs = -Infinity;

  get latestRoutes(): readonly string[] {
    return this.#latestRoutes;
  }

  /** Call it for each start of the application. Without a watch, nothing is guarded. */
  setWatch(watch: FileWatch | undefined): void {
    this.#processReports();
    this.#watch = watch;
    this.#latestRoutes = [];
    this.#isGuarding = false;
  }

  /** Notes that the derived request with this name goes to this route. */
  addVariant(request: string, route: string): void {
    this.#routesByRequest.set(request, route);
  }

  toRoute(request: string): string {
    return this.#routesByRequest.get(request) ?? toRouteName(request);
  }

  readonly isExcluded = (request: string): boolean => this.exclusionReasons.has(this.toRoute(request));

  /** Does the work that records one request, and notes what the request changes. */
  async whileRecording<Recorded extends { readonly name: string; readonly mayWrite: boolean }>(
    record: () => Promise<Recorded>,
  ): Promise<Recorded> {
    const watch = this.#watch;
    this.#processReports();
    watch?.setPhase('reporting');
    const hasBarrier = (await findBarrierObstacle()) === undefined;
    const scanForChange = hasBarrier ? undefined : watch?.prepareSearch();
    const recorded = await record();
    // If the processes do nothing but serve requests, the watch stays on, so that it also sees the request's late work.
    if (watch?.hasOnlyRequests === false) watch.setPhase('none');
    this.#latestRoutes = [recorded.name];
    this.#processReports();
    if (scanForChange !== undefined && recorded.mayWrite) this.#scanProject(recorded.name, scanForChange);
    return recorded;
  }

  /**
   * Stops changes to files during the work. If the work throws, that stays so, because a copy may still be running.
   * With `isLast`, it stays so in any case, because no test needs the application afterwards.
   */
  async whileSendingCopies(work: () => Promise<void>, { isLast = false } = {}): Promise<void> {
    const watch = this.#watch;
    this.#missingGuardReason = await explainMissingGuard(watch);
    watch?.setPhase('stopping');
    this.#isGuarding = true;
    await work();
    this.#processReports();
    if (isLast) return;
    // Earlier copies may have enqueued jobs that would make the same change, so the guards wait for those.
    const remainingMs = this.#lastStopMs + LATE_WORK_WAIT_MS - performance.now();
    if (remainingMs > 0) await sleep(remainingMs);
    this.#isGuarding = false;
    watch?.setPhase('none');
    this.#processReports();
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
    this.#processReports();
    const routes = requests.map((request) => this.toRoute(request));
    this.#latestRoutes = routes;
    if (this.#missingGuardReason !== undefined) {
      this.#exclude(routes, this.#missingGuardReason);
      throw new StoppedCopy();
    }
    const result = await runTrial();
    const blamedRoutes = this.#processReports();
    if (blamedRoutes.some((route) => routes.includes(route))) throw new StoppedCopy();
    return result;
  }

  #scanProject(route: string, scanForChange: () => string | undefined): void {
    const count = this.#scanCountsByRoute.get(route) ?? 0;
    if (count === SCANS_PER_ROUTE_MAX || this.exclusionReasons.has(route)) return;
    this.#scanCountsByRoute.set(route, count + 1);
    const path = scanForChange();
    if (path !== undefined) this.#exclude([route], REASONS.changedByOriginal(fromHere(path)));
  }

  /** Takes the watch's new reports, and returns the routes to which their changes are attributed. */
  #processReports(): string[] {
    const blamedRoutes: string[] = [];
    for (const { path, isStopped, routes = this.#latestRoutes } of this.#watch?.takeReports() ?? []) {
      if (isStopped) this.#lastStopMs = performance.now();
      const explain = isStopped ? REASONS.stoppedCopy : REASONS.changedByOriginal;
      this.#exclude(routes, explain(fromHere(path)));
      blamedRoutes.push(...routes);
    }
    return blamedRoutes;
  }

  #exclude(routes: readonly string[], reason: string): void {
    for (const route of routes)
      if (!this.exclusionReasons.has(route)) this.exclusionReasons.set(route, reason);
  }
}
