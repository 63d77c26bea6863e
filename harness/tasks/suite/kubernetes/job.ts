/** Submits one job, follows it and deletes it. The job leaves a store for each pod in a directory. */
import { EXIT, HarnessError, UsageError } from '../../../base/errors.ts';
import { plural } from '../../../base/words.ts';
import { findJournals, readJournal, writeJournal } from '../../../suite/journal.ts';
import type { TerminalObserver } from '../../common/terminal.ts';
import type { Attempt } from './attempt.ts';
import { type FollowOptions, Follower } from './follow.ts';
import type { Kubectl } from '../../../platform/kubectl.ts';
import { type JobRequest, jobManifest } from './manifest.ts';

const IMAGE_REMEDY =
  'The image needs node on PATH, and the project as its working directory, with this version of splitbrain installed';

export type Job = JobRequest & Omit<FollowOptions, 'say'>;

/** Problems and notes for the verdict, one sentence each. Any problem makes the gate red. */
export interface JobOutcome {
  readonly problems: readonly string[];
  readonly notes: readonly string[];
}

/** Resolves when the job is gone. Rejects only if something went wrong and there is nothing to merge. */
export async function runJob(job: Job, observer: TerminalObserver, signal: AbortSignal): Promise<JobOutcome> {
  const { kubectl, name, shards, directory } = job;
  const say = (line: string): void => {
    observer.phase(line);
    observer.watch((columns) => follower.progress().slice(0, columns));
  };
  const follower = new Follower({ ...job, say });
  let stopError: Error | undefined;
  await submit(kubectl, job);
  try {
    say(
      `submitted the job ${name} with ${plural(shards, 'shard')} to ${kubectl.context}/${kubectl.namespace}`,
    );
    await follower.follow(signal).catch((error: unknown) => (stopError = error as Error));
    say(`deleting the job ${name}`);
    await follower.remove().catch((error: unknown) => (stopError ??= error as Error));
  } finally {
    observer.end();
  }
  const { attempts } = follower;
  if (attempts.every(({ receiver }) => receiver.counts.lines === 0)) {
    const error = stopError ?? findStartError(attempts);
    if (error !== undefined) throw error;
  }
  const losses = follower.losses();
  markIncomplete(directory, [...losses.keys()]);
  const leftOut = attempts.reduce((sum, { receiver }) => sum + (receiver.end?.leftOut ?? 0), 0);
  const { imageMismatch } = follower;
  const problems: string[] = [];
  if (imageMismatch !== undefined) problems.push(`Wrong image: ${imageMismatch}.`);
  if (stopError !== undefined) problems.push(`The job was stopped early: ${stopError.message}.`);
  for (const [shard, loss] of losses) problems.push(`Shard ${shard} is incomplete: ${loss}.`);
  for (const { state, trouble } of attempts)
    if (trouble !== undefined) problems.push(`Shard ${state.shard}: ${trouble}`);
  const notes = [...follower.disruptions];
  if (leftOut > 0)
    notes.push(
      `The pods' logs had no room for all files of ${plural(leftOut, 'run')}. Their verdicts still count.`,
    );
  return { problems, notes };
}

async function submit(kubectl: Kubectl, job: JobRequest): Promise<void> {
  const { ok, reason } = await kubectl.call(['create', '--filename=-'], JSON.stringify(jobManifest(job)));
  if (ok) return;
  if (/namespaces "[^"]*" not found/.test(reason))
    throw new UsageError(
      `--kubernetes: ${kubectl.context} has no namespace ${kubectl.namespace}; create it, or name another`,
    );
  // The cluster may have created the job even though the call failed.
  await kubectl.call(['delete', 'jobs.batch', job.name, '--ignore-not-found', '--wait=false']);
  if (!/invalid|BadRequest|forbidden|denied|validat|spec\./i.test(reason))
    throw new HarnessError(`the job could not be submitted: ${reason}`);
  throw new UsageError(
    `the cluster rejected the job: ${reason}\nCheck --image and --pod-template. The job needs Kubernetes 1.31 or newer`,
  );
}

/** Why no pod has begun its suite. All pods have the same image, so the first one's error is enough. */
function findStartError(attempts: readonly Attempt[]): Error | undefined {
  const first = attempts.find(({ trouble }) => trouble !== undefined);
  if (first?.trouble === undefined) return undefined;
  const message = `no pod could run the suite; ${first.trouble}`;
  const { end } = first.receiver;
  if (end === undefined) return new UsageError(`${message}\n${IMAGE_REMEDY}`);
  return end.code === EXIT.usage ? new UsageError(message) : new HarnessError(message);
}

/** Removes the last line from every journal of these shards, so that no merge treats them as complete. */
function markIncomplete(directory: string, shards: readonly number[]): void {
  if (shards.length === 0) return;
  for (const file of findJournals(directory)) {
    try {
      const journal = readJournal(file);
      if (shards.includes(journal.header.shard.index)) writeJournal({ ...journal, end: undefined });
    } catch (error) {
      // A journal without its header already counts as incomplete.
      if (!(error instanceof UsageError)) throw error;
    }
  }
}
