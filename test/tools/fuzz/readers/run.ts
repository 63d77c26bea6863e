/**
 * The long fuzz test of readers. The trials run in a thread, so that this one notices if they hang.
 *
 *   npm run tool -- fuzz readers [--files 200000] [--seed n] [--first 0]
 *
 * Prints how the trials ended. For each kind of fault, it keeps one input and prints the command that repeats it; the
 * exit code is then 1.
 */
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect, parseArgs } from 'node:util';
import { parentPort, Worker, workerData, type MessagePort } from 'node:worker_threads';
import { createRandom } from '../../../../harness/base/random.ts';
import { tryBlocks, tryCheck, tryScanner } from './trials.ts';

const TRIALS = [tryCheck, tryScanner, tryCheck, tryBlocks];
const HANG_MS = 20_000;

interface Plan {
  readonly seed: string;
  readonly first: number;
  readonly files: number;
  readonly path: string;
}

interface Ending {
  readonly outcome: string;
  readonly fault?: string;
}

function faultReport({ seed, path }: Plan, number: number, what: string): string {
  copyFileSync(path, `${path}-${number}`);
  const command = `npm run tool -- fuzz readers --seed ${seed} --first ${number} --files 1`;
  return `${what}\ninput: ${path}-${number}\n${command}\n\n`;
}

async function work(plan: Plan, port: MessagePort): Promise<void> {
  const kinds = new Set<string | undefined>();
  for (let number = plan.first; number < plan.first + plan.files; number++) {
    try {
      const outcome = await TRIALS[number % TRIALS.length](createRandom(`${plan.seed}/${number}`), plan.path);
      port.postMessage({ outcome } satisfies Ending);
    } catch (error) {
      const origin = error instanceof Error ? (error.cause ?? error) : error;
      const kind = /^ +at .*file:.*/m.exec(inspect(origin))?.[0];
      const fault = kinds.has(kind)
        ? ''
        : faultReport(plan, number, inspect(error).replaceAll(/(.{300}).+/g, '$1…'));
      kinds.add(kind);
      port.postMessage({ outcome: 'FAULT', fault } satisfies Ending);
    }
  }
}

function watch(): void {
  const { values } = parseArgs({
    args: process.argv.slice(3),
    options: {
      files: { type: 'string', default: '200000' },
      seed: { type: 'string', default: String(Date.now()) },
      first: { type: 'string', default: '0' },
    },
  });
  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-fuzz-'));
  const plan = {
    seed: values.seed,
    first: Number(values.first),
    files: Number(values.files),
    path: join(directory, 'input'),
  };
  // The main thread of a command has a stack of this size. A thread's default would hide overflows.
  const worker = new Worker(new URL(import.meta.url), {
    workerData: plan,
    resourceLimits: { stackSizeMb: 1 },
  });
  const counts = new Map<string, number>();
  let number = plan.first;
  const count = ({ outcome, fault }: Ending): void => {
    counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
    if (fault !== undefined) process.stdout.write(fault);
    number += 1;
  };
  const stop = (why: unknown): void => {
    count({ outcome: 'FAULT', fault: faultReport(plan, number, String(why)) });
    void worker.terminate();
  };
  const timer = setTimeout(stop, HANG_MS, 'the trial hangs');
  worker.on('message', count).on('message', () => timer.refresh());
  worker.on('error', stop).on('exit', () => {
    clearTimeout(timer);
    for (const name of [...counts.keys()].sort())
      process.stdout.write(`${String(counts.get(name)).padStart(9)}  ${name}\n`);
    process.stdout.write(`seed ${plan.seed}: ${number - plan.first} of ${plan.files} files\n`);
    if (counts.has('FAULT') || number - plan.first !== plan.files) process.exitCode = 1;
    else rmSync(directory, { recursive: true });
  });
}

if (parentPort === null) watch();
else await work(workerData as Plan, parentPort);
