/** The fault `clients` on an outside system: real sockets through the proxies, with the first request struck. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect, createServer as createTcpServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { createRandom } from '../../../../harness/base/random.ts';
import { createLedger } from '../../../../harness/cluster/ledger.ts';
import { hostAndPort, running } from '../../../../harness/index.ts';
import { runtimeOfSystem } from '../../../../harness/external/runtimes.ts';
import { collectAbilities, parseNemesis } from '../../../../harness/run/script/nemesis-spec.ts';
import { simRuntime } from '../../../../harness/simulator/runtime.ts';
import { clients } from '../../../../nemesis/index.ts';
import { clientOn, listening, release } from '../../../fixtures/external/loopback.ts';
import { createCertificate } from '../../../fixtures/external/certificate.ts';

const PROXIES = new Set(['client-proxy']);
const POSTING = { client: { post: ({ post, value }) => post('client', '/', value) } };

async function proxied(address: string, parts, protocol = {}) {
  const system = running({ nodes: { a: { client: address } }, ...protocol });
  const { cluster, perform } = await clientOn({ system, ...parts }, undefined, PROXIES);
  async function begin(kind: string, share = 0) {
    const plan = clients.plan(kind, ['a'], createRandom(1));
    const parameters = kind === 'all' ? plan.parameters : { ...plan.parameters, share, delayMs: 60_000 };
    const fault = await clients.aim({ ...plan, parameters }, createLedger(cluster));
    await fault.inject();
    return fault;
  }
  return { cluster, perform, begin, access: () => cluster.system.access('a', 30_000) };
}

/** A web service that echoes, and keeps the bodies that it got. */
async function echoing(parts = POSTING) {
  const got = [];
  const server = createServer(async (request, response) => {
    const body = await text(request);
    if (body !== '') got.push(JSON.parse(body));
    response.end(body, () => server.emit('answered'));
  });
  const ready = ({ get }) => get('client', '/');
  return { got, server, ...(await proxied(await listening(server), parts, { ready })) };
}

/** Sends a request on a new connection, and returns all that comes back before the reset. */
async function untilReset(address: string): Promise<string> {
  let read = '';
  const socket = connect(hostAndPort(address)).on('data', (bytes) => (read += bytes));
  socket.write('request');
  const [error] = await once(socket, 'error');
  assert.equal(error.code, 'ECONNRESET');
  return read;
}

const answering = (answer?: string) =>
  listening(createTcpServer((socket) => socket.on('data', (bytes) => socket.write(answer ?? bytes))));

const RAW = {
  connect: ({ reach }) => connect(hostAndPort(reach.client)),
  client: { ask: ({ connection }) => ask(connection) },
};

async function ask(socket): Promise<string> {
  socket.write('hello');
  return String((await once(socket, 'data'))[0]);
}

