import assert from 'node:assert/strict';
import { serviceAsProcesses } from '../../../../harness/external/processes/runtime.ts';
import { service } from '../../../../harness/index.ts';
import { withExceptions } from '../../../../harness/races/execution/exception.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

/** Logs after its response, and in colour. */
const SERVER = `const [host, port] = process.argv[1].split(':');
require('http').createServer(({ url }, response) => {
  const log = () => console.error('\\x1b[31m%s\\x1b[0m', new RangeError('no ' + url).stack);
  response.writeHead(500).end(() => url === '/silent' || setImmediate(log));
}).listen(port, host)`;

for (const isStored of [true, false])
  describe(`withExceptions, on a cluster ${isStored ? 'with' : 'without'} a directory`, () => {
    const directory = temporaryDirectory();
    let cluster;
    const send = (node, path) => cluster.system.access(node, 60_000).request('http', path, { method: 'GET' });

    before(async () => {
      const args = ({ listen }) => ['-e', SERVER, listen.http];
      const system = service({ command: process.execPath, ports: ['http'], args });
      cluster = serviceAsProcesses(system, directory.path).create({
        runId: `exceptions-${process.pid}`,
        nodes: ['n1', 'n2'],
        options: {},
        seed: '1',
        directory: isStored ? directory.path : '',
        progress: () => undefined,
      });
      await cluster.start();
    });
    after(async () => {
      await cluster?.stop();
      directory.remove();
    });

    it('should return what each instance has logged, and nothing from before the work', async () => {
      const sendBoth = (...paths) =>
        withExceptions(
          cluster,
          () => Promise.all(paths.map((path, at) => send(cluster.nodes[at], path))),
          () => cluster.nodes,
        );
      const [responses, first] = await sendBoth('/tea', '/milk');
      assert.equal(responses[0].status, 500);
      assert.deepEqual(Object.fromEntries(first), { n1: 'RangeError: no /tea', n2: 'RangeError: no /milk' });
      const [, second] = await sendBoth('/silent', '/milk');
      assert.deepEqual(Object.fromEntries(second), { n2: 'RangeError: no /milk' });
    });
  });
