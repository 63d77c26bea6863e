/** Generators that depend on when and on which threads they are first asked, such as a time limit. */
import { fromSteps } from './wrapper.ts';
import type { Generator, GeneratorContext } from './generator.ts';

/**
 * Creates a generator lazily, when its first operation is requested. `build` must be pure.
 *
 * @example defer(({ threads }) => limit(threads.length, repeat(op('read'))))
 */
export function defer(build: (context: GeneratorContext) => Generator): Generator {
  return fromSteps((context) => ({ change: build(context) }));
}
