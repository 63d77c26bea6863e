/**
 * Jest and Vitest's `vmThreads` run tests in a VM context with their own module system. splitbrain cannot work there:
 * it loads targets through the module hooks of Node.js, and the simulator replaces the real globals. So each function
 * that runs a target calls the same function in a copy of splitbrain that Node.js has loaded.
 */
import { fileURLToPath } from 'node:url';
import { runInThisContext } from 'node:vm';

/** The exports of a module as Node.js loads it. Undefined if the caller is not in a VM context. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- only the caller knows the module's exports
export function loadInMainContext<Exports>(url: string): Exports | undefined {
  const main = runInThisContext('globalThis') as typeof globalThis;
  if (main === globalThis) return undefined;
  return main.process.getBuiltinModule('node:module').createRequire(url)(fileURLToPath(url)) as Exports;
}
