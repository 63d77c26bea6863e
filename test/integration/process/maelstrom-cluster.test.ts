/** The harness routes the messages of Maelstrom's programs faithfully, and explains their mistakes. */
import assert from 'node:assert/strict';
import { basename, join } from 'node:path';
import type { Cluster, Reply } from '../../../harness/cluster/cluster.ts';
import { probeHealth, probeLinks } from '../../../harness/cluster/probe.ts';
import type { JsonObject } from '../../../harness/base/json.ts';
import { maelstromRuntime } from '../../../harness/external/maelstrom/runtime.ts';
import { readNodeLogs } from '../../../harness/store/node-logs.ts';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { formatAssertion, listBroken } from '../../fixtures/external/sdk-lines.ts';

const ANSWER_MS = 60_000;
const LINKS = [{ from: 'n0', to: 'n1' }];

function clusterOf(
  directory: string,
  system: Parameters<typeof maelstromRuntime>[0],
  nodes: string[],
): Cluster {
  const plan = {
    runId: basename(directory),
    nodes,
    options: {},
    seed: '1',
    directory,
    progress() {},
  };
  const base = join(ROOT, 'test/fixtures/maelstrom');
  return maelstromRuntime({ readyTimeoutMs: ANSWER_MS, ...system }, base).create(plan);
}

