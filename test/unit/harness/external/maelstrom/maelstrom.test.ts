/** Maelstrom's services are as weak as their names say and no weaker, and its workloads read answers with care. */
import assert from 'node:assert/strict';
import { checkLinearizable, checkSequential, models } from '../../../../../checkers/index.ts';
import type { ClientContext, Completion } from '../../../../../harness/client/client.ts';
import type { Reply } from '../../../../../harness/cluster/cluster.ts';
import {
  clients,
  invocationsOf,
  limit,
  perfectOutcomes,
  simulate,
} from '../../../../../harness/generator/index.ts';
import type { Operation } from '../../../../../harness/history/operation.ts';
import type { Json, JsonObject } from '../../../../../harness/base/json.ts';
import { drawLatency } from '../../../../../harness/external/maelstrom/network.ts';
import { createServices, type Service } from '../../../../../harness/external/maelstrom/services.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import type { Workload } from '../../../../../harness/run/target/workload.ts';
import {
  broadcast,
  echo,
  kafka,
  linKv,
  txnRwRegister,
  uniqueIds,
} from '../../../../../targets/maelstrom/index.ts';
import { neighbours, type Topology } from '../../../../../targets/maelstrom/topology.ts';
import { alone, history } from '../../../checkers/histories.ts';
import { judged } from '../../../checkers/workloads/any-history.ts';

describe("Maelstrom's services", () => {
  const serviceOf = (name: string): Service => createServices(createRandom(1)).get(name) ?? assert.fail();

  function exercise(service: Service): Operation[] {
    const random = createRandom(2);
    const calls = Array.from({ length: 200 }, (_, value) => {
      const [client, type, key] = [random.int(3), random.pick(['read', 'write']), random.int(2)];
      const { value: read = null } = service(`n${client}`, { type, key, value });
      const entries = type === 'read' ? alone(client, type, null, read) : alone(client, type, value);
      return entries.map(([process, end, f, given]) => [process, end, f, given, { key }] as const);
    });
    return history(...calls.flat());
  }

  const STRENGTHS = { 'lin-kv': [true, true], 'seq-kv': [false, true], 'lww-kv': [false, false] };
  for (const [name, expected] of Object.entries(STRENGTHS)) {
    it(`should give ${name} its consistency, repeat it by seed, and converge`, async () => {
      const service = serviceOf(name);
      const operations = exercise(service);
      const options = { model: models.register };
      const results = [
        await checkLinearizable(operations, options),
        await checkSequential(operations, options),
      ];
      assert.deepEqual(
        results.map(({ valid }) => valid),
        expected,
      );
      assert.deepEqual(exercise(serviceOf(name)), operations);
      const reads = Array.from(
        { length: 100 },
        (_, turn) => service(`n${turn % 3}`, { type: 'read', key: 0 })['value'],
      );
      assert.equal(new Set(reads.slice(50)).size, 1);
    });
  }

  it('should compare and set, and create a key only on request', () => {
    const store = serviceOf('lin-kv');
    const cas = (more: JsonObject): Json =>
      store('n0', { type: 'cas', key: 1, from: 0, to: [1], ...more })['code'];
    const codes = [{}, { create_if_not_exists: true }, {}, { from: [1] }, { key: '1' }, { type: 'ts' }].map(
      cas,
    );
    assert.deepEqual(codes, [20, undefined, 22, undefined, 20, 10]);
  });

  it("should use Maelstrom's texts for the errors 20 and 22", () => {
    const store = serviceOf('lin-kv');
    const cas = (from: Json): Json => store('n0', { type: 'cas', key: 1, from, to: 0 })['text'];
    assert.equal(cas(1), 'key does not exist');
    store('n0', { type: 'write', key: 1, value: 5 });
    assert.equal(cas(4), 'current value 5 is not 4');
    assert.equal(cas({ a: [1, 'b'], c: null }), 'current value 5 is not {"a" [1 "b"], "c" nil}');
  });
});

