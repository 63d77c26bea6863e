/**
 * Installs the replacements of Node's functions. Node programs need only the common ones, and only while simulations
 * run, so a test runner finds its globals untouched afterwards. Once an application is simulated, all replacements stay
 * until the process ends.
 */
import { syncBuiltinESMExports } from 'node:module';
import { interceptExit } from '../../base/threads/exit-guard.ts';
import { runOnHost } from '../guard/host.ts';
import { replaceClocks } from './clocks.ts';
import { replaceFiles } from './files/replace-files.ts';
import { setRealImmediate } from './internals.ts';
import { replaceLifetimes } from './lifetimes.ts';
import { replaceMachine } from './machine.ts';
import { replaceMessageChannel } from './message-channel.ts';
import { replaceProcess } from './process.ts';
import { replaceRandomizedCryptography, replaceRandomness } from './randomness.ts';
import { forbidToPrograms, refuseToAll, refuseToApplications } from './refusals.ts';
import { isUndone, recordReplacements, type Replacement } from './replace.ts';
import { replaceBetterSqlite } from './sqlite/better-sqlite3.ts';
import { replaceNodeSqlite } from './sqlite/node-sqlite.ts';
import { replaceStorage } from './storage.ts';
import { replaceThreadPool } from './thread-pool.ts';
import { replaceTimers } from './timers.ts';

let holders = 0;
let commonReplacements: readonly Replacement[] | undefined;
const permanent = new Map<() => void, readonly Replacement[]>();

function replaceCommon(): void {
  // Otherwise `releaseBuiltins` could put back a `process.exit` that is not intercepted.
  interceptExit();
  forbidToPrograms();
  refuseToAll();
  replaceTimers();
  replaceClocks();
  replaceRandomness();
  replaceThreadPool();
  replaceRandomizedCryptography();
  replaceMachine();
  replaceLifetimes();
  replaceMessageChannel();
  replaceStorage();
}

/** Replaces what node programs need. Calls are counted, because simulations may run side by side. */
export function holdBuiltins(): void {
  if (++holders > 1) return;
  runOnHost(undefined, () => {
    if (commonReplacements === undefined) commonReplacements = recordReplacements(replaceCommon);
    else
      for (const { holder, name, replaced } of commonReplacements)
        Object.defineProperty(holder, name, replaced);
    syncBuiltinESMExports();
  });
}

export function releaseBuiltins(): void {
  if (--holders > 0) return;
  for (const { holder, name, original } of commonReplacements?.toReversed() ?? []) {
    if (original === undefined) Reflect.deleteProperty(holder, name);
    else Object.defineProperty(holder, name, original);
  }
  syncBuiltinESMExports();
}

/** Loads a node program with the replacements in place, because its top level may keep references to them. */
export async function guardedLoad<T>(load: () => Promise<T>): Promise<T> {
  holdBuiltins();
  try {
    return await load();
  } finally {
    // By the next tick the simulation holds them too, which saves restoring and replacing them for each run.
    setRealImmediate(releaseBuiltins);
  }
}

/** Replaces what applications need, except for the network. Call it before each simulation. */
export function installBuiltins(): void {
  if (permanent.size === 0) holdBuiltins();
  installOnce(replaceApplicationBuiltins);
  runOnHost(undefined, renewReplacements);
}

export function installOnce(replaceAll: () => void): void {
  if (permanent.has(replaceAll)) return;
  runOnHost(undefined, () => {
    permanent.set(replaceAll, recordReplacements(replaceAll));
    syncBuiltinESMExports();
  });
}

function replaceApplicationBuiltins(): void {
  replaceFiles();
  replaceProcess();
  refuseToApplications();
  replaceNodeSqlite();
  replaceBetterSqlite();
}

/** A test's mock may have put back Node's own function. The next run would then read the real clock, unnoticed. */
function renewReplacements(): void {
  for (const replacement of [commonReplacements ?? [], ...permanent.values()].flat()) {
    if (!isUndone(replacement)) continue;
    Object.defineProperty(replacement.holder, replacement.name, replacement.replaced);
    syncBuiltinESMExports();
  }
}
