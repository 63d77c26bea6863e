/** Parts of Node.js that it does not promise to keep. self-test.ts checks what rests on them. */
import { runOnHost } from '../guard/host.ts';

/** Runs all microtasks and reports all unhandled rejections. */
export const drain = Reflect.get(process, '_tickCallback') as (() => void) | undefined;

/** Runs the code in the next iteration of the real event loop, without a host. */
export function setRealImmediate(run: () => void): void {
  runOnHost(undefined, () => setImmediate(run));
}

/** Captured before a test runner's fake timers can replace it. */
const { setImmediate } = globalThis;

/** Uses something deprecated or experimental. A warning would be about splitbrain, and of no use to the user. */
export function withoutWarnings<T>(use: () => T): T {
  const emitWarning: unknown = Reflect.get(process, 'emitWarning');
  process.emitWarning = () => undefined;
  try {
    return use();
  } finally {
    Reflect.set(process, 'emitWarning', emitWarning);
  }
}

/** A module of Node.js, loaded only now. Empty if this build lacks it. */
export function loadBuiltin(name: string): object {
  return withoutWarnings(() => process.getBuiltinModule(`node:${name}`)) ?? {};
}

export function readSymbol(holder: object, description: string): unknown {
  const symbol = Object.getOwnPropertySymbols(holder).find((key) => key.description === description);
  return symbol && Reflect.get(holder, symbol);
}
