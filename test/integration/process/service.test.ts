/** A service as local processes: faults reach the program's own traffic, and mistakes have clear messages. */
import assert from 'node:assert/strict';
import {
  existsSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  readlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { allLinks } from '../../../harness/cluster/cluster.ts';
import { createLedger } from '../../../harness/cluster/ledger.ts';
import { listenOnLoopback } from '../../../harness/cluster/ports.ts';
import { hostAndPort } from '../../../harness/cluster/access.ts';
import { serviceAsProcesses } from '../../../harness/external/processes/runtime.ts';
import type { Placement, Service } from '../../../harness/external/system.ts';
import { createRandom } from '../../../harness/base/random.ts';
import { bitFlip } from '../../../nemesis/storage/bit-flip.ts';
import { connections } from '../../../nemesis/network/connections.ts';
import { files } from '../../../nemesis/storage/files.ts';
import { kill } from '../../../nemesis/process/kill.ts';
import { packets } from '../../../nemesis/network/packets.ts';
import { partition } from '../../../nemesis/network/partition.ts';
import { pause } from '../../../nemesis/process/pause.ts';
import { slowLink } from '../../../nemesis/network/slow-link.ts';
import { Chatters } from '../../fixtures/external/chatter.ts';
import { until } from '../../support/until.ts';

const FIXTURES = join(import.meta.dirname, '../../fixtures/external');

/** Nodes of counting-server.ts, each behind a wrapper. */
class Counters extends Chatters {
  readonly placed: Record<string, Placement>;

  constructor(nodes: string[], own: Partial<Service> = {}) {
    const placed = {};
    const args = (node: Placement) => {
      placed[node.id] = node;
      return ['-c', '"$0" counting-server.ts "$1"; exit $?', process.execPath, JSON.stringify(node)];
    };
    super(serviceAsProcesses({ command: 'sh', ports: ['client', 'peer'], args, ...own }, FIXTURES), nodes);
    this.placed = placed;
  }

  async seen(node: string) {
    return JSON.parse(await this.ask(node, '/'));
  }

  /** Waits until the node has heard ten more numbers from this peer. Returns all its counts. */
  async hears(node: string, peer: string) {
    const { heard } = await this.seen(node);
    await until(async () => (await this.seen(node)).heard[peer] > heard[peer] + 10);
    return (await this.seen(node)).heard;
  }

  /** Asserts that n2 hears nothing of n1, while it goes on hearing n3. */
  async assertSilence() {
    const { n1 } = await this.hears('n2', 'n3');
    assert.equal((await this.hears('n2', 'n3')).n1, n1);
  }

  async inject(family, kind: string, parameters = undefined) {
    const [name, aim = 'n1'] = kind.split('@');
    const plan = family.plan(name, this.plan.nodes, createRandom('1'), aim);
    Object.assign(plan.parameters, parameters);
    const fault = await family.aim(plan, createLedger(this.cluster));
    await fault.inject();
    return fault;
  }

  /** Asserts that both the fault and its end are confirmed. */
  async under(family, kind: string, look = async () => {}, parameters = undefined) {
    const fault = await this.inject(family, kind, parameters);
    const results = [];
    try {
      results.push(await fault.confirm());
      await look();
    } finally {
      results.push(await fault.heal());
    }
    for (const { confirmed, evidence } of results) assert.ok(confirmed, evidence);
  }
}

describe('a service as local processes', () => {
  let nodes: Counters;

  before(async () => {
    nodes = new Counters(['n1', 'n2', 'n3'], {
      env: { GIVEN: 'a $b' },
      files: ({ data }) => ({ 'tls/key': 'secret', [`${data}/password`]: 'secret' }),
    });
    await nodes.cluster.start();
    await Promise.all(allLinks(nodes.plan.nodes).map(({ from, to }) => nodes.hears(to, from)));
  });
  after(() => nodes[Symbol.asyncDispose]());

  it('should give the program its variables and files, and log its output', async () => {
    assert.equal((await nodes.seen('n1')).env.GIVEN, 'a $b');
    assert.equal(readFileSync(join(nodes.placed.n1.config, 'tls/key'), 'utf8'), 'secret');
    assert.deepEqual(
      nodes.log('n1').map(({ event, text }) => text ?? event),
      ['started', 'n1 counts'],
    );
  });

  it('should cut the traffic of nodes without a hole, and never that of clients', async () => {
    await nodes.under(partition, 'n1', async () => {
      await nodes.assertSilence();
      assert.equal((await (await fetch(`http://${nodes.placed.n1.reach.client}`)).json()).holes, 0);
    });
    await nodes.hears('n2', 'n1');
    assert.equal((await nodes.seen('n2')).holes, 0);
    assert.deepEqual(nodes.cluster.notes, []);
  });

  it('should cut one way', () =>
    nodes.under(partition, 'n1>n2', async () => {
      await Promise.all([nodes.assertSilence(), nodes.hears('n1', 'n2')]);
    }));

  it('should keep a cut while a node restarts', async () => {
    await nodes.under(partition, 'n1', async () => {
      await nodes.under(kill, 'n1', () => assert.rejects(fetch(`http://${nodes.placed.n1.listen.client}`)));
      await nodes.assertSilence();
      assert.deepEqual((await nodes.seen('n1')).heard, { n1: 0, n2: 0, n3: 0 });
    });
    await nodes.hears('n2', 'n1');
  });

  it('should pause the program behind its wrapper', () =>
    nodes.under(pause, 'n1', () => nodes.assertSilence()));

  it('should reset connections', async () => {
    const { broken } = await nodes.seen('n1');
    const look = () => until(async () => (await nodes.seen('n1')).broken > broken);
    await nodes.under(connections, 'reset', look, { waitsMs: [100] });
  });

  it('should delay links', () => nodes.under(slowLink, 'n1'));
  it('should limit the rate of links', () => nodes.under(packets, 'rate', undefined, { rate: 50_000 }));
  it('should flip bits', () => nodes.under(bitFlip, 'running'));

  it('should truncate, swap and roll back files', async () => {
    const kinds = ['truncate@n1', 'swap@n2', 'rollback@n3'];
    await Promise.all(kinds.map((kind) => nodes.under(files, kind, undefined, { agoMs: 0 })));
  });

  it('should restore a disk with its modes, links and zeros, and wait for a port that is taken', async () => {
    const { cluster, placed } = nodes;
    const deep = join(placed.n1.data, 'deep');
    const bytes = Buffer.alloc(300_000).fill(7, 140_000, 140_010);
    writeFileSync(join(deep, 'wal'), bytes);
    symlinkSync('wal', join(deep, 'link'));
    const saved = await cluster.disks.save('n1');
    writeFileSync(join(deep, 'wal'), 'later');
    await assert.rejects(cluster.disks.load(saved), /only a node that is down/);
    await cluster.kill('n1');
    await cluster.disks.load(saved);
    assert.ok(readFileSync(join(deep, 'wal')).equals(bytes));
    assert.deepEqual([statSync(deep).mode & 0o777, readlinkSync(join(deep, 'link'))], [0o700, 'wal']);
    const stranger = createServer();
    await until(() => listenOnLoopback(stranger, hostAndPort(placed.n1.listen.peer).port).catch(() => false));
    await Promise.all([cluster.restart('n1'), nodes.hears('n2', 'n3').finally(() => stranger.close())]);
    await nodes.hears('n2', 'n1');
  });

  it('should not confirm a cut that the nodes go round, and name the remedy', async () => {
    await nodes.ask('n1', `/dial/${nodes.placed.n2.listen.peer}`);
    await nodes.hears('n1', 'n2');
    const fault = await nodes.inject(partition, 'n1');
    assert.deepEqual(await fault.confirm(), { confirmed: false, evidence: '2 of 4 cut links silent' });
    const { why, isBypassed } = await nodes.cluster.findMiss(['cut'], fault.nodes);
    assert.match(why, /n1 connected to port \d+ of n2 directly.*give peers only `reach`/);
    assert.ok(isBypassed);
    await fault.heal();
  });

  it('should log an error only when the program ends by itself', async () => {
    const errors = () => nodes.log('n1').filter(({ level }) => level === 'error');
    assert.deepEqual(errors(), []);
    await assert.rejects(nodes.ask('n1', '/exit'));
    await until(() => errors().length > 0);
    assert.match(JSON.stringify(errors()), /exit code 3/);
  });

  it('should store the data without the given files, and remove its directories', async () => {
    await nodes.cluster.collect({ disks: true });
    await nodes.cluster.stop();
    assert.deepEqual(readdirSync(join(nodes.plan.directory, 'nodes/n2/data')), ['deep']);
    assert.deepEqual([nodes.placed.n2.config, nodes.placed.n2.data].filter(existsSync), []);
  });
});

describe('options of a service as local processes', () => {
  it('should give each node its own address of a peer', async () => {
    await using nodes = new Counters(['n1', 'n2', 'n3'], { addresses: 'per-peer' });
    await nodes.cluster.start();
    assert.equal(new Set(Object.values(nodes.placed).map((node) => node.nodes[1].reach.peer)).size, 3);
    await nodes.under(partition, 'n1', () => nodes.assertSilence());
    await nodes.hears('n2', 'n1');
  });

  it('should refuse a daemon, without an error in its log', async () => {
    await using nodes = new Counters(['n1'], { args: ['-c', 'sleep 600 &'] });
    await assert.rejects(nodes.cluster.start(), /Keep it in the foreground/);
    assert.equal(nodes.log('n1').at(-1).level, 'warn');
  });

  it('should accept volumes that have the same path on this machine', async () => {
    const volumes = { [FIXTURES]: FIXTURES, [`${FIXTURES}/tally/`]: './tally' };
    await using nodes = new Counters(['n1'], { volumes });
    await nodes.cluster.start();
    assert.equal(await nodes.cluster.state('n1'), 'running');
  });

  const MISTAKES: Record<string, [Partial<Service>, RegExp]> = {
    'a missing program': [{ command: 'no-such-program' }, /UsageError.*no program "no-such-program" on PATH/],
    'a missing file': [{ command: './nothing' }, /UsageError.*external\/nothing does not exist/],
    'a file without ./': [{ command: 'chatter.c' }, /UsageError.*write \.\/chatter\.c/],
    'a file that is not executable': [{ command: './chatter.c' }, /UsageError.*chmod \+x/],
    'a directory': [{ command: './' }, /UsageError.*is not a file/],
    'arguments in the command': [{ command: 'sh -c' }, /UsageError.*arguments in `args`/],
    'a volume at another path': [
      { volumes: { [FIXTURES]: '.', '/a': 'tally' } },
      /UsageError: system\.volumes: .* mount .*external\/tally at \/a; use the same path.*--runtime docker/,
    ],
    'a file outside the node': [
      { files: ({ data }) => ({ [`${data}-not/a`]: '' }) },
      /UsageError: system\.files of n1/,
    ],
    'a program that fails': [{ args: ['-c', 'echo bad flag >&2; exit 2'] }, /\(exit code 2\).*bad flag/s],
  };
  for (const [mistake, [own, message]] of Object.entries(MISTAKES)) {
    it(`should explain ${mistake}`, () =>
      assert.rejects(async () => {
        await using nodes = new Counters(['n1'], own);
        await nodes.cluster.start();
      }, message));
  }
});
