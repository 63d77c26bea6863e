/**
 * Generators that depend on when and where they are first asked. A time limit counts from that moment, and groups
 * consist of the threads that are available then. The first answer changes the generator into the one that was built,
 * so that it is built only once.
 */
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
