/**
 * For `node --import`: loads patched sources in place of the files. Pool processes and threads inherit that option.
 * The simulator bundles only a user's modules, so all code of our targets passes through this hook.
 *
 * The hook also counts the runs that pass each patched line. A probe (patch.ts) only sets a flag, because a simulated
 * node must not use the real disk. A pool process sends one message after each run, and the flags are written then.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';

/** `plant` in patch.ts fills this folder. */
const folder = new URL(import.meta.url).searchParams.get('folder') ?? '';
const sources = new Map(JSON.parse(readFileSync(join(folder, 'sources.json'), 'utf8')) as [string, string][]);

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const source = sources.get(url);
    return source === undefined ? loaded : { ...loaded, source };
  },
});

const passed: boolean[] = [];
Object.assign(globalThis, { plantedPassed: passed });

const send = process.send?.bind(process);
if (send !== undefined) {
  process.send = (...args: unknown[]): boolean => {
    // The size of the file is the number of runs.
    passed.splice(0).forEach((_, edit) => appendFileSync(join(folder, `passed-${edit}`), '.'));
    return Reflect.apply(send, process, args) as boolean;
  };
}
