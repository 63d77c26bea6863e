/** Patches the exports of a CommonJS package when the tests load it, wherever it is installed. */
import Module from 'node:module';
import { addTo } from '../../../../base/collections.ts';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';

const patches = new Map<string, ((exports: object) => void)[]>();
const patched = new WeakSet<object>();

/** @param name as other packages require it. Many packages have one relative name, so its patch must look first. */
export function patchPackage(name: string, patch: (exports: object) => void): void {
  if (patches.size === 0) wrapMethod(Module, '_load', (_, [request], load) => applyPatch(request, load()));
  addTo(patches, name, patch);
}

/** Jest loads the modules of each test file by itself. */
export function watchJestModules(runtime: object): void {
  wrapMethod(runtime, 'requireModuleOrMock', (_, [, request], load) => applyPatch(request, load()));
}

function applyPatch(request: unknown, loaded: unknown): unknown {
  const ofName = patches.get(request as string);
  const exports = Object(loaded) as object;
  if (ofName === undefined || patched.has(exports)) return loaded;
  patched.add(exports);
  for (const patch of ofName) patch(exports);
  return loaded;
}
