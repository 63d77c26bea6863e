/** The search over the target's own `requests`: one starting state, which a second cluster can make again. */
import assert from 'node:assert/strict';
import { HarnessError, UsageError } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { CREDENTIALS } from '../history/external/background.ts';
import type { Racer } from './racer.ts';
import type { Scene } from './requests.ts';
import { assertKnown, selectTrials } from './selection.ts';
import { prepareRequests } from './send.ts';
import type { Stage } from './stage.ts';

/** The least time that `requests` gets. */
const PREPARE_MS = 120_000;
/** Fresh starts take at most one part of the time in this many, except for the first and the last. */
const CONFIRM_SHARE = 6;

export class WrittenSearch {
  readonly #racer: Racer;
  #confirmAfterMs = 0;
  /** If not, a fresh start is a restart of the instances. */
  #startsBeside = true;

  constructor(racer: Racer) {
    this.#racer = racer;
  }

  run(): Promise<void> {
    const racer = this.#racer;
    const { cluster, settings, say } = racer.search;
    return this.#withWritten(cluster, true, async (stage, scene) => {
      assertKnown(Object.keys(scene.requests), settings);
      const selection = selectTrials(scene, settings);
      racer.tally.plan(selection.pairs, selection.breaks);
      const repeat = (): Promise<void> => this.#confirm(stage, scene);
      const confirmIfDue = async (): Promise<void> => {
        // A restart in the middle of a scene could end the sessions that it needs.
        const isDue = this.#startsBeside && performance.now() > this.#confirmAfterMs;
        if (isDue && racer.findings.listUnconfirmed('failure').length > 0) await racer.confirm(repeat);
      };
      say('running each request alone', 'routine');
      await racer.confirmAfter(racer.searchScene(stage, selection, racer.tally, confirmIfDue), repeat);
      await racer.noteLimits(stage);
    });
  }

  /** Runs the target's `requests` on a cluster that has just started. */
  async #withWritten(
    cluster: Cluster,
    isFirst: boolean,
    work: (stage: Stage, scene: Scene) => Promise<void>,
  ): Promise<void> {
    const { requests: prepare, timeoutMs, say } = this.#racer.search;
    assert(
      prepare !== undefined && cluster.system !== undefined,
      'the target is an application with requests',
    );
    if (isFirst) say('making the starting state', 'routine');
    const { requests, successes } = await prepareRequests(
      prepare,
      cluster.system,
      Math.max(PREPARE_MS, timeoutMs),
    );
    await this.#racer.withStage(cluster, async (stage) => {
      await (isFirst
        ? stage.background.watchIdle()
        : stage.background.letStateAge().then(() => stage.background.awaitCalm()));
      const names = Object.keys(requests);
      const pairs = names.flatMap((first, at) => names.slice(at).map((second) => [first, second] as const));
      const scene = { start: await stage.log.mark(), requests, pairs };
      const violation = (await stage.enter(scene, successes)).at(0);
      if (violation !== undefined)
        throw new UsageError(
          `the invariant "${violation.invariant}": it is violated in the starting state, ` +
            `by ${JSON.stringify(violation.rows[0])}`,
        );
      await work(stage, scene);
    });
  }

  async #confirm(stage: Stage, scene: Scene): Promise<void> {
    const begunMs = performance.now();
    this.#startsBeside &&= await this.#confirmBeside();
    if (!this.#startsBeside) {
      await stage.restart();
      await this.#racer.findings.confirm(stage, scene);
    }
    this.#confirmAfterMs = begunMs + CONFIRM_SHARE * (performance.now() - begunMs);
  }

  /** Returns false if a second cluster cannot start beside the first, as when the application has a fixed port. */
  async #confirmBeside(): Promise<boolean> {
    const { withFreshCluster, onCredentials, signal } = this.#racer.search;
    const start = { hasSucceeded: false };
    await withFreshCluster(async (cluster) => {
      start.hasSucceeded = true;
      cluster.system?.listen?.(({ f, value }) => {
        if (f === CREDENTIALS) onCredentials((value as { secret: string[] }).secret);
      });
      await this.#withWritten(cluster, false, (fresh, scene) => this.#racer.findings.confirm(fresh, scene));
    }).catch((error: unknown) => {
      if (start.hasSucceeded || signal.aborted || !(error instanceof HarnessError)) throw error;
      this.#racer.tally.note(
        `Findings were repeated after a restart of the instances, because ${error.message}`,
      );
    });
    return start.hasSucceeded;
  }
}
