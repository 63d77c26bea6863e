/** Patches the exports of a CommonJS package when the tests load it, wherever it is installed. */
import Module from 'node:module';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';

const patches = new Map<string, (exports: object) => void>();
const patched = new WeakSet<object>();

/** @param name as other packages require it */
export function patchPackage(name: string, patch: (exports: object) => void): void {
  if (patches.size === 0) wrapMethod(Module, '_load', (_, [request], load) => applyPatch(request, load()));
  patches.set(name, patch);
}

/** Jest loads the modules of each test file by itself. */
export function watchJestModules(runtime: object): void {
  wrapMethod(runtime, 'requireModuleOrMock', (_, [, request], load) => applyPatch(request, load()));
}

function applyPatch(request: unknown, loaded: unknown): unknown {
  const patch = patches.get(request as string);
  const exports = Object(loaded) as object;
  if (patch === undefined || patched.has(exports)) return loaded;
  patched.add(exports);
  patch(exports);
  return loaded;
}
