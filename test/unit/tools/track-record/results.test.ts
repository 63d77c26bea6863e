import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { BUGS } from '../../../tools/track-record/bugs.ts';
import { locateTarget } from '../../../tools/track-record/install.ts';
import { isSettled, listSurprises, summarize } from '../../../tools/track-record/results.ts';
import { searchRound } from '../../../tools/track-record/round.ts';
import { placeSubjects, selectSubjects } from '../../../tools/track-record/subjects.ts';

const PASSED = { passed: true, findings: [] };
const UNKNOWN = { passed: false, findings: [] };
const LOST = 'stream-order: lost message';
const finding = (name, ...families) => ({
  name,
  names: [name],
  symptoms: [`${name}: It broke.`],
  afterMs: 3000,
  nodes: 3,
  faults: families.map((family) => ({ family })),
});
const failed = (...findings) => ({ passed: false, findings });

async function play(names, side, result, stopsWhenFound = false) {
  const [subject] = selectSubjects(names, side);
  let request;
  const round = await searchRound(subject, { budgetMs: 10_000, stopsWhenFound }, async (given) => {
    request = given;
    return { tookMs: 4000, cpuMs: 1500, words: '9 runs', ...result };
  });
  return { ...round, request };
}

describe('the track record', () => {
  it("should count only a finding with the bug's symptom as a find", async () => {
    const results = [failed(finding('linearizable')), failed(finding('recovery')), PASSED, UNKNOWN];
    const rounds = await Promise.all(results.map((result) => play(['knex'], 'buggy', result)));
    assert.deepEqual(summarize(rounds)[1], ['knex', '1 of 4', '3', '1 of 4', '-']);
    assert.deepEqual(listSurprises(rounds), []);
  });

  it('should be surprised by a good or recent version that fails or is unknown', async () => {
    for (const name of ['knex', 'valkey']) {
      const results = [failed(finding('linearizable')), UNKNOWN, PASSED];
      const rounds = await Promise.all(results.map((result) => play([name], 'good', result)));
      assert.deepEqual(
        rounds.map((round) => listSurprises([round]).length),
        [1, 1, 0],
      );
    }
  });

  it('should also simulate the libraries on PostgreSQL and Redis, and count those searches apart', async () => {
    const subjects = placeSubjects(selectSubjects(['knex', 'etcd3', 'mysql'], 'buggy'));
    const [found, missed] = await Promise.all(
      [failed(finding('linearizable')), PASSED].map((one) => play(['knex'], 'buggy', one)),
    );
    const rounds = subjects.map((subject) => ({ ...(subject.runtime ? found : missed), subject }));
    assert.deepEqual(
      summarize(rounds)
        .slice(1)
        .map(([name, count]) => `${name}: ${count}`),
      ['knex: 0 of 1', 'etcd3: 0 of 1', 'mysql: 0 of 1', 'knex on sim: 1 of 1'],
    );
    assert.throws(() => placeSubjects(selectSubjects(['etcd3']), 'sim'), /omit --runtime/);
  });

  it('should search a version once for all bugs that share it', () => {
    const etcd = selectSubjects(['servers']).filter(({ target }) => target === 'etcd');
    assert.deepEqual(
      etcd.map(({ program, buggy, good }) => `${program.version} ${buggy.length} ${good.length}`),
      ['3.4.16 1 0', '3.4.23 5 1', '3.5.16 2 5'],
    );
    assert.ok(selectSubjects(['libraries']).every(({ program }) => program === undefined));
  });

  it('should find several bugs in one list, also behind another finding', async () => {
    const names = ['recovery', 'change-feed: lost delete', 'change-feed: lost event'];
    const round = await play(
      ['etcd-18089', 'etcd-17529'],
      'buggy',
      failed(...names.map((name) => finding(name))),
    );
    assert.deepEqual(summarize([round]).slice(1), [
      ['etcd-18089', '1 of 1', '3', '1 of 1', '-'],
      ['etcd-17529', '1 of 1', '3', '1 of 1', '-'],
    ]);
  });

  it('should not count a look-alike', async () => {
    const alike = await play(['nats-7564'], 'buggy', failed(finding(LOST, 'power', 'bit-flip')));
    const real = await play(['nats-7564'], 'buggy', failed(finding(LOST, 'power')));
    assert.deepEqual([summarize([alike])[1][1], summarize([real])[1][1]], ['0 of 1', '1 of 1']);
  });

  it('should end a search early only on request, for a buggy version, and if its symptom is enough', async () => {
    const stops = async (name, side, stopsWhenFound, shown) =>
      (await play([name], side, PASSED, stopsWhenFound)).request.isEnough([shown]);
    assert.equal(await stops('knex', 'buggy', true, finding('linearizable')), true);
    assert.equal(await stops('knex', 'buggy', true, finding('recovery')), false);
    assert.equal(await stops('knex', 'buggy', false, finding('linearizable')), false);
    assert.equal(await stops('knex', 'good', true, finding('linearizable')), false);
    assert.equal(await stops('nats-7564', 'buggy', true, finding(LOST, 'power')), true);
    assert.equal(await stops('nats-7564', 'buggy', true, finding(LOST, 'power', 'bit-flip')), false);
  });

  it('should leave out a third search only if two agree', async () => {
    const [found, missed] = await Promise.all(
      [failed(finding(LOST, 'power')), PASSED].map((result) => play(['nats-7564'], 'buggy', result)),
    );
    assert.deepEqual(
      [[found], [found, missed], [found, found], [missed, missed]].map((rounds) =>
        isSettled(found.subject, rounds, 3),
      ),
      [false, false, true, true],
    );
  });

  it('should excuse a good version only for its own published bugs', async () => {
    const excused = await play(['nats-7564'], 'good', failed(finding(LOST, 'bit-flip')));
    const blamed = await play(['nats-7564'], 'good', failed(finding(LOST, 'power')));
    assert.deepEqual([listSurprises([excused]).length, listSurprises([blamed]).length], [0, 1]);
    assert.deepEqual(summarize([excused, blamed])[1].at(-1), '1 of 2');
  });

  for (const { name, target, buggy } of BUGS)
    it(`should have a short target for ${name}`, () => {
      const lines = readFileSync(locateTarget(target), 'utf8').trimEnd().split('\n');
      assert.ok(lines.length <= (buggy.program === undefined ? 30 : 200));
    });
});
