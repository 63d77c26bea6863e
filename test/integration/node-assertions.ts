/** The assertions of a program, on a cluster of `CONTEXT_PLAN`. Every runtime must pass these tests. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { assertions } from '../../checkers/standard/assertions.ts';
import { listAssertions } from '../../harness/history/assertions.ts';
import { watchInvariants } from '../../harness/invariants/run/node-watch.ts';
import { readNodeLogs } from '../../harness/store/node-logs.ts';

/** The text of the line that `file:line` names. */
function lineAt(place) {
  const [, file, line] = /^(.*):(\d+)$/.exec(place);
  return readFileSync(file, 'utf8').split('\n')[line - 1];
}

/** Defines the tests. A simulated cluster needs no directory. `shiftsSystem`: a node has no true clock. */
export function testAssertions(cluster, directory, { shiftsSystem = false } = {}) {
  const ask = async (node, path, body = {}) => (await cluster().call(node, path, body, 60_000)).body;
  const logs = async () => {
    if (directory !== undefined) {
      await cluster().collect({ disks: false });
      return readNodeLogs(directory(), cluster().nodes);
    }
    const entries = (node) => cluster().entries(node);
    return Object.fromEntries(cluster().nodes.map((node) => [node, entries(node)]));
  };
  /** What one look at the cluster finds broken. */
  const look = async (invariants) => {
    const over = new AbortController();
    let found;
    const { finish: lookLast } = watchInvariants({
      cluster: cluster(),
      target: { name: 'sample', invariants },
      onFirstCheck: () => undefined,
      onBroken: (value) => (found = value),
      onTargetBug: (error) => (found = error),
      signal: over.signal,
    });
    await (lookLast() ?? cluster().time.sleep(1));
    over.abort();
    return found;
  };

  it('should take an open rare path now and then', async () => {
    const taken = await ask('n1', 'rare');
    assert.ok(taken > 0 && taken < 700, `${taken} of 1000`);
  });

  it('should test an invariant over the statuses of all nodes', async () => {
    assert.equal(await look({ both: ({ n1, n2 }) => n1 !== undefined && n2 !== undefined }), undefined);
    assert.equal((await look({ alone: ({ n2 }) => n2 === undefined })).broken, 'alone');
  });

  it('should pass assertions that hold', async () => {
    await ask('n1', 'check', { holds: true, name: 'good' });
    await ask('n1', 'run', { name: 'check', value: true });
    const seen = await logs();
    assert.equal(assertions.check([], { logs: seen }).summary, '2 invariants held.');
    assert.equal(listAssertions(seen, 'sometimes')[0].entry.name, 'good');
    assert.equal(await look({}), undefined);
  });

  it('should show a failure at once, and keep its line and true time beyond a kill', async () => {
    await cluster().clocks.skew('n2', { offsetMs: 3_600_000 });
    await ask('n2', 'run', { name: 'check', value: false });
    assert.deepEqual(await look({}), { broken: 'of a function', node: 'n2' });
    await ask('n2', 'check', { holds: false, name: 'bad' });
    await cluster().kill('n2');
    await cluster().restart('n2');
    const failed = listAssertions(await logs(), 'always').filter(({ entry }) => !entry.held);
    assert.deepEqual(
      failed.map(({ node, entry }) => [node, lineAt(entry.at).trim()]),
      [
        ['n2', "always(value, 'of a function');"],
        ['n2', 'always(holds, name, { holds });'],
      ],
    );
    for (const { entry } of failed)
      assert.equal(Math.round((entry.time - entry.trueTime) / 60_000), shiftsSystem ? 0 : 60);
  });
}
