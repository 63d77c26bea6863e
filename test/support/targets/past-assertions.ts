/** Lets a broken variant run past its own assertions, so that a story can show what clients would see. */
import { hostAssertions, NodeAssertions } from '../../../harness/node/assertions.ts';

export async function pastAssertions<T>(story: () => Promise<T>): Promise<T> {
  const assertions = new NodeAssertions({ log: () => undefined, wall: () => 0 });
  hostAssertions(() => assertions);
  try {
    return await story();
  } finally {
    hostAssertions(() => undefined);
  }
}
