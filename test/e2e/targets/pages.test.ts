/**
 * The example requests on the pages of the primitives. They go to simulated nodes with the options of `up`, because on
 * a busy machine a real lease may end, or a real leader change, between two lines. With SPLITBRAIN_REAL_EXAMPLES=1,
 * they go to the cluster that `up` itself starts.
 */
import assert from 'node:assert/strict';
import { connect } from '../../../harness/client/connection.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { up } from '../../support/e2e/up.ts';
import { PAGES, perform, sessionsOf, simulatedUp, type Session } from '../../support/targets/examples.ts';

async function follow(session: Session, cwd: string): Promise<void> {
  const isReal = process.env['SPLITBRAIN_REAL_EXAMPLES'] === '1';
  await using cluster = isReal ? await up(session.args, { cwd }) : await simulatedUp(session);
  const nodes = 'addresses' in cluster ? connect(cluster.addresses) : cluster;
  const bindings = new Map();
  for (const example of session.examples) await perform(example, nodes, bindings);
}

describe('the example requests of the primitives', () => {
  const folder = temporaryDirectory();
  after(() => folder.remove());

  for (const session of PAGES.flatMap((page) => sessionsOf(page)))
    it(`should be answered as shown in ${session.page}: ${session.args.join(' ')}`, () =>
      follow(session, folder.path));

  it('should be told from examples that are wrong', async () => {
    const withEnd = (line: string): Promise<void> => {
      const lines = [
        'npx splitbrain up raft --runtime process',
        'leader write {"key":1,"value":2} # …',
        line,
      ];
      return follow(sessionsOf('', `\`\`\`requests\n${lines.join('\n')}\n\`\`\``)[0], folder.path);
    };
    await withEnd('leader read {"key":1} # {"value":2}');
    await assert.rejects(withEnd('leader read {"key":1} # {"value":3}'), /got .*"value":2/);
    await assert.rejects(withEnd('leader read {"key":1} # refused: too late'), /got .*"value":2/);
  });
});
