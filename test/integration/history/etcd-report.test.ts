/** Records concurrent clients of a real etcd in the form of its robustness tests, and checks that report. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { createRandom } from '../../../harness/base/random.ts';
import { checkFile } from '../../../harness/tasks/check/check-file.ts';
import { reservePort } from '../../../harness/cluster/ports.ts';
import { requirePrograms } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import {
  compact,
  done,
  found,
  get,
  grant,
  put,
  range,
  remove,
  revoke,
  txn,
} from '../../unit/checkers/models/etcd-calls.ts';

const rangeFor = ({ Start, End = '', Limit, Revision, KeysOnly }) => ({
  key: btoa(Start),
  range_end: btoa(End),
  limit: Limit,
  revision: Revision,
  keys_only: KeysOnly,
});

function actionFor({ Range, Put, Delete }) {
  if (Range) return { request_range: rangeFor(Range) };
  if (Delete) return { request_delete_range: { key: btoa(Delete.Key) } };
  return { request_put: { key: btoa(Put.Key), value: btoa(Put.Value.Value), lease: Put.LeaseID } };
}

/** The path and the body for etcd's JSON gateway. */
function requestFor({ Range, Txn, LeaseGrant, LeaseRevoke, Compact }) {
  if (Range) return ['kv/range', rangeFor(Range)];
  if (LeaseGrant) return ['lease/grant', { ID: LeaseGrant.LeaseID, TTL: 7200 }];
  if (LeaseRevoke) return ['lease/revoke', { ID: LeaseRevoke.LeaseID }];
  if (Compact) return ['kv/compaction', { revision: Compact.Revision }];
  const compare = Txn.Conditions.map(({ Key, ExpectedRevision, ExpectedVersion: version }) => ({
    key: btoa(Key),
    ...(version ? { target: 'VERSION', version } : { target: 'MOD', mod_revision: ExpectedRevision }),
  }));
  return [
    'kv/txn',
    {
      compare,
      success: Txn.OperationsOnSuccess.map(actionFor),
      failure: Txn.OperationsOnFailure?.map(actionFor),
    },
  ];
}

const resultIn = ({ kvs = [], count = 0, deleted = 0 }) => ({
  ...found(
    ...kvs.map((kv) => [atob(kv.key), atob(kv.value ?? ''), Number(kv.mod_revision), Number(kv.version)]),
  ),
  Count: Number(count),
  Deleted: Number(deleted),
});

function outputIn(type: string, answer) {
  const { message, header, responses = [], succeeded = false } = answer;
  if (header === undefined)
    return type === 'compact' && message.includes('mvcc') ? { ClientError: message } : { Error: message };
  const Revision = Number(header.revision);
  if (type === 'range') return { Revision, Range: resultIn(answer) };
  return type === 'txn'
    ? done(
        Revision,
        responses.map((each) => resultIn(Object.values(each)[0])),
        !succeeded,
      )
    : { Revision };
}

const eventIn = ({ type, kv, prev_kv: previous }) => ({
  Type: type === 'DELETE' ? 'delete-operation' : 'put-operation',
  Key: atob(kv.key),
  Value: { Value: atob(kv.value ?? '') },
  Revision: Number(kv.mod_revision),
  IsCreate: kv.create_revision === kv.mod_revision,
  PrevValue: previous && resultIn({ kvs: [previous] }).KVs[0],
});

