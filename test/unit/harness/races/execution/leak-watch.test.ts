import assert from 'node:assert/strict';
import { LeakWatch } from '../../../../../harness/races/execution/leak-watch.ts';
import type { Traffic } from '../../../../../harness/races/execution/traffic.ts';
import { hasUnendedBegin } from '../../../../../harness/races/execution/transactions.ts';
import { judge } from '../../../../../harness/races/judge/judge.ts';
import { now } from '../../../../../harness/races/observation/statement.ts';
import { createProfile, name, run, toStatement } from '../runs.ts';

const READ = 'SELECT role FROM member';
const WRITE = "UPDATE member SET role = 'owner'";
const LONG_AGO_MS = now() - 60_000;
const OK = [{ outcome: { type: 'ok' } }];

/** The statements of one connection. `+` marks those inside a transaction, and `job ` those of a job. */
function send(texts, more = {}) {
  return texts.map((text) => ({
    ...toStatement([text.includes('job ') ? 'job' : 0, text.replace(/^\+?(?:job )?/, '')]),
    connection: 1,
    continues: text.startsWith('+'),
    endedMs: LONG_AGO_MS,
    ...more,
  }));
}

/** The connection stays in a transaction. Returns the leaks, and how often the trial was repeated. */
async function watch(sent, { isInTests = true, respondedMs = [LONG_AGO_MS], again = {} } = {}) {
  let latest = sent.at(-1);
  let repetitions = 0;
  const traffic: Partial<Traffic> = {
    allStatements: sent,
    isLatestOfOpenTransaction: (statement) => statement === latest,
    isLatestOfUncommitted: () => sent.some(({ text }) => text === WRITE),
    until: (condition) => Promise.resolve(condition()),
  };
  const leakWatch = new LeakWatch(traffic, undefined, isInTests);
  const openTransactions = await leakWatch.awaitEnds(() => sent, respondedMs);
  const leaks = await leakWatch.findLeaks({ openTransactions, responses: OK }, () => {
    repetitions++;
    latest = again.sent?.at(-1) ?? latest;
    return Promise.resolve({ sent: [], responses: OK, ...again });
  });
  return [leaks.map(({ text }) => text), repetitions];
}

const findLeaks = async (texts, options) => (await watch(send(texts), options))[0];

describe('transactions that stay open', () => {
  it('should blame the BEGIN of a request, whatever has followed it', async () => {
    for (const rest of [[], [`+${READ}`], [`+${WRITE}`, '+ROLLBACK TO SAVEPOINT a']])
      assert.deepEqual(await findLeaks([READ, 'BEGIN', ...rest]), ['BEGIN']);
    assert.deepEqual(await findLeaks(['+BEGIN', `+${WRITE}`, '+COMMIT', 'BEGIN']), ['BEGIN']);
  });

  it('should not blame a request for the transaction of a test, or of a job', async () => {
    assert.deepEqual(await findLeaks(['+SAVEPOINT a', `+${WRITE}`, '+RELEASE a']), []);
    assert.deepEqual(await findLeaks(['job BEGIN', `+job ${WRITE}`]), []);
  });

  it('should not blame a request that is still at work, or has timed out', async () => {
    assert.deepEqual(await watch(send(['BEGIN'], { endedMs: now() + 60_000 })), [[], 0]);
    assert.deepEqual(await watch(send(['BEGIN', `+${WRITE}`], { isOpen: true })), [[], 0]);
    assert.deepEqual(await findLeaks(['BEGIN'], { respondedMs: [undefined] }), []);
  });

  it('should accept a connection without autocommit, unless a write stays uncommitted', async () => {
    for (const texts of [[READ], [`+${WRITE}`, '+COMMIT', 'BEGIN'], [`+${WRITE}`, '+COMMIT; BEGIN']])
      assert.deepEqual(await findLeaks(texts), [], texts.join());
    assert.deepEqual(await findLeaks([WRITE]), [WRITE]);
  });

  it('should repeat a trial outside tests, to see whether the application returns to a read', async () => {
    const repeat = (again, last = READ) => watch(send(['BEGIN', `+${last}`]), { isInTests: false, again });
    assert.deepEqual(await repeat({ sent: send([`+${READ}`, '+COMMIT', 'BEGIN']) }), [[], 1]);
    assert.deepEqual(await repeat({ sent: send([`+${READ}`, '+BEGIN']) }), [['BEGIN'], 1]);
    assert.deepEqual(await repeat({ hasTimedOut: true }), [['BEGIN'], 1]);
    assert.deepEqual(await repeat({}), [['BEGIN'], 20]);
    assert.deepEqual(await repeat({}, WRITE), [['BEGIN'], 0]);
  });

  it('should take a BEGIN for one also where MySQL commits before it', async () => {
    const sent = send(['+BEGIN'], { reading: { kind: 'commit', control: 'begin' } });
    assert.deepEqual(await watch(sent), [['BEGIN'], 0]);
  });

  it("should tell which of the tests' own requests are worth a copy", () => {
    assert.equal(hasUnendedBegin(send(['BEGIN', '+COMMIT', 'BEGIN', `+${READ}`])), true);
    assert.equal(hasUnendedBegin(send(['BEGIN', `+${READ}`, '+ROLLBACK', READ])), false);
  });

  it('should be a failure of the route, also if a second request of that route has leaked', () => {
    const requests = ['PUT /members/:id', 'another PUT /members/:id'];
    const trial = run('a:ok a:ok', [], [[1, 'BEGIN']], { requests });
    const judgeLeaks = (leaks) => {
      const experiment = { schedule: { order: [0, 1] }, trial: { ...trial, leaks }, orders: [], alone: [] };
      return judge(experiment, createProfile()).anomalies.map(name);
    };
    assert.deepEqual(judgeLeaks(trial.sent), ['failure: leaked transaction [PUT /members/:id]']);
    assert.deepEqual(judgeLeaks([]), []);
  });
});
