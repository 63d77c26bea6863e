/** Malformed requests are refused, the refusal names the field, and nothing changes. */
import assert from 'node:assert/strict';
import type { Json, JsonObject } from '../../../../harness/base/json.ts';
import type { StoryWorld } from '../../../support/targets/story-world.ts';
import { car, change, flight, room, up, violations } from './plans.ts';

const pivot = { ...flight, pivot: true };
const gift = change('hotels', 'miles/1', 5);
const nested = (depth: number): Json => (depth === 0 ? flight : { sequence: [nested(depth - 1)] });
const many = (count: number): Json => ({
  parallel: Array.from({ length: count }, (_, index) => change('cars', `car/${index}`, -1)),
});
const [loan, spend] = [5, -5].map((add) => ({ ...change('cars', 'loan/1', add), step: `add ${add}` }));
const isolated = { isolated: true };
const saga = (plan: Json, more: JsonObject = {}): JsonObject => ({ id: 'a', plan, ...more });

/** Each bad request, what its refusal says, and a similar request that is accepted. */
const REQUESTS: readonly (readonly [why: RegExp, bad: JsonObject, good: JsonObject])[] = [
  [/"id" must be a non-empty string/, { plan: flight }, saga(flight)],
  [/"plan" must be an object/, { id: 'a' }, saga(flight)],
  [/"plan" must be a transaction/, saga({}), saga(flight)],
  [/"plan" must be a transaction/, saga({ sequence: [] }), saga({ sequence: [flight] })],
  [/"plan" must be a transaction/, saga({ sequence: [flight], first: [room] }), saga({ first: [room] })],
  [
    /"plan.sequence\[1\]" must be an object/,
    saga({ sequence: [flight, 7] }),
    saga({ sequence: [flight, room] }),
  ],
  [
    /"plan.parallel\[0\].at" must be one of flights/,
    saga({ parallel: [{ ...car, at: 'ships' }] }),
    saga(car),
  ],
  [/"plan.step" must be a non-empty string/, saga({ ...flight, step: 1 }), saga(flight)],
  [/"plan.item" must be a non-empty string/, saga({ ...flight, item: null }), saga(flight)],
  [/"plan.add" must be an integer/, saga({ ...flight, add: -0.5 }), saga(flight)],
  [/"plan.add" must be an integer/, saga({ ...flight, add: '1' }), saga(flight)],
  [/"plan.pivot" must be true or false/, saga({ ...flight, pivot: 1 }), saga(pivot)],
  [/"isolated" must be true or false/, saga(flight, { isolated: 1 }), saga(flight, { isolated: true })],
  [/has more than 100 steps/, saga(many(101)), saga(many(100))],
  [/is nested more than 8 levels deep/, saga(nested(8)), saga(nested(7))],
  [
    /two steps with the name "seat\/1"/,
    saga({ sequence: [flight, flight] }),
    saga({ sequence: [flight, room] }),
  ],
  [/has 2 pivots/, saga({ sequence: [pivot, { ...room, pivot: true }] }), saga({ sequence: [pivot] })],
  [/must be a sequence with the pivot/, saga({ parallel: [pivot, room] }), saga({ sequence: [room, pivot] })],
  [/has a pivot, but isolated/, saga(pivot, { isolated: true }), saga(flight, { isolated: true })],
  [/takes something in "room\/1"/, saga({ sequence: [pivot, room] }), saga({ sequence: [pivot, gift] })],
  [/gives something in "miles\/1"/, saga({ sequence: [flight, gift] }), saga(gift, { isolated: true })],
  [
    /gives loan\/1 in "add 5" while "add -5" takes it in parallel/,
    saga({ first: [{ parallel: [{ first: [{ sequence: [loan, flight] }, room] }, spend] }] }, isolated),
    saga({ sequence: [loan, { parallel: [spend, room] }] }, isolated),
  ],
  [
    /takes it in parallel/,
    saga({ parallel: [spend, loan] }, isolated),
    saga({ parallel: [{ ...spend, at: 'hotels' }, loan] }, isolated),
  ],
  [/"plan.add" must be an integer/, saga({ ...car, add: -2e12 }), saga({ ...car, add: -1e12 })],
  [
    /"plan.item" .* 1024 bytes/,
    saga({ ...car, item: 'x'.repeat(1100) }),
    saga({ ...car, item: 'x'.repeat(1000) }),
  ],
  [/"plan" must have at most/, saga({ ...car, more: 'x'.repeat(70_000) }), saga({ ...car, more: 'x' })],
  [/"plan.timeoutMs" must be a number/, saga({ ...car, timeoutMs: 1e300 }), saga({ ...car, timeoutMs: 500 })],
  [/"ticket" must be an answer of n1/, saga(car, { ticket: 'n1/999' }), saga(car, { ticket: 'n1/0' })],
  [/"ticket" must be an answer of n1/, saga(car, { ticket: 'n2/0' }), saga(car, { ticket: 'n1/0' })],
];

const CHOREOGRAPHED: typeof REQUESTS = [
  [
    /"isolated" is supported only by the orchestrator/,
    saga({ sequence: [flight] }, { isolated: true }),
    saga({ sequence: [flight] }),
  ],
  [/"plan" must be a plain sequence/, saga({ parallel: [flight] }), saga({ sequence: [flight] })],
  [/"plan" begins at n3/, saga({ sequence: [room, flight] }), saga({ sequence: [flight, room] })],
];

describe('requests for sagas', () => {
  const nodes: readonly (readonly [node: string, requests: typeof REQUESTS])[] = [
    ['n1', REQUESTS],
    ['n2', CHOREOGRAPHED],
  ];
  for (const [node, requests] of nodes) {
    it(`should be refused by ${node} if they are malformed, and change nothing`, async () => {
      const world: StoryWorld = await up();
      const ask = (path: string, at: string, body: JsonObject = {}): ReturnType<typeof world.cluster.call> =>
        world.cluster.call(at, path, body, 1000);
      for (const [why, bad] of requests) {
        const reply = await ask('saga', node, bad);
        assert.equal(reply.kind, 'refused', JSON.stringify(bad));
        assert.match(reply.kind === 'refused' ? reply.error : '', why);
      }
      assert.partialDeepStrictEqual(await ask('ledger', 'n2'), { body: { clock: 0 } });
      assert.deepEqual(await ask('ticket', node), { kind: 'answer', body: `${node}/0` });
      assert.deepEqual(await violations(world), []);
    });
  }

  it('should be accepted if they are mended', async () => {
    const world: StoryWorld = await up();
    for (const [node, requests] of nodes) {
      for (const [index, [, , good]] of requests.entries()) {
        const reply = await world.cluster.call(node, 'saga', { ...good, id: `${node} ${index}` }, 1000);
        const error = reply.kind === 'answer' ? '' : reply.error;
        assert.ok(error === '' || error.startsWith('not enough'), `${JSON.stringify(good)}: ${error}`);
      }
    }
    await world.stop();
  });
});
