/**
 * Registers on majorities in the simulator, with fixed members and on the hash ring: their claims hold while nodes fail
 * and members change, and a run repeats byte for byte.
 */
import { verify } from '../../../../harness/api/mocha.ts';
import { inSimulator, moreThan } from '../../../support/in-simulator.ts';
import { assertRepeatable } from '../../../support/repeatable.ts';

for (const [target, nemesis, runs] of [
  ['abd-register', 'partition,kill,pause,packets,crash-point', 3],
  // The first three runs do not change the members.
  ['hash-ring', 'partition,kill,packets,crash-point,membership', 5],
]) {
  describe(`${target} in the simulator`, () => {
    it('should give the same history for the same seed, byte for byte', () => assertRepeatable(target));

    verify(
      target,
      inSimulator({ nemesis, runs, rate: 100, timeLimit: '8s', check: moreThan(runs * 20, 'write') }),
    );
  });
}
