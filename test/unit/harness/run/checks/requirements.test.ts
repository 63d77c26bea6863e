import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { Checklist } from '../../../../../harness/run/checks/checklist.ts';
import {
  listRequirementsMetByPlan,
  listRequiredFaults,
} from '../../../../../harness/run/checks/requirements.ts';
import { faults } from '../../../../../nemesis/index.ts';
import { AIMS } from '../../../../../nemesis/common/aim.ts';

const missing = (requirements, ...runs) =>
  runs
    .reduce((list, run) => list.add(run), new Checklist(requirements))
    .missing.map((one) => one.requirement);

describe('requirements', () => {
  it('should follow from the faults that are named', () => {
    assert.deepEqual(listRequiredFaults('kill,packets:loss@leader+corrupt'), [
      'fault kill',
      'fault packets:loss@leader',
      'fault packets:corrupt',
    ]);
    assert.deepEqual([listRequiredFaults('none'), listRequiredFaults(undefined)], [[], ['fault']]);
  });

  it('should be met by every kind of every family, and only with the aim that is named', () => {
    for (const family of faults)
      for (const kind of Object.keys(family.kinds)) {
        const aim = family.aimed && !(kind in AIMS) ? 'leader' : undefined;
        const met = listRequirementsMetByPlan(
          family.plan(kind, ['n1', 'n2', 'n3', 'n4', 'n5'], createRandom('1'), aim),
        );
        const name = `${family.name}:${kind}`;
        assert.ok(met.includes(listRequiredFaults(aim ? `${name}@${aim}` : name)[0]), name);
        assert.ok(!met.includes(listRequiredFaults(`${name}@n2`)[0]), name);
      }
  });

  it('should add up over complete runs only', () => {
    const required = ['fault kill', 'fault pause'];
    const killed = { met: ['run', 'fault kill'] };
    assert.deepEqual(missing(required, killed, { met: ['run', 'fault pause'] }), []);
    assert.deepEqual(missing(required, killed, { met: ['fault pause'] }), ['fault pause']);
    assert.deepEqual(missing([], { met: [] }), ['run']);
  });

  it('should let no run make up for the writes that another did not read back', () => {
    const complete = { met: ['run'] };
    const unknown = (obstacles) => missing([], complete, { met: [], obstacles }, complete);
    assert.deepEqual(unknown({ 'read-back': '3 of 9 writes' }), ['read-back']);
    assert.deepEqual(unknown({ run: 'too thin' }), []);
  });
});
