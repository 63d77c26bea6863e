/** A cluster that `splitbrain up` runs, for the time of a test. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { type CliOptions, splitbrain } from './cli.ts';

export interface Up extends AsyncDisposable {
  readonly addresses: Readonly<Record<string, string>>;
}

/** `args` begin with `up`. Resolves when the addresses are printed. */
export async function up(args: readonly string[], options: CliOptions): Promise<Up> {
  const printed = Promise.withResolvers<string>();
  let child: ChildProcess | undefined;
  const ended = splitbrain(args, {
    ...options,
    started(process) {
      child = process;
      process.stdout?.once('data', printed.resolve);
    },
  });
  const text = await Promise.race([printed.promise, ended]);
  if (typeof text !== 'string') assert.fail(`${args.join(' ')} ended with ${text.code}: ${text.stderr}`);
  const lines = text.trim().split('\n');
  return {
    addresses: Object.fromEntries(lines.map((line) => line.split(' '))),
    async [Symbol.asyncDispose]() {
      child?.kill('SIGINT');
      await ended;
    },
  };
}
