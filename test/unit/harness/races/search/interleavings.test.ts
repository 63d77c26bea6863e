import assert from 'node:assert/strict';
import { runInterleavings } from '../../../../../harness/races/search/interleavings.ts';
import { Tally } from '../../../../../harness/races/search/tally.ts';
import { createProfile, run } from '../runs.ts';

const STATEMENTS = ['SELECT stock FROM item', 'UPDATE item SET stock = 0'];

describe('a request that shares one connection with a copy of itself', () => {
  // Only a plan with deferred jobs holds the second request, because the pair has a single serial order.
  for (const order of [
    [0, 1],
    [1, 0],
  ])
    it(`should also be held before its earlier statements, at position ${order[0]} of the pair`, async () => {
      const serial = run(
        'buy:ok buy:ok',
        [],
        [0, 1].flatMap((by) => STATEMENTS.map((text) => [by, text])),
      );
      const [read, write] = serial.sent.map(({ name }) => name);
      const session = {
        isInTests: true,
        profile: createProfile(),
        run: async () => ({ ...serial, breakpointResult: 'queued' }),
      };
      const plan = { order, breakpoint: { service: 'db', name: write, occurrence: 1 } };
      const context = { session, tally: new Tally(), pair: serial.requests, isQuick: false };
      const interleavings = await runInterleavings([plan], [serial], {}, context);
      assert.deepEqual(
        interleavings.map(({ schedule }) => schedule.breakpoint.name),
        [write, read],
      );
    });
});
