/**
 * Follows a job until every shard has ended, then deletes it. One loop asks the cluster about job and pods each second.
 * It goes on while the job is deleted, because the pods send their last results then. Every wait has a limit.
 */
import { join } from 'node:path';
import { HarnessError, UsageError } from '../../../base/errors.ts';
import { plural } from '../../../base/words.ts';
import { quoted } from '../../../base/shell.ts';
import { formatDuration, sleep } from '../../../base/time.ts';
import { Attempt } from './attempt.ts';
import type { JournalLine } from './frames.ts';
import type { Kubectl } from '../../../platform/kubectl.ts';
import { GRACE_SECONDS, REPLACEMENTS_MAX } from './manifest.ts';
import { type JobState, fetchJobState, fetchLastWarning } from './status.ts';

const POLL_MS = 1000;
/** How long an error may keep pods from starting. Registries and admission hooks have brief failures. */
const ERROR_MS_MAX = 30_000;
/** After this long without pods, look for the reason in the job's events. */
const NO_PODS_MS = 3000;
const REMOVAL_MS_MAX = (GRACE_SECONDS + 30) * 1000;

const IMAGE_REMEDY = 'Check --image, push the image, or add imagePullSecrets with --pod-template';
const TEMPLATE_REMEDY = 'Adapt the pods to your cluster with --pod-template';
/** Remedies for errors that waiting does not fix, by Kubernetes's reason code. */
const REMEDIES: Readonly<Partial<Record<string, string>>> = {
  ErrImagePull: IMAGE_REMEDY,
  ImagePullBackOff: IMAGE_REMEDY,
  ErrImageNeverPull: IMAGE_REMEDY,
  InvalidImageName: IMAGE_REMEDY,
  CreateContainerConfigError: TEMPLATE_REMEDY,
  CreateContainerError: TEMPLATE_REMEDY,
  FailedCreate: TEMPLATE_REMEDY,
};

export interface FollowOptions {
  readonly kubectl: Kubectl;
  readonly name: string;
  readonly shards: number;
  /** The directory in which each pod gets a store. */
  readonly directory: string;
  /** The longest time without a running pod, and the longest time without an answer from the cluster. */
  readonly startTimeoutMs: number;
  readonly deadlineMs: number;
  /** Why the journal with this header comes from other code than the submitter's; undefined if it does not. */
  readonly whyForeign: (header: JournalLine) => string | undefined;
  readonly say: (line: string) => void;
  readonly pollMs?: number | undefined;
}

interface Obstacle {
  readonly name: string;
  readonly reason?: string | undefined;
  readonly message?: string | undefined;
}

export class Follower {
  /** A sentence for each pod that was ended from outside. */
  readonly disruptions: string[] = [];
  readonly #job: FollowOptions;
  readonly #attempts = new Map<string, Attempt>();
  readonly #reported = new Set<Attempt>();
  readonly #begun = performance.now();
  #lastResponseAt = this.#begun;
  #lastRunningAt = this.#begun;
  /** The last time when no error in REMEDIES kept the pods from starting. */
  #lastErrorFreeAt = this.#begun;
  #obstacle: Obstacle | undefined;
  #pollError: string | undefined;
  #isRemoving = false;

  constructor(job: FollowOptions) {
    this.#job = job;
  }

