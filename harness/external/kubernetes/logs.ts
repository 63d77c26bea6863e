/**
 * Copies a container's output to its node's log while the test runs. Afterwards is too late: a deleted pod takes its
 * log with it, and the kubelet serves only the newest file of a rotated log. A stream that breaks is resumed at the
 * time of its last line.
 */
import { sleep } from '../../base/time.ts';
import type { OutputLog } from '../output-log.ts';
import { type ContainerStatus, isLive } from './pod.ts';
import type { SelectedPods } from './watch.ts';

const RETRY_MS = 500;
const WAIT_MS = 60_000;

export interface Source {
  readonly uid: string;
  readonly container: string;
  /** Precedes each line. */
  readonly prefix: string;
  /** Whether the pod ran before the test. Its earlier output is left out. */
  readonly isOld: boolean;
  /** Called if lines may be missing. */
  readonly gap: () => void;
}

/** Resolves when the pod is gone, or when the signal has aborted and the rest is read. */
export async function copyLog(
  pods: SelectedPods,
  { uid, container, prefix, isOld, gap }: Source,
  log: OutputLog,
  signal: AbortSignal,
): Promise<void> {
  const begun = performance.now();
  /** The kubelet's time stamps have a fixed width, so they compare as texts. */
  let last: { readonly stamp: string; readonly restarts: number | undefined } | undefined;
  const status = (): ContainerStatus | undefined =>
    pods.get(uid)?.status.containerStatuses?.find(({ name }) => name === container);
  const hasLog = (): boolean => (status()?.state.running ?? status()?.state.terminated) !== undefined;
  const isOver = (): boolean => {
    const pod = pods.get(uid);
    return pod === undefined || !isLive(pod);
  };

  /** Returns why it failed, if it did. */
  async function read(extraArgs: readonly string[], until: AbortSignal): Promise<string | undefined> {
    let resumePoint = last;
    let overlaps = false;
    const take = (line: string): void => {
      const parts = /^(\d{4}-\S+) (.*)$/s.exec(line);
      if (parts === null) return;
      const [, stamp, text] = parts;
      if (resumePoint !== undefined && stamp <= resumePoint.stamp) {
        overlaps = true;
        return;
      }
      // If the same incarnation's log lacks the last line, it was rotated while nobody read it.
      if (resumePoint !== undefined && !overlaps && resumePoint.restarts === status()?.restartCount) gap();
      resumePoint = undefined;
      last = { stamp, restarts: status()?.restartCount };
      log.output(prefix + text, Math.min(Date.parse(stamp) || Infinity, Date.now()));
    };
    const sinceStart = isOld ? [`--since=${Math.ceil((performance.now() - begun) / 1000) + 1}s`] : [];
    const since = last === undefined ? sinceStart : [`--since-time=${last.stamp}`];
    const args = ['logs', pods.get(uid)?.metadata.name ?? '', `--container=${container}`, '--timestamps'];
    const { ok, reason } = await pods.kubectl.follow([...args, ...since, ...extraArgs], take, until);
    return ok ? undefined : reason;
  }

  while (!signal.aborted && !isOver()) {
    if (hasLog()) await read(['--follow'], signal);
    await (hasLog() ? sleep(RETRY_MS, signal) : pods.until(() => hasLog() || isOver(), WAIT_MS, signal));
  }
  const failure = isOver() || !hasLog() ? undefined : await read([], AbortSignal.timeout(WAIT_MS));
  if (failure !== undefined && !isOver()) log.fail(failure);
}
