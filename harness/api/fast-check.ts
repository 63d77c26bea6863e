/**
 * The `fc` of `splitbrain/explore`. fast-check 5 has dropped `check`, which programs written for earlier releases of
 * splitbrain call on this object.
 */
import { type Parameters, type Property, type RunDetails, assert } from 'fast-check';

export * from 'fast-check';

/** Runs the property as `assert` does, but returns the result, also if the property has failed. */
export async function check<Values>(
  property: Property<Values>,
  parameters: Parameters<Values> = {},
): Promise<RunDetails<Values>> {
  const { promise, resolve } = Promise.withResolvers<RunDetails<Values>>();
  const plugins = [...(parameters.plugins ?? []), () => ({ onAllRunsComplete: resolve })];
  // The default plugin is the one that throws.
  await assert(property, { ...parameters, noDefaultPlugins: true, plugins });
  return promise;
}
