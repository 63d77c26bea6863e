/**
 * Patches a CommonJS module of the user's project, such as Mocha's runner, when it is loaded. The preload script does
 * not know where the package is installed, so it wraps `Module._load`, the private function behind every `require`.
 */
import Module from 'node:module';
import { addTo } from '../../../../base/collections.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';

type Patch = (exports: object) => void;

const patchesBySpecifier = new Map<string, Patch[]>();
/** `require` returns the same object each time, which must be patched only once. */
const patchedExports = new WeakSet<object>();

/**
 * Calls `patch` with the exports of each module that is required under this name.
 *
 * @param specifier the argument of `require`, such as `jest-config` or `./runner`. Many packages have a module with the
 *   same relative name, so the patch must then check that it has got the right exports.
 */
export function patchOnRequire(specifier: string, patch: Patch): void {
  const isFirstPatch = patchesBySpecifier.size === 0;
  if (isFirstPatch) wrapMethod(Module, '_load', (_, [required], load) => applyPatches(required, load()));
  addTo(patchesBySpecifier, specifier, patch);
}

/** Applies the patches inside a Jest test file too. Jest loads its modules with a `Runtime`, and not with Node. */
export function patchJestRequire(runtime: object): void {
  wrapMethod(runtime, 'requireModuleOrMock', (_, [_from, required], load) => applyPatches(required, load()));
}

/** Returns `loaded`, which the patches change in place. */
function applyPatches(specifier: unknown, loaded: unknown): unknown {
  const patches = patchesBySpecifier.get(specifier as string);
  // A module may also export a primitive value, which a WeakSet cannot hold.
  const exports = Object(loaded) as object;
  if (patches === undefined || patchedExports.has(exports)) return loaded;
  patchedExports.add(exports);
  for (const patch of patches) patch(exports);
  return loaded;
}
