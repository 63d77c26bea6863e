/** Waits for an application's `migrate`, and makes sure that it has done its work on our databases. */
import { UsageError } from '../../base/errors.ts';
import { formatDuration, sleep } from '../../base/time.ts';
import type { NodeId } from '../../node/program.ts';
import { POLL_MS } from '../readiness.ts';
import type { ClusterParts } from './parts.ts';

const LIMIT_MS = 300_000;
const PROGRESS_MS = 5000;

/** Rejects with a UsageError unless the job, which has been started, succeeds. */
export async function awaitMigration(job: NodeId, parts: ClusterParts): Promise<void> {
  const { plan, spec, deployment, application, output, stopped } = parts;
  const log = output.log(job);
  const fail = (why: string): UsageError => new UsageError(`system.${job} ${why}. ${log.lastWords()}`);
  const limitMs = spec.protocol.readyTimeoutMs ?? LIMIT_MS;
  const begunMs = performance.now();
  let reportedAtMs = 0;
  while ((await deployment.state(job)) !== 'down') {
    await sleep(POLL_MS, stopped);
    stopped.throwIfAborted();
    const waitedMs = performance.now() - begunMs;
    if (waitedMs > limitMs)
      throw fail(
        `did not end within ${formatDuration(limitMs)} (readyTimeoutMs); it may have left a connection open`,
      );
    if (waitedMs < reportedAtMs + PROGRESS_MS) continue;
    reportedAtMs = waitedMs;
    plan.progress(`waiting for ${job} to end: ${log.tellingLine ?? 'it has printed nothing'}`);
  }
  if ((await deployment.hasSucceeded?.(job)) !== true) throw fail(`failed (${await deployment.ending(job)})`);
  // Another service may have been reached through a port without a proxy.
  const areAllConnectionsSeen = spec.roles.every((role) => role.spec.protocol !== 'bytes');
  if (areAllConnectionsSeen && (await application?.listCallers())?.length === 0)
    throw fail(
      'did not connect to any service in `uses`, so it may have changed another database; make it take the ' +
        "address from the application's `env`, or migrate an SQLite file when the application starts",
    );
  await application?.forgetCallers();
}
