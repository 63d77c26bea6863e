/** The file system in the simulator. For the broken variants see test/unit/targets/dfs/broken.test.ts. */
import { verify } from '../../../../harness/api/mocha.ts';
import { inSimulator, moreThan } from '../../../support/in-simulator.ts';
import { assertRepeatable } from '../../../support/repeatable.ts';

describe('dfs in the simulator', () => {
  it('should give the same history for the same seed, byte for byte', () => assertRepeatable('dfs'));

  verify(
    'dfs',
    inSimulator({
      nemesis: ['partition,kill,pause', 'power,crash-point,packets'],
      rate: 40,
      check: moreThan(50, 'append'),
    }),
  );

  verify(
    'dfs',
    inSimulator({
      workload: 'files',
      nemesis: ['partition,kill,pause'],
      rate: 40,
      check: moreThan(5, 'upload'),
    }),
  );
});
