/** `splitbrain up` with spares and options, on real processes. */
import assert from 'node:assert/strict';
import { parseNodeOptions } from '../../../harness/tasks/up/node-options.ts';
import { connect } from '../../../harness/client/connection.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { up } from '../../support/e2e/up.ts';
import { perform, sessionsOf } from '../../support/targets/examples.ts';

const [SESSION] = sessionsOf(
  '',
  `\`\`\`requests
npx splitbrain up raft --runtime process --nodes 1 --spares 1 --option maxStoreBytes=20 --option heartbeatMs=50
n1  write {"key":1,"value":"more than twenty bytes"}  # soon {"error":"store-full"}
n2  _/status {}                                       # {"voters":["n1"]}
n1  members {"add":"n2"}                              # soon …
n2  _/status {}                                       # soon {"voters":["n1","n2"]}
\`\`\``,
);

describe('splitbrain up', () => {
  const folder = temporaryDirectory();
  after(() => folder.remove());

  it('should give its options to the nodes, and start spares that can join', async () => {
    await using cluster = await up(SESSION.args, { cwd: folder.path });
    for (const example of SESSION.examples) await perform(example, connect(cluster.addresses), new Map());
  });

  it('should refuse spares that can never join, and a value that the nodes refuse', async () => {
    for (const [args, message] of [
      ['paxos --spares 1', /--spares: the members of paxos cannot change; use --nodes/],
      ['raft --nodes 1 --option maxBatch=0', /option "maxBatch" is 0; expected a positive integer/],
    ]) {
      const all = ['up', ...args.split(' '), '--runtime', 'process'];
      const { code, stderr } = await splitbrain(all, { cwd: folder.path });
      assert.equal(code, 254);
      assert.match(stderr, message);
    }
  });

  const target = { name: 't', options: { size: 1, label: 'a' }, upOptions: { size: 100, range: [1, 2] } };

  it('should prefer the options for people, and read each change by the type of the usual value', () => {
    assert.deepEqual(parseNodeOptions(target), { size: 100, label: 'a', range: [1, 2] });
    const changed = parseNodeOptions(target, ['size=2', 'label=7=8', 'range=[3,4]', 'size=3']);
    assert.deepEqual(changed, { size: 3, label: '7=8', range: [3, 4] });
  });

  it('should name what is wrong with an option', () => {
    for (const [change, message] of [
      ['size', /expected name=value/],
      ['siz=1', /no option "siz" \(did you mean size\?\); it has size, label, range/],
      ['size=big', /--option size: expected a value like 100, got "big"/],
      ['size=1e999', /expected a value like 100/],
      ['range=3', /expected a value like \[1,2\]/],
    ])
      assert.throws(() => parseNodeOptions(target, [change]), { name: 'UsageError', message });
  });
});
