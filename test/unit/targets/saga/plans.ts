/** Short ways to write plans, and to ask for them, in the tests of this folder. */
import type { Completion } from '../../../../harness/client/client.ts';
import type { Json, JsonObject } from '../../../../harness/base/json.ts';
import { StoryWorld, type Actor } from '../../../support/targets/story-world.ts';
import target from '../../../../targets/saga/target.ts';

/** The checkers of all workloads. */
const CHECKERS = ['saga', 'bank'];

/** One transaction. The step has the name of its item. */
export const change = (at: string, item: string, add: number): JsonObject => ({ step: item, at, item, add });
export const flight = change('flights', 'seat/1', -1);
export const room = change('hotels', 'room/1', -1);
export const car = change('cars', 'car/1', -1);
/** There are none of these, so this step is always refused. */
export const yacht = change('cars', 'yacht/1', -1);

/** Asks for a saga whose steps follow one another. */
export function buy(
  client: Actor,
  id: string,
  steps: readonly Json[],
  more: JsonObject = {},
): Promise<Completion> {
  return client('trip', { id, plan: { sequence: steps }, ...more });
}

export const up = (variant?: string, seed?: string, options: JsonObject = {}): Promise<StoryWorld> =>
  StoryWorld.up({ ...target, options: { ...target.options, ...options } }, variant, seed);

/** Runs sagas that change nothing, at the service of `flight`. */
export async function others(world: StoryWorld, count: number, more: JsonObject = {}): Promise<void> {
  const client = world.actor();
  for (let done = 0; done < count; done++)
    await buy(client, `other ${world.history.length}`, [change('flights', 'seat/1', 0)], more);
}

/** The checkers that report a violation, once all sagas are over. */
export async function violations(world: StoryWorld): Promise<string[]> {
  const last = await world.actor()('audit');
  const names: string[] = [];
  for (const name of CHECKERS) if ((await world.verdict(name)) === false) names.push(name);
  await world.stop();
  return last.type === 'ok' ? names : [...names, JSON.stringify(last)];
}
