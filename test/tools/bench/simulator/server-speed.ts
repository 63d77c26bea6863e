/**
 * The CPU time of simulated servers and applications under faults, beside that of the first release that had both. The
 * versions take turns, run by run, so that a busy machine slows both alike. A database's own time is left out.
 */
import { fork } from 'node:child_process';
import { on } from 'node:events';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { LIBRARIES_MISSING, PACKAGES } from '../../../support/libraries.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';
import { skip } from './applications.ts';
import { unpackRelease } from './version.ts';

const RELEASE = '5d2d113';
const SYSTEMS = ['raft-server', 'antietcd', 'hocuspocus', 'telepathine', 'express'];
const MAIN = join(import.meta.dirname, 'server-speed-main.ts');
const WARM_UPS = 4;
const SEEDS = 24;
const RATIO_MAX = 1.1;

async function compare(name: string, release: string): Promise<Measurement> {
  const sides = [release, ROOT].map((cwd, at) => {
    const child = fork(MAIN, [name, join(release, `scratch-${at}`)], { cwd, execArgv: [] });
    return { child, results: on(child, 'message', { close: ['exit'] }), ms: 0, operations: 0 };
  });
  try {
    for (let seed = 1; seed <= WARM_UPS + SEEDS; seed++)
      for (const side of seed % 2 === 0 ? sides : sides.toReversed()) {
        side.child.send(String(seed));
        const { done, value } = await side.results.next();
        if (done) throw new Error(`${name}: the process ended in seed ${seed}`);
        if (seed <= WARM_UPS) continue;
        side.ms += value[0].ms;
        side.operations += value[0].operations;
      }
  } finally {
    for (const { child } of sides) if (child.connected) child.disconnect();
  }
  const [base, { operations, ms }] = sides;
  // A version must not gain by doing less.
  const baseMs = base.ms * Math.min(1, operations / base.operations);
  const ratio = ms / baseMs;
  const outcome = `${ratio.toFixed(2)} times ${RELEASE}, which made ${base.operations} operations`;
  return {
    name: `CPU time: ${name}`,
    operations,
    ms,
    goalMs: RATIO_MAX * baseMs,
    outcome,
    values: { ratio },
  };
}

async function* compareAll(): AsyncGenerator<Measurement> {
  const { path, remove } = temporaryDirectory();
  try {
    symlinkSync(PACKAGES, join(unpackRelease(RELEASE, path), 'test/libraries/node_modules'));
    for (const name of process.env['SPLITBRAIN_TARGETS']?.split(',') ?? SYSTEMS) yield compare(name, path);
  } finally {
    remove();
  }
}

export const serverSpeed: Benchmark = { name: 'server-speed', run: LIBRARIES_MISSING ? skip : compareAll };
