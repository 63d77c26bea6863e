/**
 * The coordination service in the simulator: the claims of each workload hold under many faults at once, and a run
 * repeats byte for byte.
 */
import { verify } from '../../../../harness/api/mocha.ts';
import { inSimulator, moreThan } from '../../../support/in-simulator.ts';
import { assertRepeatable } from '../../../support/repeatable.ts';

const target = 'coordination';
const nemesis = 'partition,kill,pause,packets,clock';

describe('coordination in the simulator', function () {
  it('should give the same history for the same seed, byte for byte', () => assertRepeatable(target));

  const workload = ['lock', 'read-write-lock', 'election', 'znodes', 'sessions', 'watches'];
  const check = moreThan(10, 'update', 'examine', 'campaign', 'create', 'register', 'watch');
  verify(target, inSimulator({ workload, nemesis, rate: 60, timeLimit: '8s', check }));
});
