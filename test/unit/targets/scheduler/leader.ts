/** Sends requests to the leader of a scheduler in virtual time. */
import assert from 'node:assert/strict';
import type { JsonObject } from '../../../../harness/base/json.ts';
import type { StoryWorld } from '../../../support/targets/story-world.ts';

/** The value of the leader's answer, or its error. */
export async function askLeader(world: StoryWorld, path: string, body: JsonObject = {}) {
  for (let round = 0; round < 100; round++) {
    for (const id of world.cluster.nodes) {
      const reply = await world.cluster.call(id, path, body, 500);
      if (reply.kind === 'answer') return reply.body.value ?? reply.body.error;
      if (reply.kind === 'refused' && reply.error.startsWith('bad-request')) return reply.error;
    }
    await world.sleep(50);
  }
  assert.fail(`no node answered ${path}`);
}
