/** A fault in pods counts unless the program's traffic or files were beyond its reach. */
import assert from 'node:assert/strict';
import { allLinks } from '../../../../harness/cluster/cluster.ts';
import { probeLinks } from '../../../../harness/cluster/probe.ts';
import { serviceInPods } from '../../../../harness/external/pods/service.ts';
import { Chatters } from '../../../fixtures/external/chatter.ts';
import { requireDocker } from '../engine.ts';

/** `/dial/<host>` connects to a host, `/send/<host>` sends it a datagram, and `/write/<name>` makes a file. */
const SERVER = `require('http').createServer(({ url }, response) => {
  const [, action, word] = url.split('/');
  const done = () => response.end();
  if (action === 'dial') require('net').connect(9, word).on('error', done);
  else if (action === 'send') require('dgram').createSocket('udp4').send('!', 9, word, done);
  else if (action === 'write') require('fs').writeFile('/data/' + word, '', done);
  else done();
}).listen(8000)`;

describe('faults that miss the program of a pod', () => {
  before(requireDocker);

  it('should be told from those that meet it, and from cuts between independent nodes', async () => {
    const service = { image: { debian: [] }, args: ['node', '-e', SERVER], ports: { client: 8000 } };
    const abilities = new Set(['cut', 'disk-full'] as const);
    await using pods = new Chatters(serviceInPods(service, import.meta.dirname), ['n1', 'n2'], { abilities });
    const { cluster } = pods;
    await cluster.start();
    await probeLinks(cluster, allLinks(cluster.nodes), 500);
    assert.equal(await cluster.findMiss(['cut'], ['n1']), undefined);

    const [gateway] = /^(?:\d+\.){3}/.exec(cluster.system.access('n1', 1000).advertised.client);
    await pods.ask('n2', `/dial/${gateway}1`);
    assert.match(
      (await cluster.findMiss(['cut'], ['n1'])).why,
      /n2 connected to something that is not a node/,
    );
    await pods.ask('n1', '/send/n2');
    assert.equal(await cluster.findMiss(['cut'], ['n1']), undefined);

    await pods.ask('n1', '/write/log');
    assert.match((await cluster.findMiss(['disk-full'], ['n2'])).why, /data directory of n2 has no file/);
    assert.equal(await cluster.findMiss(['disk-full'], ['n1', 'n2']), undefined);
  });
});
