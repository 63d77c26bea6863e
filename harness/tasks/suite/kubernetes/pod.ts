/**
 * `splitbrain pod`: the command that each pod of a job runs. It starts `splitbrain suite` for the pod's shard, and
 * sends the results into the log. The suite is a process of its own, so its results are also sent if it crashes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EXIT, UsageError } from '../../../base/errors.ts';
import { sleep } from '../../../base/time.ts';
import { DISRUPTED, GRACE_SECONDS, VARIABLES } from './manifest.ts';
import { Sender } from './sender.ts';

const SEND_EVERY_MS = 100;
/** Time for the suite to shut down cleanly. The rest of the grace period is for sending. */
const STOP_MS = (GRACE_SECONDS * 1000) / 2;
/** The log vanishes with a deleted pod. So a pod lives at least until the submitter has had time to open its log. */
const UPTIME_MS_MIN = 10_000;
/** Characters of the suite's own output that go into the log. */
const OUTPUT_MAX = 4000;

/** Resolves to the pod's exit code. */
export function runPod(shards: string, suite: readonly string[]): Promise<number> {
  const scratch = mkdtempSync(join(tmpdir(), 'splitbrain-pod-'));
  const store = join(scratch, 'store');
  return runShard([...prepareArguments(shards, scratch), `--out=${store}`, ...suite], store);
}

/** These arguments come before the submitter's, so that the submitter's `--jobs` wins. */
function prepareArguments(shards: string, scratch: string): string[] {
  const index = process.env.JOB_COMPLETION_INDEX;
  if (index === undefined)
    throw new UsageError('`pod` is for the pods of a job; start one with `splitbrain suite --kubernetes`');
  // A pod sees all cores of its node, but can count only on those that it has requested.
  const jobs = Math.max(1, Math.floor(Number(process.env[VARIABLES.millicores] ?? 0) / 1000));
  const flags = [`--shard=${Number(index) + 1}/${shards}`, `--jobs=${jobs}`];
  const durations = process.env[VARIABLES.durations];
  if (durations === undefined) return flags;
  writeFileSync(join(scratch, 'durations.json'), durations);
  return [...flags, `--durations=${join(scratch, 'durations.json')}`];
}

async function runShard(args: readonly string[], store: string): Promise<number> {
  const sender = new Sender(store, (line) => process.stdout.write(line));
  const suite = spawn(process.execPath, [process.argv[1], 'suite', ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [suite.stdout, suite.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => (output = (output + text).slice(-OUTPUT_MAX)));
  const stopped: { by?: 'signal' | 'log' } = {};
  const stop = (by: 'signal' | 'log'): void => {
    if (stopped.by !== undefined) return;
    stopped.by = by;
    suite.kill('SIGTERM');
    setTimeout(() => suite.kill('SIGKILL'), STOP_MS).unref();
  };
  process.on('SIGTERM', () => stop('signal'));
  const timer = setInterval(() => {
    sender.sendNew();
    if (sender.isFull) stop('log');
  }, SEND_EVERY_MS);
  // The suite's own children may outlive it and keep its pipes open.
  const closed = once(suite, 'close');
  const [code, signal] = (await once(suite, 'exit')) as [number | null, string | null];
  // A signal that arrives after the suite has exited must not change its exit code.
  const { by } = stopped;
  await Promise.race([closed, once(AbortSignal.timeout(1000), 'abort')]);
  clearInterval(timer);
  process.stdout.write(`${output.trimEnd()}\n`);
  const { exit, trouble } = classifyExit(by, code, signal);
  sender.end(exit, trouble);
  if (stopped.by === 'signal') await sleep(UPTIME_MS_MIN - performance.now());
  return exit;
}

function classifyExit(
  stoppedBy: 'signal' | 'log' | undefined,
  code: number | null,
  signal: string | null,
): { readonly exit: number; readonly trouble?: string } {
  if (stoppedBy === 'signal') return { exit: DISRUPTED.stopped };
  if (stoppedBy === 'log')
    return {
      exit: EXIT.unknown,
      trouble: "its results fill the pod's log, so it stopped early. Use more --shards",
    };
  if (Object.values<number | null>(EXIT).includes(code)) return { exit: code ?? EXIT.harness };
  const how = signal ?? `code ${String(code)}`;
  const trouble = `its suite exited with ${how}. If it lacks memory, give it more in --pod-template`;
  return { exit: EXIT.harness, trouble };
}
