/** Invariants over real nodes, whose answers come from different moments. */
import assert from 'node:assert/strict';
import { watchInvariants } from '../../../../../harness/invariants/run/node-watch.ts';

const ONE_LEADER = { 'one leader': (all) => Object.values(all).filter(({ leads }) => leads).length <= 1 };

/** Takes the first look and the last. `statusOf` gets the node and the number of the round, from 0. */
async function watch(statusOf, invariants = ONE_LEADER, failures = {}) {
  const told = { watched: [], broken: [], mistakes: [] };
  const rounds = { n1: 0, n2: 0 };
  const { promise: asleep, resolve: fallAsleep } = Promise.withResolvers();
  const call = async (node, path) => {
    const body = path === '_/status' ? statusOf(node, rounds[node]++) : (failures[node] ?? null);
    return body === undefined ? { kind: 'lost' } : { kind: 'answer', body };
  };
  const { finish: lookLast } = watchInvariants({
    cluster: { nodes: ['n1'], spares: ['n2'], call, time: { sleep: () => new Promise(() => fallAsleep()) } },
    target: { name: 'sample', invariants },
    onFirstCheck: (names) => told.watched.push(...names),
    onBroken: (value) => told.broken.push(value),
    onTargetBug: ({ message }) => told.mistakes.push(message),
    signal: new AbortController().signal,
  });
  await asleep;
  await lookLast();
  return told;
}

describe('invariants over real nodes', () => {
  it('should tell once of a violation that two rounds show, with a spare node too', async () => {
    const statuses = { n1: { leads: true }, n2: { leads: true } };
    assert.deepEqual((await watch((node) => statuses[node])).broken, [{ broken: 'one leader', statuses }]);
  });

  it('should ignore a mixture of moments', async () => {
    const told = await watch((node, round) => ({ leads: node === 'n2' || round === 0 }));
    assert.deepEqual(told, { watched: ['one leader'], broken: [], mistakes: [] });
  });

  it('should confirm a violation although a field that it does not read keeps changing', async () => {
    const { broken } = await watch((_, round) => ({ leads: true, clock: round }));
    assert.deepEqual([broken[0].broken, broken[0].unconfirmed], ['one leader', undefined]);
  });

  it('should tell of a violation that lasts to the end as unconfirmed, if its fields keep changing', async () => {
    assert.equal((await watch((_, round) => ({ leads: 1 + round }))).broken[0].unconfirmed, true);
  });

  it('should find a violation that only the last look sees', async () => {
    assert.equal((await watch((_, round) => ({ leads: round > 0 }))).broken.length, 1);
  });

  it('should not say that it tested anything if no node answers', async () => {
    assert.deepEqual((await watch(() => undefined)).watched, []);
  });

  it('should tell of a failed `always`', async () => {
    assert.deepEqual((await watch(assert.fail, {}, { n2: { name: 'a' } })).broken, [
      { broken: 'a', node: 'n2' },
    ]);
    assert.deepEqual((await watch(assert.fail, {}, { n2: {} })).broken, []);
  });

  it('should name an invariant that throws or gives no boolean', async () => {
    const mistakes = async (a) => (await watch(() => ({}), { a })).mistakes.join('\n');
    assert.match(
      await mistakes(({ n9 }) => n9.leads),
      /^sample: invariants: "a": it threw .*node-watch\.test\.ts:\d+/,
    );
    assert.match(
      await mistakes(async () => true),
      /expected the invariant to return true or false, got Promise/,
    );
    assert.equal(await mistakes(() => true), '');
  });
});
