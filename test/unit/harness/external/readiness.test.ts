import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { listenOnLoopback } from '../../../../harness/cluster/ports.ts';
import { ClusterAccess } from '../../../../harness/external/cluster/access.ts';
import { Readiness } from '../../../../harness/external/readiness.ts';

describe('a `ready` function that returns false', () => {
  it('should be quoted with its last response, if it made a request', async () => {
    await using server = createServer(({ url }, response) =>
      response.writeHead(url === '/health' ? 403 : 200, { connection: 'close' }).end('no\naccess'),
    );
    const reach = { http: `127.0.0.1:${await listenOnLoopback(server)}` };
    const whyUnready = (ready) => {
      const deployment = { addresses: () => ({ reach, advertised: reach }) };
      const parts = { spec: { roles: [], protocol: { ready } }, deployment };
      const access = new ClusterAccess({ ...parts, nodes: ['n1'], killed: new Set() });
      const readiness = new Readiness({ ...parts, access }, () => false);
      return readiness.whyUnready('n1', 60_000).finally(() => access.close());
    };
    const ask =
      (path) =>
      async ({ request }) =>
        (await request('http', path)).status === 200;
    assert.equal(
      await whyUnready(ask('/health')),
      '`ready` returned false after GET /health → 403 no access',
    );
    assert.equal(await whyUnready(ask('/')), undefined);
    assert.equal(await whyUnready(() => false), '`ready` returned false');
  });
});