describe("the latency of Maelstrom's network", () => {
  it('should vary around its mean as its distribution says', () => {
    const random = createRandom(1);
    const spreads = (['constant', 'uniform', 'exponential'] as const).map((distribution) => {
      const delays = Array.from({ length: 5000 }, () => drawLatency({ meanMs: 100, distribution }, random));
      assert.ok(Math.abs(delays.reduce((sum, ms) => sum + ms) / delays.length - 100) < 5, distribution);
      return [Math.min(...delays), Math.min(300, Math.max(...delays))];
    });
    assert.equal(spreads.join(' '), '100,100 0,199 0,300');
  });
});

describe("Maelstrom's workloads", () => {
  const NODES = ['0', '1', '2', '3', '4'];

  function complete(workload: Workload, f: string, value: Json, reply: Reply): Promise<Completion> {
    const context = {
      node: 'n0',
      call: async () => reply,
      sleep: async () => undefined,
    } as unknown as ClientContext;
    return (workload.client ?? assert.fail())(context).invoke({ f, value }, 1000);
  }

  const ANSWERS: readonly [
    Workload,
    f: string,
    argument: Json,
    wrong: JsonObject,
    right: JsonObject,
    RegExp,
  ][] = [
    [echo, 'echo', 'a', { echo: 'b' }, { echo: 'a' }, /echo: expected "a"/],
    [uniqueIds, 'generate', null, {}, { id: false }, /id: expected a value/],
    [linKv, 'write', 1, { type: 'write' }, {}, /type: expected "write_ok"/],
    [broadcast, 'read', null, { value: [] }, { messages: null }, /messages: expected array/],
    [kafka, 'poll', {}, { msgs: { k: [1] } }, { msgs: { k: null } }, /msgs.k.0: expected/],
    [
      txnRwRegister,
      'txn',
      [['w', 1, 2]],
      { txn: [['w', 1, 3]] },
      { txn: [['w', 1, 2]] },
      /txn.0.2: expected 2/,
    ],
  ];
  for (const [workload, f, argument, wrong, right, words] of ANSWERS) {
    it(`should fail ${workload.name} for a malformed answer, and name the field`, async () => {
      const sentences = async (fields: JsonObject): Promise<string> => {
        const end = await complete(workload, f, argument, {
          kind: 'answer',
          body: { type: `${f}_ok`, ...fields },
        });
        const { problems } = judged(workload.checkers[0], [0, 'invoke', f], [0, end.type, f, null, end]);
        return problems.map(({ sentence }) => sentence).join();
      };
      assert.match(await sentences(wrong), words);
      assert.equal(await sentences(right), '');
    });
  }

  it('should read a missing key as null, and no other error', async () => {
    const read = (code: number): Promise<Completion> =>
      complete(linKv, 'read', null, { kind: 'refused', error: '', details: { code } });
    assert.deepEqual(await read(20), { type: 'ok', value: null, node: 'n0' });
    assert.equal((await read(11)).type, 'fail');
  });

  it('should read every node after 10 s, with fewer clients than nodes', () => {
    const final = broadcast.finalGenerator?.({ concurrency: 2, keys: [], nodes: NODES }) ?? assert.fail();
    const reads = invocationsOf(simulate(clients(final), perfectOutcomes, { clients: 2 }));
    assert.deepEqual(reads.map(({ value }) => value).sort(), NODES);
    assert.equal(reads[0].time, 10e9);
  });

  it('should give no stable latency once reads have become rare', () => {
    const figures = (reads: number): string[] => {
      const { details } = judged(
        broadcast.checkers[1],
        ...Array.from({ length: reads }, () => alone(0, 'read', null, [])).flat(),
        ...alone(0, 'broadcast', 1),
        ...alone(0, 'final-read', 'n0', [1]),
      );
      return Object.keys(details).filter((name) => name.endsWith('Latency'));
    };
    assert.deepEqual([figures(3100), figures(3400)], [['stableLatency'], ['noStableLatency']]);
  });

  it('should lay out the topologies', () => {
    const layout = (name: Topology): string =>
      Object.values(neighbours(name, NODES))
        .map((own) => own.join(''))
        .join(' ');
    assert.equal(layout('grid'), '13 024 1 04 13');
    assert.equal(layout('line'), '1 02 13 24 3');
    assert.equal(layout('tree3'), '123 04 0 0 1');
    assert.equal(layout('total'), '1234 0234 0134 0124 0123');
  });

  it('should check the chosen isolation level', async () => {
    const stale = [...alone(0, 'txn', [['w', 1, 1]]), ...alone(1, 'txn', [['r', 1, null]])];
    const weak = txnRwRegister.with({ consistency: 'read-uncommitted' });
    assert.equal((await judged(txnRwRegister.checkers[1], ...stale)).valid, false);
    assert.equal((await judged(weak.checkers[1], ...stale)).valid, true);
  });

  it('should require the share of successes that is asked for', async () => {
    const calls = ['ok', 'ok', 'fail', 'info'].flatMap((type, process) => [
      [process, 'invoke', 'generate'],
      [process, type, 'generate', process],
    ]);
    const verdict = async (availability: 'total' | number, count: number): Promise<unknown> =>
      (await judged(uniqueIds.with({ availability }).checkers[2], ...calls.slice(0, 2 * count))).valid;
    const verdicts = [verdict('total', 2), verdict('total', 3), verdict(0.5, 4), verdict(0.51, 4)];
    assert.deepEqual(await Promise.all(verdicts), [true, false, true, false]);
  });

  it('should keep a client with its node after a time-out, if availability is checked', async () => {
    const nodeOf = async ({ client }: Workload): Promise<unknown> => {
      const call = async (): Promise<Reply> => ({ kind: 'answer', body: { type: 'generate_ok', id: 1 } });
      const context = { process: 6, node: '2', nodes: NODES, call } as unknown as ClientContext;
      return (await client(context).invoke({ f: 'generate', value: null }, 1000)).node;
    };
    assert.deepEqual(
      [await nodeOf(uniqueIds), await nodeOf(uniqueIds.with({ availability: 0.5 }))],
      ['2', '1'],
    );
  });

  it('should keep to the limits of keys, steps and writes', () => {
    const drawn = (workload: Workload): Operation[] =>
      invocationsOf(
        simulate(clients(limit(500, workload.generator({ concurrency: 2 }))), perfectOutcomes, {
          clients: 2,
        }),
      );
    const txns = drawn(txnRwRegister.with({ keyCount: 3, maxTxnLength: 2, maxWritesPerKey: 4 })).map(
      ({ value }) => value as [string, number, number][],
    );
    assert.deepEqual(new Set(txns.map(({ length }) => length)), new Set([1, 2]));
    const writes = Map.groupBy(
      txns.flat().filter(([f]) => f === 'w'),
      ([, key]) => key,
    );
    const values = [...writes.values()].map((own) => own.map(([, , value]) => value).join(''));
    assert.ok(values.every((own) => '1234'.startsWith(own)));
    assert.ok(values.filter((own) => own !== '1234').length <= 3);
    const send = kafka.with({ keyCount: 1, maxWritesPerKey: 2 }).generator({ concurrency: 1 });
    const answers = () => ({ type: 'fail' as const, value: null, tookNs: 1 });
    const sends = invocationsOf(simulate(clients(limit(50, send)), answers, { clients: 1 })).filter(
      ({ f }) => f === 'send',
    );
    assert.equal(
      sends
        .slice(0, 5)
        .map(({ key }) => key)
        .join(''),
      '00112',
    );
  });

  it('should name a wrong option', () => {
    assert.throws(
      () => broadcast.with({ topology: 'ring' as Topology }),
      /broadcast: topology: expected one of "grid"/,
    );
  });
});
