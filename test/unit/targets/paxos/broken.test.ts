/**
 * Each broken variant fails in a scripted scenario, and the correct Paxos passes the same one. Each scenario
 * is the shortest one that shows the mistake.
 */
import assert from 'node:assert/strict';
import type { Json } from '../../../../harness/base/json.ts';
import type { NodeProgram } from '../../../../harness/node/program.ts';
import { node as firstValue } from '../../../../targets/paxos/broken/first-value.ts';
import { node as ownValue } from '../../../../targets/paxos/broken/own-value.ts';
import { node as volatilePromise } from '../../../../targets/paxos/broken/volatile-promise.ts';
import { node as correct } from '../../../../targets/paxos/node.ts';
import { Fabric } from '../../../support/targets/fabric.ts';
import { pastAssertions } from '../../../support/targets/past-assertions.ts';

/** Returns true if the cluster behaved correctly. */
type Scenario = (program: NodeProgram) => Promise<boolean>;

/** Proposes without waiting for an answer. */
const propose = (fabric: Fabric, node: string, value: Json): void => {
  fabric.call(node, 'propose', { key: 'k', value }).catch(() => undefined);
};

/** Number of values that nodes have learned, over all their lives. */
const learned = (fabric: Fabric): number =>
  new Set(fabric.lines.filter(({ event }) => event === 'chosen').map(({ fields }) => fields.value)).size;

/** A second proposer starts when the first one's value is already chosen. */
const secondProposer: Scenario = async (program) => {
  const fabric = await Fabric.up({ nodes: 3, program });
  fabric.intercept = (_from, _to, { type }) => type !== 'chosen';
  await fabric.ask('n1', 'propose', { key: 'k', value: 'a' });
  await fabric.ask('n2', 'propose', { key: 'k', value: 'b' });
  return learned(fabric) === 1;
};

/**
 * The first value reached one acceptor, the second a majority. The next proposer receives the report of the
 * first value before that of the second.
 */
const leftOver: Scenario = async (program) => {
  const fabric = await Fabric.up({ nodes: 5, program });
  fabric.intercept = (_from, to, { type }) => type !== 'accept' || to === 'n1';
  propose(fabric, 'n1', 'a');
  await fabric.run(50);
  fabric.isolate('n1');
  fabric.intercept = (_from, _to, { type }) => type !== 'chosen';
  await fabric.ask('n3', 'propose', { key: 'k', value: 'b' });
  fabric.heal();
  // The acceptors that accepted b answer last.
  fabric.partition(['n2'], ['n3', 'n4', 'n5']);
  propose(fabric, 'n2', 'c');
  await fabric.run(50);
  fabric.heal();
  await fabric.run(1000);
  return learned(fabric) === 1;
};

/**
 * An acceptor promises to the second proposer and restarts. Then the first proposer asks it, with a lower
 * ballot.
 */
const forgetful: Scenario = async (program) => {
  const fabric = await Fabric.up({ nodes: 3, program });
  fabric.cut('n1', 'n2');
  fabric.intercept = (_from, to, { type }) => !(type === 'accept' && to === 'n3');
  propose(fabric, 'n1', 'a');
  await fabric.run(20);
  fabric.partition(['n1'], ['n2', 'n3']);
  propose(fabric, 'n2', 'b');
  await fabric.run(20);
  fabric.partition(['n2'], ['n3']);
  fabric.crash('n3');
  await fabric.start('n3');
  fabric.heal();
  fabric.partition(['n2'], ['n1', 'n3']);
  fabric.intercept = (_from, _to, { type }) => type !== 'chosen';
  await fabric.run(700);
  fabric.heal();
  await fabric.run(700);
  return learned(fabric) === 1;
};

const STORIES: readonly (readonly [string, NodeProgram, Scenario])[] = [
  ['own-value', ownValue, secondProposer],
  ['first-value', firstValue, leftOver],
  ['volatile-promise', volatilePromise, forgetful],
];

describe('broken variants of paxos', () => {
  for (const [name, program, scenario] of STORIES) {
    it(`should break: ${name}`, async () => {
      assert.equal(await pastAssertions(() => scenario(program)), false);
    });

    it(`should pass the scenario of ${name}: the correct paxos`, async () => {
      assert.equal(await scenario(correct), true);
    });
  }
});
