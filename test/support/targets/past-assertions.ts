/**
 * Lets a broken variant run past its own assertions, so that a story can show what clients would see. As in a test run,
 * a false `always` is noted and does not throw.
 */
import assert from 'node:assert/strict';
import { setAssertionsFinder, NodeAssertions } from '../../../harness/node/assertions.ts';

/** If an invariant is named, the story must break it. */
export async function pastAssertions<T>(story: () => Promise<T>, invariant?: string): Promise<T> {
  const broken: unknown[] = [];
  const assertions = new NodeAssertions({
    log: (level, _event, { name }) => void (level === 'error' && broken.push(name)),
    wall: () => 0,
  });
  setAssertionsFinder(() => assertions);
  try {
    const result = await story();
    if (invariant !== undefined) assert.ok(broken.includes(invariant), `broken: ${broken.join(', ')}`);
    return result;
  } finally {
    setAssertionsFinder(() => undefined);
  }
}
