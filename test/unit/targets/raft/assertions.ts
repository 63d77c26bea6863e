/** Lets the nodes of a Fabric assert as in a test run, where a false `always` is noted and does not throw. */
import assert from 'node:assert/strict';
import { hostAssertions, NodeAssertions } from '../../../../harness/node/assertions.ts';

/** The same test, in which nodes can break invariants. They must break the named one, if a name is given. */
export function breaking(test: () => Promise<void>, invariant?: string): () => Promise<void> {
  return async () => {
    const broken: unknown[] = [];
    const assertions = new NodeAssertions({
      log: (level, _event, { name }) => void (level === 'error' && broken.push(name)),
      wall: () => 0,
    });
    hostAssertions(() => assertions);
    await test().finally(() => hostAssertions(() => undefined));
    if (invariant !== undefined) assert.ok(broken.includes(invariant), `broken: ${broken.join(', ')}`);
  };
}
