/**
 * Loads a node program for the simulator. Each incarnation of a user's program gets modules, packages and globals of
 * its own (builtins/modules). The built-in targets keep no state there, so all their nodes share one instance.
 */
import { fileURLToPath } from 'node:url';
import { UsageError } from '../base/errors.ts';
import { ENTRY_POINTS, isSplitbrainFile } from '../base/loading/entry-points.ts';
import { type Exports, importUserModule, isUserFile, whyNotLoaded } from '../base/loading/loader.ts';
import { readParam } from '../base/loading/parameters.ts';
import type { NodeLog, NodeProgram } from '../node/program.ts';
import { requireExportedProgram } from '../node/start.ts';
import { guardedLoad } from './builtins/install.ts';
import { ModuleRegistry, createProcessOverlay } from './builtins/modules/registry.ts';
import { resolveImport } from './builtins/modules/resolve.ts';
import { loadScript } from './builtins/modules/scripts.ts';
import type { Host } from './guard/host.ts';
import { createOutput } from './builtins/program-output.ts';

/** Makes the program of one incarnation. The result is a promise only if a module has a top-level await. */
export type Instantiate = (host: Host, log: NodeLog) => NodeProgram | Promise<NodeProgram>;

export async function loadProgram(nodeModule: string): Promise<Instantiate> {
  const throwLoadError = (error: unknown): never => {
    const why = error instanceof UsageError ? error.message : whyNotLoaded(error);
    throw new UsageError(`The node program ${nodeModule} cannot be loaded: ${why}`, { cause: error });
  };
  const getProgram = (exports: Exports): NodeProgram => requireExportedProgram(exports, nodeModule);
  const shared = getProgram(await guardedLoad(() => importUserModule(nodeModule)).catch(throwLoadError));
  if (isSplitbrainFile(fileURLToPath(nodeModule)) || startsSimulations(nodeModule)) return () => shared;
  return (host, log) => {
    const { stream, console } = createOutput(log);
    const exports = new ModuleRegistry(host, {
      process: createProcessOverlay({ stdout: stream, stderr: stream }),
      console,
    }).load(nodeModule);
    return exports instanceof Promise ? exports.then(getProgram) : getProgram(exports);
  };
}

/** Whether the user's files import `splitbrain/explore`, as a test does. Each incarnation would run that test again. */
export function startsSimulations(nodeModule: string): boolean {
  const entry = fileURLToPath(nodeModule);
  const urls = new Set([resolveImport(entry, entry)]);
  // A Set's iterator also visits the URLs that the loop adds.
  for (const url of urls) {
    const file = url.startsWith('file:') ? fileURLToPath(url) : undefined;
    if (file === undefined || !isUserFile(file) || isSplitbrainFile(file)) continue;
    const script = loadScript(file, readParam(nodeModule));
    if (script.format === 'module')
      for (const specifier of script.outline.requests) urls.add(resolveImport(specifier, file));
  }
  return urls.has(ENTRY_POINTS['splitbrain/explore'] ?? '');
}
