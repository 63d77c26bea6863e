/** The client for other programs, when nodes fail and answers are lost. */
import assert from 'node:assert/strict';
import { onAnyNode } from '../../../../targets/dfs/connect.ts';
import { RemoteFiles } from '../../../../targets/dfs/remote.ts';
import { PIECE_BYTES } from '../../../../targets/dfs/requests.ts';
import { sample, SERVERS, story } from './world.ts';

/** A client that loses the first answer to each of these requests. */
function clientOf(cluster, ...lossy: string[]): RemoteFiles {
  const left = new Set(lossy);
  const call = async (node, request, body, timeoutMs) => {
    const reply = await cluster.call(node, request, body, timeoutMs);
    return left.delete(request) ? { kind: 'lost', error: 'no answer' } : reply;
  };
  return new RemoteFiles(onAnyNode({ nodes: SERVERS, call, now: () => cluster.time.now() / 1e6 }));
}

describe('dfs: the client for other programs', () => {
  it(
    'should pass over a dead and a frozen node, and fail when no node is left',
    story(async ({ cluster }) => {
      await cluster.kill('n2');
      await cluster.pause('n3');
      const files = clientOf(cluster);
      await files.write('/a', 'grüße');
      assert.equal(await files.readText('/a'), 'grüße');
      await assert.rejects(files.write('/b', 7), { name: 'Refusal', message: /a string or a Uint8Array/ });
      for (const node of ['n4', 'n5']) await cluster.kill(node);
      await assert.rejects(files.list('/'), { name: 'Error' });
    }),
  );

  it(
    'should repeat reads and pieces whose answers are lost, and no other change',
    story(async ({ cluster }) => {
      const files = clientOf(cluster, 'begin-upload', 'upload', 'read', 'append');
      const bytes = sample(PIECE_BYTES + 1);
      await files.write('/a', bytes);
      assert.ok(bytes.equals(await files.read('/a')));
      await assert.rejects(files.append('/log', 'once'), { name: 'Error', message: 'no answer' });
      assert.equal(await files.readText('/log'), 'once');
    }),
  );
});
