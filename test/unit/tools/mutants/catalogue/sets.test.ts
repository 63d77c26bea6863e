import assert from 'node:assert/strict';
import { exploreCommand } from '../../../../../harness/cli/explore.ts';
import { loadSubject } from '../../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../../harness/plan/search.ts';
import { targets } from '../../../../../targets/index.ts';
import { chooseMistakes, readCatalogue, type Planted } from '../../../../tools/mutants/catalogue/sets.ts';
import { patched } from '../../../../tools/mutants/catalogue/patch.ts';

describe('the catalogue', () => {
  let all: Planted[];
  before(async () => {
    all = await readCatalogue();
  });

  it('should have unique names, and only registered targets', () => {
    const names = [...all.map(({ name }) => name), ...Object.keys(targets)];
    assert.deepEqual(
      names.filter((name, index) => names.indexOf(name) !== index),
      [],
    );
    assert.deepEqual(
      all.filter(({ target }) => !(target in targets)),
      [],
    );
  });

  it('should have only patches that apply exactly once and still parse', () => {
    assert.ok(all.length > 0);
    for (const { name, patch } of all) assert.doesNotThrow(() => patched(patch), name);
  });

  it('should have only witnesses that explore accepts', async () => {
    for (const { name, target, witness } of all) {
      if (witness === undefined) continue;
      const command = exploreCommand();
      assert.deepEqual(command.parseOptions(witness.split(' ')), { operands: [], unknown: [] }, name);
      const subject = await loadSubject(target, {}, 'sim');
      assert.doesNotThrow(() => planSearch(subject, command.opts()), name);
    }
  });

  it('should choose by name, target and set', () => {
    const [one] = all;
    const some: Planted[] = [
      { ...one, name: 'a', target: 'raft', set: 'first' },
      { ...one, name: 'b', target: 'raft', set: 'second' },
      { ...one, name: 'c', target: 'paxos', set: 'second' },
    ];
    const chosen = (names: string[], set?: string): string =>
      chooseMistakes(some, names, set)
        .map(({ name }) => name)
        .join('');
    assert.deepEqual(
      [chosen([]), chosen(['raft']), chosen(['a', 'paxos']), chosen([], 'second')],
      ['abc', 'ab', 'ac', 'bc'],
    );
    assert.throws(() => chosen(['d']), /no mistake or target called "d"/);
    assert.throws(() => chosen([], 'last'), /no set called "last"/);
  });
});
