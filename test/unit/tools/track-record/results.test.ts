import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../support/e2e/cli.ts';
import { BUGS } from '../../../tools/track-record/bugs.ts';
import { listSurprises, summarize } from '../../../tools/track-record/results.ts';
import { searchRound } from '../../../tools/track-record/round.ts';
import { placeSubjects, selectSubjects } from '../../../tools/track-record/subjects.ts';

const read = (path) => readFileSync(join(ROOT, path), 'utf8');

const PASSED = { passed: true, words: '9 runs' };
const UNKNOWN = { passed: false, words: 'crashed' };
const LOST = 'stream-order: lost message';
const failed = (name, ...families) => ({
  passed: false,
  words: `${name}: It broke.`,
  failure: {
    name,
    names: [name],
    seed: 7,
    tookMs: 3000,
    nodes: 3,
    faults: families.map((family) => ({ family })),
  },
});

/** A round in which each search takes 4 s, and has the next of these results. */
async function play(names, side, ...results) {
  const [subject] = selectSubjects(names, side);
  const requests = [];
  const explore = async (request) => ({ tookMs: 4000, cpuMs: 1500, ...results[requests.push(request) - 1] });
  const searches = await Array.fromAsync(searchRound(subject, 10_000, explore));
  assert.equal(requests.length, results.length);
  return { subject, searches, requests };
}

describe('the track record', () => {
  it("should count only a failure with the bug's symptom as a find", async () => {
    const results = [failed('linearizable'), failed('recovery'), PASSED, UNKNOWN];
    const rounds = await Promise.all(results.map((result) => play(['knex'], 'buggy', result)));
    assert.deepEqual(
      rounds.map(({ searches }) => searches[0].outcome),
      ['found', 'other', 'passed', 'unknown'],
    );
    assert.deepEqual(summarize(rounds)[1], ['knex', '1 of 4', '4', '1.5', '1', '1 of 4', '-']);
    assert.deepEqual(listSurprises(rounds), []);
  });

  it('should be surprised by a good or recent version that fails or is unknown', async () => {
    for (const name of ['knex', 'valkey']) {
      const results = [failed('linearizable'), UNKNOWN, PASSED];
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
      [failed('linearizable'), PASSED].map((one) => play(['knex'], 'buggy', one)),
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

  it("should set a server's failures aside until the chosen bugs are found", async () => {
    const names = ['change-feed: lost delete', 'recovery', 'change-feed: lost event'];
    const round = await play(['etcd-18089', 'etcd-17529'], 'buggy', ...names.map((name) => failed(name)));
    assert.deepEqual(round.requests[2].known, names.slice(0, 2));
    assert.deepEqual(summarize([round])[2], ['etcd-17529', '1 of 1', '6', '4.5', '3', '1 of 1', '-']);
  });

  it('should not count a look-alike, and go on within the same budget', async () => {
    const round = await play(
      ['nats-7564'],
      'buggy',
      failed(LOST, 'power', 'bit-flip'),
      failed(LOST, 'power'),
    );
    assert.partialDeepStrictEqual(round.requests[1], { budgetMs: 6000, firstSeed: 8 });
    assert.deepEqual(summarize([round])[1], ['nats-7564', '1 of 1', '8', '3', '1', '1 of 1', '-']);
  });

  it('should search a good version once more from the start, if the resumed search has no verdict', async () => {
    for (const [last, surprises] of [
      [PASSED, 0],
      [UNKNOWN, 1],
    ]) {
      const round = await play(['nats-7564'], 'good', failed(LOST, 'bit-flip'), UNKNOWN, last);
      assert.deepEqual([round.requests[2].budgetMs, listSurprises([round]).length], [10_000, surprises]);
    }
  });

  it('should excuse a good version only for its own published bugs', async () => {
    const excused = await play(['nats-7564'], 'good', failed(LOST, 'bit-flip'), PASSED);
    const blamed = await play(['nats-7564'], 'good', failed(LOST, 'power'), PASSED);
    assert.deepEqual([listSurprises([excused]).length, listSurprises([blamed]).length], [0, 1]);
    assert.deepEqual(summarize([excused, blamed])[1].at(-1), '1 of 2');
  });

  for (const { name, target, buggy } of BUGS)
    it(`should have a short target for ${name}, and a row in the manual`, () => {
      const lines = read(`test/tools/track-record/targets/${target}.ts`).trimEnd().split('\n');
      assert.ok(lines.length <= (buggy.program === undefined ? 30 : 200));
      assert.ok(read('docs/track-record.md').includes(`\`npm run track-record -- ${name}\` |`));
    });
});
