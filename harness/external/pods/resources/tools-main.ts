/**
 * Fills the volume of tools (tools.ts), and maintains the files there that tell libfaketime the offset of each clock.
 * libfaketime's own rates would distort timers too. So for drift and strobe, the offset is rewritten continually.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ClockSkew } from '../../../cluster/cluster.ts';
import { serve } from '../../../platform/agents/agent.ts';
import { FAKETIME_LIBRARY, clockText } from '../../../platform/image/faketime.ts';
import { aheadMs } from '../../../node/clock.ts';

const TICK_MS = 2;
const SHELL = '/bin/bash';

const directory = process.argv[2];
const tickers = new Map<string, NodeJS.Timeout>();

const toolbox = {
  /** Copies bash, libfaketime, the libraries of both, and the loader, whose name becomes `loader`. */
  install(): void {
    const env = { LD_PRELOAD: FAKETIME_LIBRARY, LD_TRACE_LOADED_OBJECTS: '1' };
    const libraries = execFileSync(SHELL, { env, encoding: 'utf8' }).match(/\/\S+(?= \()/g) ?? [];
    for (const path of [SHELL, ...libraries])
      copyFileSync(path, join(directory, basename(path).replace(/^ld.*/, 'loader')));
    forbidSharing(join(directory, basename(FAKETIME_LIBRARY)));
  },

  skew(file: string, skew: ClockSkew): void {
    const since = performance.now();
    const write = (): void => {
      writeFileSync(`${file}~`, clockText(aheadMs(skew, performance.now() - since)));
      renameSync(`${file}~`, file);
    };
    clearInterval(tickers.get(file));
    write();
    if (skew.driftMs !== undefined || skew.strobe !== undefined)
      tickers.set(file, setInterval(write, TICK_MS));
  },
};

/**
 * libfaketime shares state with child processes through a semaphore that only its first user may open, and ends a
 * process that cannot. That breaks every entry point that gives up root. Offsets need no shared state, and the library
 * goes on without it if the semaphore cannot be made. Version 0.9.10 has no setting for this, so our copy gets an
 * invalid name for the semaphore.
 */
function forbidSharing(library: string): void {
  const code = readFileSync(library, 'latin1');
  writeFileSync(library, code.replace('/faketime_sem_', '/faketime/sem_'), 'latin1');
}

export type Toolbox = typeof toolbox;

await serve(toolbox);