describe("a cluster of Maelstrom's nodes", () => {
  let directory: ReturnType<typeof temporaryDirectory>;
  let cluster: Cluster;

  const call = (node: string, path: string, body: JsonObject = {}): Promise<Reply> =>
    cluster.call(node, path, body, ANSWER_MS);
  const send = (dest: string, body: string): Promise<Reply> =>
    call('n0', 'print', { text: `{"src":"n0","dest":"${dest}","body":${body}}\n` });
  const errors = (node: string): string[] =>
    Object.values(readNodeLogs(directory.path, [node]))
      .flat()
      .filter(({ level, event }) => level === 'error' && event !== 'always')
      .map(({ message }) => String(message));

  async function heard(node: string): Promise<string[]> {
    const reply = await call(node, 'heard');
    assert.equal(reply.kind, 'answer');
    return (reply.body as { lines: string[] }).lines;
  }

  before(async () => {
    directory = temporaryDirectory();
    cluster = clusterOf(directory.path, { command: process.execPath, args: ['puppet.js'] }, ['n0', 'n1']);
    await cluster.start();
  });
  beforeEach(() => Promise.all(cluster.nodes.map(heard)));
  after(async () => {
    await cluster.stop();
    directory.remove();
  });

  it('should keep numbers as they were written, to peers, to the sender itself and through services', async () => {
    const value = '"value":[18446744073709551615,1.0]';
    for (const dest of ['n1', 'n0', 'lin-kv']) await send(dest, `{"type":"write","key":1,${value}}`);
    await send('lin-kv', '{"type":"read","key":1}');
    const lines = [...(await heard('n0')), ...(await heard('n1'))];
    assert.equal(lines.filter((line) => line.includes(value)).length, 3);
    assert.match(cluster.notes?.[0] ?? '', /messages per operation: 6 among nodes and services/);
    await call('n0', 'poll');
    assert.match(cluster.notes?.[0] ?? '', /per operation \(not comparable with Maelstrom's\): 6 /);
  });

  it("should log the assertions that a program writes to its SDK's file", async () => {
    await call('n1', 'assert', { text: `${formatAssertion()}\n` });
    await cluster.collect({ disks: false });
    assert.deepEqual(listBroken(readNodeLogs(directory.path, ['n1']).n1), ['ordered']);
  });

  it('should give each session a client with message ids from 1', async () => {
    for (const session of ['a', 'b', 'a']) await call('n0', `read/${session}`);
    const messages = (await heard('n0')).map((line) => JSON.parse(line));
    assert.deepEqual(
      messages.map(({ src, body }) => [src === messages[0].src, body.msg_id]),
      [
        [true, 1],
        [false, 1],
        [true, 2],
      ],
    );
  });

  it('should tell definite errors from indefinite ones', async () => {
    const replies = await Promise.all(
      [11, 30, 0, 13, 1000].map((code) => call('n0', 'write', { answer: { type: 'error', code } })),
    );
    assert.deepEqual(
      replies.map(({ kind }) => kind),
      ['refused', 'refused', 'lost', 'lost', 'lost'],
    );
  });

  it('should do the same to messages and to pings', async () => {
    const fates = async (): Promise<unknown[]> => {
      await send('n1', '{}');
      return [(await heard('n1')).length, ...(await probeLinks(cluster, LINKS, 0))];
    };
    await cluster.links?.cut(LINKS);
    assert.deepEqual(await fates(), [0, 'silent']);
    await cluster.links?.heal(LINKS);
    const late = 10 * ANSWER_MS;
    const shapes = [
      [{ loss: 1 }, 0],
      [{ delayMs: late }, 0],
      [{ reorder: { share: 1, byMs: late } }, 0],
      [{ duplicate: 1 }, 2],
      [{}, 1],
    ] as const;
    for (const [shape, copies] of shapes) {
      await cluster.links?.shape?.(LINKS, shape);
      assert.deepEqual(await fates(), [copies, copies === 0 ? 'silent' : 'heard']);
    }
  });

  it('should keep messages for a paused node, up to a limit', async () => {
    await cluster.pause('n1');
    assert.equal(await probeHealth(cluster, 'n1', ANSWER_MS), false);
    for (let sent = 0; sent < 12; sent++) await send('n1', `{"text":"${'x'.repeat(2 ** 20)}"}`);
    assert.match(cluster.notes?.[0] ?? '', /4 messages were dropped because queues were full/);
    await cluster.resume('n1');
    // A request is lost as well, until the queue has room.
    while ((await cluster.call('n1', 'print', { text: '' }, 200)).kind !== 'answer');
    assert.equal((await heard('n1')).length, 8);
  });

  it('should send init and topology again after a kill, before any gossip', async () => {
    await call('n1', 'topology', { topology: { n1: ['n0'] } });
    await cluster.kill('n1');
    assert.equal((await call('n1', 'read')).kind, 'refused');
    await Promise.all([cluster.restart('n1'), send('n1', '{}')]);
    assert.deepEqual(
      (await heard('n1')).slice(0, 2).map((line) => JSON.parse(line).body),
      [
        { type: 'init', node_id: 'n1', node_ids: ['n0', 'n1'], msg_id: 1 },
        { type: 'topology', topology: { n1: ['n0'] }, msg_id: 1 },
      ],
    );
    assert.deepEqual(errors('n1'), []);
  });

  it('should log wrong output and a crash as errors', async () => {
    assert.deepEqual(errors('n0'), []);
    await call('n0', 'print', { text: 'hello\n' });
    await send('n2', '{}');
    await send('n1', '7');
    assert.deepEqual(await call('n0', 'exit'), { kind: 'lost', error: 'the program ended (exit code 3)' });
    assert.match(errors('n0').join('|'), /standard error\|unknown dest "n2".*\|.*"body"\|exit code 3/);
    await cluster.restart('n0');
  });
});

describe("a node of Maelstrom's that does not start", () => {
  const MISTAKES: readonly [what: string, script: string, words: RegExp, readyTimeoutMs?: number][] = [
    ['a banner', 'echo Listening; sleep 600', /print other text to standard error; got Listening/],
    ['a crash', 'echo no module >&2; exit 1', /exit code 1[^]*no module/],
    ['silence', 'sleep 600', /init got no answer within 50 ms.*flush/, 50],
    [
      'another answer',
      `echo '{"src":"n0","dest":"c0","body":{"in_reply_to":1}}'; sleep 600`,
      /expected init_ok/,
    ],
  ];
  for (const [what, script, message, readyTimeoutMs = ANSWER_MS] of MISTAKES) {
    it(`should explain ${what}`, async () => {
      const directory = temporaryDirectory();
      const cluster = clusterOf(directory.path, { command: 'sh', args: ['-c', script], readyTimeoutMs }, [
        'n0',
      ]);
      try {
        await assert.rejects(cluster.start(), { name: 'UsageError', message });
      } finally {
        await cluster.stop();
        directory.remove();
      }
    });
  }
});
