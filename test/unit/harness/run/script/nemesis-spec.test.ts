import assert from 'node:assert/strict';
import type { Ability } from '../../../../../harness/cluster/abilities.ts';
import type { Runtime } from '../../../../../harness/cluster/cluster.ts';
import { UsageError } from '../../../../../harness/base/errors.ts';
import { parseNemesis } from '../../../../../harness/run/script/nemesis-spec.ts';
import { faults } from '../../../../../nemesis/index.ts';
import { abilitiesNamed } from '../../../../support/fake-cluster.ts';

const NODES = ['n1', 'n2', 'n3'];

function runtimeWith(...abilities: Ability[]): Runtime {
  return {
    name: 'limited',
    summary: '',
    abilities: abilitiesNamed(...abilities),
    probe: () => Promise.resolve({ available: true, detail: '' }),
    create: () => assert.fail('nothing is started here'),
    reap: () => Promise.resolve([]),
  };
}

const everything = runtimeWith('kill', 'pause', 'cut', 'reset', 'delay', 'rate');
const parse = (text: string, runtime = everything): ReturnType<typeof parseNemesis> =>
  parseNemesis(text, { families: faults, runtime, nodes: NODES });

describe('parseNemesis', () => {
  it('should return each family with the kinds that it may draw', () => {
    const parts = parse('partition:ring+leader,kill');
    assert.deepEqual(
      parts.map(({ family, kinds }) => [family.name, kinds]),
      [
        ['partition', ['ring', 'leader']],
        ['kill', ['one', 'minority', 'majority', 'all', 'leader']],
      ],
    );
  });

  it('should return nothing for none', () => {
    assert.deepEqual(parse('none'), []);
  });

  it('should accept a partition written out by nodes', () => {
    assert.deepEqual(parse('partition:n1/n2-n3')[0]?.kinds, ['n1/n2-n3']);
  });

  const refused: readonly (readonly [string, RegExp])[] = [
    ['', /expected fault types, such as partition,kill, or none/],
    ['partitoin', /there is no fault "partitoin" \(did you mean partition\?\)/],
    ['partition:rng', /\(did you mean ring\?\); kinds are/],
    ['earthquake', /there is no fault "earthquake"; expected one of partition, kill, pause/],
    ['kill:half', /"half" is not a node selector .* \(n1 n2 n3\); kinds are one, minority/],
    ['partition:n1/n9', /there is no node "n9"; the nodes are n1 n2 n3/],
    ['partition:n1-n2/n2', /node n2 is in two groups/],
    ['partition:n1-n2-n3', /the partition cuts no link/],
    ['kill,kill:all', /kill is listed twice/],
    ['kill:one@leader', /kill chooses its nodes itself; remove "@leader"/],
    [
      'bit-flip:dusk',
      /bit-flip has no kind "dusk"; kinds are .*; add @ to choose the nodes, as in \w+@leader/,
    ],
    [
      'bit-flip:running@n9',
      /"n9" is not a node selector .* \(n1 n2 n3\); "@" must be followed by one of one, minority/,
    ],
  ];
  for (const [text, message] of refused) {
    it(`should refuse ${text} and name the right form`, () => {
      assert.throws(
        () => parse(text),
        (error) => error instanceof UsageError && message.test(error.message),
      );
    });
  }

  it('should refuse a fault that the runtime does not support, and list the supported ones', () => {
    const limited = runtimeWith('kill');
    assert.throws(
      () => parse('partition', limited),
      /cannot inject this fault here \(it lacks: cut\); it supports kill/,
    );
    assert.equal(parse('kill', limited).length, 1);
  });
});
