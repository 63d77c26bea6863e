/** A runtime has the abilities of its column, except those that its machine or its target does not allow. */
import assert from 'node:assert/strict';
import { getAbilities, listAbilities, withoutAbilities } from '../../../../harness/cluster/abilities.ts';
import { withOperator } from '../../../../harness/external/operator.ts';
import { podsRuntime } from '../../../../harness/external/pods/runtime.ts';
import { runningRuntime } from '../../../../harness/external/running.ts';

const listNames = ({ abilities }) => [...abilities.keys()];

describe('the abilities of a runtime', () => {
  const runtime = { abilities: getAbilities('kubernetes') };

  it('should stay without an obstacle', () => {
    assert.equal(withoutAbilities(runtime, ['kill'], undefined), runtime);
  });

  it('should be removed by an obstacle, which the runtime remembers', () => {
    const restricted = withoutAbilities(runtime, ['kill'], 'no controller');
    assert.deepEqual(listNames(restricted), ['cut', 'client-proxy', 'maintenance']);
    assert.deepEqual(restricted.lacks, { kill: 'no controller' });
  });

  it('should be selected by any of several traits', () => {
    assert.deepEqual(listAbilities('application', 'reshaping'), ['statements', 'steps', 'upgrade', 'spares']);
  });

  it('should include disk and clock faults only for pods with data and a clock', () => {
    const equipped = podsRuntime({ pods: [{ id: 'n1', data: '/data' }] }, { clock: () => 0 });
    assert.ok(equipped.abilities.has('clock') && equipped.abilities.has('rollback'));
    const bare = podsRuntime({ pods: [{ id: 'n1' }] }, {});
    const lacking = ['clock', ...listAbilities('disk', 'application')];
    assert.deepEqual(
      listNames(bare).filter((ability) => lacking.includes(ability)),
      [],
    );
    assert.match(bare.lacks.clock, /`clock` function/);
    assert.match(bare.lacks.power, /needs a volume/);
  });

  it('should be only those for which a running cluster has functions', () => {
    const listFor = (given) => {
      const system = { kind: 'running', nodes: {}, ...given };
      return listNames(withOperator(runningRuntime(system), system));
    };
    assert.deepEqual(listFor({}), ['client-proxy']);
    assert.deepEqual(listFor({ faults: { kill: {} }, maintenance: { compact: () => undefined } }), [
      'kill',
      'client-proxy',
      'maintenance',
    ]);
  });
});
