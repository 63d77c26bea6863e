import assert from 'node:assert/strict';
import { runtimeOfSystem } from '../../../../harness/external/runtimes.ts';
import { SYSTEM } from '../../../../harness/external/shape.ts';
import { parseNemesis } from '../../../../harness/run/script/nemesis-spec.ts';
import { faults } from '../../../../nemesis/index.ts';

const idle = () => undefined;

async function listKinds(text, more) {
  const system = SYSTEM.parse({ kind: 'service', command: 'sh', ports: ['client'], ...more });
  const runtime = await runtimeOfSystem(system, import.meta.url, 'process');
  const target = { name: 'db', system };
  return parseNemesis(text, { families: faults, runtime, nodes: ['n1', 'n2', 'n3'], target })[0].kinds;
}

describe('the faults that a target must define', () => {
  it('should accept the maintenance actions of the target, and no others', async () => {
    const own = { maintenance: { compact: idle } };
    assert.deepEqual(await listKinds('maintenance:compact@leader+any', own), ['compact@leader', 'any']);
    await assert.rejects(
      listKinds('maintenance:compakt', own),
      /db has no maintenance action "compakt".*compact/,
    );
    await assert.rejects(listKinds('maintenance'), /db has no maintenance actions/);
    await assert.rejects(
      listKinds('maintenance', { maintenance: { 'a,b': idle } }),
      /expected names of letters/,
    );
  });

  it('should change members only if the target says how', async () => {
    const members = { list: idle, add: idle, remove: idle };
    assert.deepEqual(await listKinds('membership', { members }), ['leave', 'leave-leader']);
    await assert.rejects(listKinds('membership'), /`members` in its service/);
  });

  it('should upgrade only to a version that this runtime can start', async () => {
    const upgradeTo = (upgrade) => listKinds('scenario:rolling-upgrade', { upgrade });
    assert.deepEqual(await upgradeTo({ command: 'bash' }), ['rolling-upgrade']);
    for (const upgrade of [undefined, { image: 'db:2' }])
      await assert.rejects(upgradeTo(upgrade), /upgrade: \{ command \}/);
    await assert.rejects(upgradeTo({ command: undefined }), /none of them undefined/);
  });
});