describe('a report of a real etcd', () => {
  const cleanups = new AsyncDisposableStack();
  let [directory, url] = ['', ''];

  async function ask(Input) {
    const [path, body] = requestFor(Input);
    const response = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
    return outputIn(Input.Type, await response.json());
  }

  before(async function () {
    requirePrograms(this, 'etcd');
    directory = cleanups.adopt(mkdtempSync(join(tmpdir(), 'splitbrain-etcd-')), (path) =>
      rmSync(path, { recursive: true }),
    );
    const address = async () =>
      `http://127.0.0.1:${cleanups.adopt(await reservePort(), (held) => held.release()).port}`;
    url = await address();
    const options = [
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${await address()}`,
    ];
    const server = spawn('etcd', options, { cwd: directory, stdio: 'ignore' });
    const ended = once(server, 'exit');
    cleanups.defer(() => server.kill('SIGKILL') && ended);
    await until(() =>
      ask(range('a')).then(
        ({ Revision }) => Revision,
        () => false,
      ),
    );
  });
  after(() => cleanups.disposeAsync());

  let clock = 0;
  async function record(
    ClientId: number,
    rounds: number,
    draw: (round: number, revision: number) => object[],
  ) {
    const calls = [];
    for (let round = 0, revision = 1; round < rounds; round++) {
      for (const Input of draw(round, revision)) {
        calls.push({ ClientId, Input, Call: ++clock, Output: await ask(Input), Return: ++clock });
        revision = calls.at(-1).Output.Revision ?? revision;
      }
    }
    mkdirSync(join(directory, `client-${ClientId}`));
    writeFileSync(
      join(directory, `client-${ClientId}/operations.json`),
      calls.map((call) => `${JSON.stringify(call)}\n`).join(''),
    );
  }

  /** Watches all keys. The result waits for the put of the key `kept`. */
  async function watch() {
    const all = { key: btoa('\0'), range_end: btoa('\0'), prev_kv: true };
    const { body } = await fetch(`${url}/v3/watch`, {
      method: 'POST',
      body: JSON.stringify({ create_request: all }),
    });
    // At once, because fetch cancels a body without a reader when its response is garbage collected.
    const input = Readable.fromWeb(body);
    return async () => {
      const Responses = [];
      for await (const line of createInterface({ input })) {
        Responses.push({ Events: (JSON.parse(line).result.events ?? []).map(eventIn) });
        if (Responses.at(-1).Events.some(({ Key }) => Key === 'kept')) break;
      }
      input.destroy();
      return { Request: { Key: '', Revision: 1, WithPrefix: true, WithPrevKV: true }, Responses };
    };
  }

  it('should pass, and fail once a watch has lost an event or the server a key', async () => {
    const work = (client: number) => {
      const random = createRandom(`etcd ${client}`);
      return record(client, 60, (round, revision) => {
        const [Key, value] = [random.pick(['a', 'b', 'c']), `${client}.${round}`];
        const lease = `758786000000000${client}${100 + round}`;
        const condition = random.pick([
          { ExpectedRevision: revision },
          { ExpectedRevision: 0 },
          { ExpectedVersion: 1 },
        ]);
        return random.pick([
          [range('a', { End: 'd', Limit: random.int(3), KeysOnly: random.chance(0.3) })],
          [range(Key, { Revision: Math.max(1, revision - random.int(3)) })],
          [txn([put(Key, value), get(Key)])],
          [txn([remove(Key)])],
          [txn([put(Key, value)], [{ Key, ...condition }], [get(Key)])],
          [grant(lease), txn([put(Key, value, lease)]), revoke(lease)],
          [compact(revision + random.int(5) - 1)],
        ]);
      });
    };
    const endWatch = await watch();
    await record(6, 1, () => [range('a')]);
    await Promise.all([1, 2, 3].map(work));
    await record(4, 1, () => [txn([put('kept', '1')])]);
    const watched = await endWatch();
    const saveWatch = (Responses) =>
      writeFileSync(join(directory, 'client-4/watch.json'), JSON.stringify({ ...watched, Responses }));
    saveWatch(watched.Responses.toSpliced(5, 1));
    assert.match((await checkFile(directory)).withheld, /skipped the/);
    saveWatch(watched.Responses);
    const { valid, withheld, examined, result } = await checkFile(directory);
    assert.equal(valid, true, withheld ?? JSON.stringify(result.keys[0].stuck));
    assert.ok(examined.judged > 150, `${examined.judged}`);

    await ask(txn([remove('kept')]));
    await record(5, 1, () => [range('kept')]);
    assert.equal((await checkFile(directory)).valid, false);
  });
});
