/** Like Node's `assert`, which is loaded only on failure. Loading it would delay every `splitbrain check`. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) process.getBuiltinModule('node:assert').fail(message);
}