  get attempts(): readonly Attempt[] {
    return [...this.#attempts.values()];
  }

  /** How the pods' code differs from the submitter's; undefined if it does not. */
  get imageMismatch(): string | undefined {
    const headers = this.attempts.flatMap(({ receiver }) => receiver.header ?? []);
    return headers.map(this.#job.whyForeign).find((why) => why !== undefined);
  }

  /**
   * Resolves when every shard has ended, the image proves to be the wrong one, or the signal aborts.
   * Rejects if the job cannot go on.
   */
  async follow(signal: AbortSignal): Promise<void> {
    const { name, shards, deadlineMs, startTimeoutMs, pollMs = POLL_MS } = this.#job;
    while (!signal.aborted) {
      await sleep(pollMs, signal);
      const state = await this.#poll();
      if (this.#endedShardCount === shards || this.imageMismatch !== undefined) return;
      if (state === undefined) {
        if (performance.now() - this.#lastResponseAt < startTimeoutMs) continue;
        throw new HarnessError(`the cluster has stopped responding: ${this.#pollError ?? ''}`);
      }
      if (!state.exists) throw new HarnessError(`somebody else has deleted the job ${name}`);
      if (state.ending === 'DeadlineExceeded' || performance.now() - this.#begun > deadlineMs)
        throw new HarnessError(
          `the job has not ended in ${formatDuration(deadlineMs)}. Allow more with --deadline`,
        );
      if (state.ending === undefined) await this.#checkStart();
      else if (this.attempts.every(({ isSettled }) => isSettled)) return;
    }
  }

  /** Deletes the job, and takes what its pods still send. Says so if something is left behind. */
  async remove(): Promise<void> {
    const { kubectl, name, say, pollMs = POLL_MS } = this.#job;
    const deletion = ['delete', 'jobs.batch', name, '--ignore-not-found'];
    this.#isRemoving = true;
    try {
      const { ok, reason } = await kubectl.call([...deletion, '--wait=false']);
      const command = ['kubectl', ...kubectl.place, ...deletion].map(quoted).join(' ');
      if (!ok) {
        say(
          `the job was not deleted: ${reason}. Kubernetes removes it after its deadline, or run: ${command}`,
        );
        return;
      }
      const limit = performance.now() + REMOVAL_MS_MAX;
      while (performance.now() < limit) {
        const state = await this.#poll();
        if (state?.pods.length === 0 && this.attempts.every(({ isSettled }) => isSettled)) return;
        await sleep(pollMs);
      }
      say(`the job ${name} is deleted, but the cluster has not yet removed all its pods`);
    } finally {
      for (const attempt of this.attempts) attempt.close();
    }
  }

  /** The shards that may have lost results, each with the reason. Call this after `remove`. */
  losses(): Map<number, string> {
    const losses = new Map<number, string>();
    for (const [shard, attempts] of Map.groupBy(this.attempts, ({ state }) => state.shard)) {
      // Each pod knows how many came before it. If that is not fewer than we have seen, we have missed one.
      const hasUnseenPod = attempts.some(({ state }) => state.predecessors >= attempts.length);
      const loss = attempts.find((attempt) => attempt.loss !== undefined)?.loss;
      if (loss !== undefined || hasUnseenPod)
        losses.set(shard, loss ?? 'one of its pods was gone before its log was read');
    }
    return losses;
  }

  progress(): string {
    const { attempts } = this;
    const sum = (count: 'runs' | 'failures'): number =>
      attempts.reduce((total, { receiver }) => total + receiver.counts[count], 0);
    const running = attempts.filter(({ isRunning }) => isRunning).length;
    const waitReason = this.#pollError ?? this.#obstacle?.message ?? this.#obstacle?.reason;
    return [
      formatDuration(performance.now() - this.#begun),
      `${this.#endedShardCount} of ${plural(this.#job.shards, 'shard')} ended, ${running} running`,
      `${plural(sum('runs'), 'run')}, ${sum('failures')} failed`,
      ...(waitReason === undefined || this.#isRemoving ? [] : [`waiting: ${waitReason}`]),
    ].join('; ');
  }

  /** The number of shards that need no further pod, and whose pods have all been read. */
  get #endedShardCount(): number {
    return [...Map.groupBy(this.attempts, ({ state }) => state.shard).values()].filter(
      (attempts) =>
        attempts.every(({ isSettled }) => isSettled) && attempts.some(({ isDisrupted }) => !isDisrupted),
    ).length;
  }

  /** Undefined if the cluster does not answer. */
  async #poll(): Promise<JobState | undefined> {
    const { kubectl, name, directory } = this.#job;
    const state = await fetchJobState(kubectl, name);
    // A string is the error with which the request failed.
    this.#pollError = typeof state === 'string' ? state : undefined;
    if (typeof state === 'string') return undefined;
    this.#lastResponseAt = performance.now();
    const pods = new Map(state.pods.map((pod) => [pod.name, pod]));
    for (const pod of state.pods) {
      const store = join(directory, `pod-${this.#attempts.size}`);
      this.#attempts.getOrInsertComputed(pod.name, () => new Attempt(kubectl, pod, store));
    }
    for (const [pod, attempt] of this.#attempts) {
      attempt.update(pods.get(pod));
      if (attempt.isSettled && !this.#reported.has(attempt)) this.#reportDisruption(attempt);
    }
    return state;
  }

  #reportDisruption(attempt: Attempt): void {
    this.#reported.add(attempt);
    if (this.#isRemoving || !attempt.isDisrupted) return;
    const { shard, name, reason = 'Error' } = attempt.state;
    const how = reason === 'Error' ? 'deleted or killed' : `ended (${reason})`;
    const runs = plural(attempt.receiver.counts.runs, 'run');
    const sentence = `The pod ${name} of shard ${shard} was ${how} after ${runs}.`;
    this.disruptions.push(sentence);
    this.#job.say(`${sentence} Kubernetes replaces it, up to ${REPLACEMENTS_MAX} times for a shard.`);
  }

  /** Throws if no pod has run for too long. Pods may wait for each other, so one that runs is enough. */
  async #checkStart(): Promise<void> {
    const { kubectl, startTimeoutMs } = this.#job;
    const now = performance.now();
    const isAnyActive = this.attempts.some(({ isWaiting, isSettled }) => !isWaiting && !isSettled);
    if (isAnyActive) this.#lastRunningAt = now;
    const obstacle = isAnyActive ? undefined : await this.#findObstacle();
    this.#obstacle = obstacle;
    const remedy = REMEDIES[obstacle?.reason ?? ''];
    // After one pod has started, image and template are known to be right.
    if (remedy === undefined || this.attempts.some(({ state }) => state.hasStarted))
      this.#lastErrorFreeAt = now;
    if (now - this.#lastRunningAt < startTimeoutMs && now - this.#lastErrorFreeAt < ERROR_MS_MAX) return;
    const { name = this.#job.name, reason = 'no reason given', message } = obstacle ?? {};
    const why = `${reason}: ${message ?? (await fetchLastWarning(kubectl, name)) ?? 'Kubernetes gave no details'}`;
    if (remedy !== undefined) throw new UsageError(`the pods cannot start. ${why}\n${remedy}`);
    throw new HarnessError(
      `no pod has run for ${formatDuration(startTimeoutMs)}. ${why}\n` +
        `${TEMPLATE_REMEDY}, or wait longer with --start-timeout`,
    );
  }

  async #findObstacle(): Promise<Obstacle | undefined> {
    const { kubectl, name } = this.#job;
    const waiting = this.attempts.filter(({ isWaiting }) => isWaiting).map(({ state }) => state);
    if (waiting.length > 0) return waiting.find(({ reason = '' }) => reason in REMEDIES) ?? waiting[0];
    if (performance.now() - this.#lastRunningAt < NO_PODS_MS) return undefined;
    const message = await fetchLastWarning(kubectl, name);
    if (message === undefined) return undefined;
    // An exceeded quota is not a lasting error, because other jobs may free it.
    return { name, reason: message.includes('exceeded quota') ? 'Quota' : 'FailedCreate', message };
  }
}
