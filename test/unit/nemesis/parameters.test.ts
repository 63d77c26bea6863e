/** Schemas of parameters accept what families draw, and refuse anything else with its place. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { simRuntime } from '../../../harness/simulator/runtime.ts';
import { getAbilities } from '../../../harness/cluster/abilities.ts';
import type { FaultFamily } from '../../../harness/cluster/fault.ts';
import type { Json } from '../../../harness/base/json.ts';
import { createRandom } from '../../../harness/base/random.ts';
import { buildSchedule } from '../../../harness/run/script/schedule.ts';
import { readSchedule } from '../../../harness/run/script/schedule-file.ts';
import { faults, kill } from '../../../nemesis/index.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { familyOf, NODES } from './simulated-nodes.ts';

const ABLE = {
  ...simRuntime,
  abilities: new Map([...simRuntime.abilities, ...getAbilities('externalProcess')]),
};

describe('parameters of faults', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  function read(given: Json, families: readonly FaultFamily[] = faults): ReturnType<typeof readSchedule> {
    const file = join(scratch.path, 'faults.json');
    writeFileSync(file, JSON.stringify(given));
    return readSchedule(file, { families, runtime: ABLE, nodes: NODES, timeLimitMs: 10_000 });
  }

  it('should be accepted, and stay as they are, when a schedule gives them as they were drawn', () => {
    for (const family of faults) {
      for (const kind of [...Object.keys(family.kinds), ...(family.name === 'kill' ? ['n1-n2'] : [])]) {
        const plans = [1, 2, 3].map((seed) => ({
          ...family.plan(kind, NODES, createRandom(seed)),
          start: 5,
        }));
        const schedule = buildSchedule(read(plans), faults, NODES, createRandom(9), 10_000);
        assert.deepEqual(
          schedule.map(({ plan }) => JSON.stringify(plan.parameters)),
          plans.map(({ parameters }) => JSON.stringify(parameters)),
        );
      }
    }
  });

  for (const [family, kind, parameters, message] of [
    [
      'clock',
      'jump',
      { skews: { n1: { offsetMs: 'much' } } },
      /skews\.n1\.offsetMs: .*expected number.*"much"/,
    ],
    ['disk', 'failing', { trouble: { failng: 1 } }, /trouble: Unrecognized key: "failng"/],
    [
      'restart-storm',
      'one',
      { beats: [{ onMs: 5 }] },
      /beats\.0\.offMs: .*expected number, received undefined/,
    ],
    ['partition', 'flaky', { links: ['n1'] }, /links\.0: .*expected object, received string: "n1"/],
    [
      'partition',
      'halves',
      [{ from: 'n1' }],
      /parameters: expected a list of links or a list of nodes: \[\{"from"/,
    ],
    ['scenario', 'leader-hunt', { chases: [] }, /chases: .*expected array to have >=1 items: \[\]/],
  ] as const) {
    it(`should be refused with their place: ${family}:${kind} ${JSON.stringify(parameters)}`, () => {
      assert.throws(() => read([{ family, kind, parameters, start: 5 }]), message);
    });
  }

  it('should be checked also where a stored run gives them', async () => {
    const plan = { family: 'slow-node', kind: 'one', parameters: { busyMs: '5', nodes: ['n1'] } };
    await assert.rejects(
      familyOf('slow-node').aim(plan, assert.fail),
      /^Error: parameters\.busyMs: .*expected number, received string: "5"$/,
    );
  });

  it('should need only the form of drawn ones in a family that has no schema', () => {
    const { parametersProblem: _, ...own } = { ...kill, name: 'own' };
    assert.equal(read([{ family: 'own', kind: 'one', parameters: [5], start: 5 }], [own]).length, 1);
    const wrong = [{ family: 'own', kind: 'one', parameters: 5, start: 5 }];
    assert.throws(() => read(wrong, [own]), /expected a list, got a number/);
  });
});