describe('lost answers', () => {
  afterEach(release);

  for (const [kind, fate, outcome] of [
    ['drop', 'dropped', 'info'],
    ['delay', 'delayed', 'ok'],
  ]) {
    it(`should ${kind} the answer to a request that has arrived, which is ${outcome} when the fault ends`, async () => {
      const { got, server, perform, begin, access } = await echoing();
      const fault = await begin(kind);
      let completion;
      const performed = perform('post', 1).then((result) => (completion = result));
      await once(server, 'answered');
      // A later answer on another connection overtakes it.
      assert.equal(await access().post('client', '/', 2), 2);
      assert.deepEqual([got, completion], [[1, 2], undefined]);
      assert.deepEqual(await fault.conclude(), {
        confirmed: true,
        evidence: `1 of 2 requests arrived and had the response ${fate}`,
      });
      assert.equal((await performed).type, outcome);
      assert.equal((await perform('post', 3)).value, 3);
    });
  }

  it('should say info after a cut answer, and spare the probes', async () => {
    const { got, cluster, perform, begin } = await echoing();
    const fault = await begin('cut', 1);
    assert.equal(await cluster.awaitReady(), undefined);
    assert.equal((await perform('post', 1)).type, 'info');
    assert.deepEqual(got, [1]);
    assert.match((await fault.conclude()).evidence, /^1 of 1 request /);
    assert.equal((await perform('post', 2)).type, 'ok');
  });

  for (const [answer, parts] of [
    ['12345678', ['', '1234']],
    ['HTTP/1.0 200 OK\r\n\r\n1234567890123456789012345678901234567890', ['']],
  ]) {
    it(`should cut ${answer.slice(0, 8)} to ${JSON.stringify(parts)}, and then reset`, async () => {
      const { begin, access } = await proxied(await answering(answer), RAW);
      await begin('cut', 1);
      const read = await Promise.all(Array.from({ length: 8 }, () => untilReset(access().reach.client)));
      assert.deepEqual([...new Set(read)].sort(), parts);
    });
  }

  it('should spare the handshake in connect', async () => {
    const greeting = async (node) => {
      const socket = RAW.connect(node);
      await ask(socket);
      return socket;
    };
    const { perform, begin } = await proxied(await answering(), { ...RAW, connect: greeting });
    const fault = await begin('cut', 1);
    assert.partialDeepStrictEqual(await perform('ask'), { type: 'info', error: 'read ECONNRESET' });
    assert.match((await fault.conclude()).evidence, /^1 of 1 request /);
  });

  it('should send a request twice within its operation, and give the client one answer', async () => {
    const { got, perform, begin } = await echoing();
    const fault = await begin('twice', 1);
    const values = ['a', 'b', 'c', 'd', 'e', 'x'.repeat(200_000)];
    for (const value of values) {
      assert.equal((await perform('post', value)).value, value);
      assert.deepEqual(got.splice(0), [value, value]);
    }
    assert.deepEqual(await fault.conclude(), {
      confirmed: true,
      evidence: '6 of 6 requests arrived twice and got two responses',
    });
  });

  it('should send no other protocol twice, and say so', async () => {
    const { perform, begin } = await proxied(await answering(), RAW);
    const fault = await begin('twice');
    assert.equal((await perform('ask')).value, 'hello');
    const { evidence, ...seen } = await fault.conclude();
    assert.deepEqual(seen, { confirmed: false });
    assert.match(evidence, /only unencrypted HTTP/);
  });

  it('should cut clients off, and deliver what an open connection held when the cut ends', async () => {
    const { got, cluster, perform, begin } = await echoing();
    await perform('post', 1);
    const fault = await begin('all');
    const performed = perform('post', 2);
    for (const _ of [1, 2]) assert.equal(await cluster.awaitReady(), undefined);
    assert.deepEqual(got, [1]);
    assert.deepEqual(await fault.conclude(), {
      confirmed: true,
      evidence: '1 connection of clients stalled',
    });
    assert.equal((await performed).value, 2);
  });

  it('should be masked if no request comes by', async () => {
    const fault = await (await echoing()).begin('drop');
    assert.partialDeepStrictEqual(await fault.conclude(), { confirmed: false, masked: true });
  });

  for (const [parts, why] of [
    [
      { ...RAW, connect: ({ advertised }) => RAW.connect({ reach: advertised }) },
      /connected to a at .* bypassing the proxy/,
    ],
    [{ client: { ask: () => 'as a native driver would' } }, /no request went through the proxies/],
  ]) {
    it(`should be neither confirmed nor masked: ${why.source}`, async () => {
      const { perform, begin } = await proxied(await answering(), parts);
      const fault = await begin('cut');
      assert.equal((await perform('ask')).type, 'ok');
      const { evidence, ...seen } = await fault.conclude();
      assert.deepEqual(seen, { confirmed: false });
      assert.match(evidence, why);
    });
  }

  it("should keep the node's name for TLS, and cut the answer behind the handshake", async function () {
    const pem = createCertificate(this, 'localhost');
    const hosts = [];
    const server = createTlsServer(
      { cert: pem, key: pem, maxVersion: 'TLSv1.2' },
      ({ headers }, response) => {
        hosts.push(headers.host);
        response.end();
      },
    );
    const address = (await listening(server)).replace('127.0.0.1', 'localhost');
    const { perform, begin } = await proxied(address, POSTING, { http: { tls: { ca: pem } } });
    await begin('cut');
    assert.deepEqual([(await perform('post')).type, (await perform('post')).type], ['info', 'ok']);
    const distrustful = await proxied(address, POSTING, { http: { tls: {} } });
    assert.equal((await distrustful.perform('post')).type, 'fail');
    assert.deepEqual(hosts, [address, address]);
  });

  it('should draw lost answers for outside systems, and their other kinds only by name', async () => {
    const system = running({ nodes: { a: { client: 'a.invalid:1' } } });
    const outside = await runtimeOfSystem(system, import.meta.url, undefined);
    const parse = (spec, runtime) => parseNemesis(spec, { families: [clients], runtime, nodes: ['a'] });
    const cutOffs = ['one', 'minority', 'majority', 'all', 'leader'];
    assert.deepEqual(parse('clients', simRuntime)[0].kinds, cutOffs);
    assert.deepEqual(parse('clients', outside)[0].kinds, ['drop', 'delay', 'cut']);
    assert.deepEqual(parse('clients:twice@a', outside)[0].kinds, ['twice@a']);
    assert.deepEqual(collectAbilities(parse('clients:one', outside)), PROXIES);
    assert.deepEqual(parse('clients:all', outside)[0].kinds, ['all']);
    assert.throws(() => parse('clients:drop', simRuntime), /lacks: client-proxy/);
    assert.throws(() => clients.plan('one', ['a'], createRandom(1), 'leader'), /remove "@leader"/);
  });

  it('should put no proxy in the path of a plan without the fault', async () => {
    const client = await answering();
    const { cluster } = await clientOn({ system: running({ nodes: { a: { client } } }), ...RAW });
    assert.equal(cluster.system.access('a', 1000).reach.client, client);
  });
});
