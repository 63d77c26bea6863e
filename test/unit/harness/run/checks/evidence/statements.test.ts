import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addStatements } from '../../../../../../harness/run/checks/evidence/statements.ts';
import { temporaryDirectory } from '../../../../../support/e2e/cli.ts';

/** Three requests at once on one instance. The problem names the first two. */
const REQUESTS = [
  { f: 'buy', key: 'op1', value: 'tea' },
  { f: 'buy', key: 'op2', value: 'tea' },
  { f: 'restock', key: 'op3', value: 'tea' },
];
const HISTORY = ['invoke', 'ok']
  .flatMap((type, half) => REQUESTS.map((call, process) => ({ ...call, process, type, time: half * 100e6 })))
  .map((entry, index) => ({ ...entry, index, node: 'app-1' }));

describe('the statements of a problem', () => {
  const directory = temporaryDirectory();
  after(directory.remove);

  async function compare(statements, valid = false, fields = {}) {
    const lines = statements.map(([atMs, connection, text, more]) =>
      JSON.stringify({ atMs, connection, text, from: 'app-1', to: 'db', outcome: 'ok', fault: '', ...more }),
    );
    writeFileSync(join(directory.path, 'statements.jsonl'), `${lines.join('\n')}\n{"cut off`);
    const check = { valid, problems: [{ title: 'wrong', operations: [0, 1], ...fields }] };
    const [{ problems }] = await addStatements([check], directory.path, { history: HISTORY, startedMs: 0 });
    return problems[0].statements?.rows.map(([, ...cells]) => cells);
  }

  const INSIDE = { continues: true };

  it("should stand side by side in the database's order, without those of other requests", async () => {
    const rows = await compare([
      [20, 2, 'READ tea'],
      [10, 1, 'READ tea'],
      [25, 3, 'ADD tea'],
      [26, 4, 'SELL op1', { from: 'app-2' }],
      [30, 2, 'SELL op2', INSIDE],
      [40, 1, 'SELL op1', { ...INSIDE, fault: 'reply lost' }],
    ]);
    assert.deepEqual(rows, [
      ['READ tea → ok', ''],
      ['', 'READ tea → ok'],
      ['', 'SELL op2 → ok'],
      [{ wrong: 'SELL op1 → ok (reply lost)' }, ''],
    ]);
  });

  const WORKER = { from: 'biller' };
  const MOCK = { from: 'biller', to: 'payments' };
  const BACKGROUND = [
    [-900, 1, 'POST /charges {"order":71}', { ...MOCK, fault: 'reply lost' }],
    [-800, 2, 'POST /charges {"order":70}', MOCK],
    [-700, 1, 'LOCK 71', WORKER],
    [150, 1, 'BEGIN', WORKER],
    [151, 1, 'LOCK 71', { ...WORKER, ...INSIDE }],
    [152, 2, 'LOCK 72 OF op2', WORKER],
    [160, 2, 'POST /charges {"order":71}', MOCK],
    [900, 1, 'SHIP 71', WORKER],
  ];

  it("should include a worker's that mention the problem's values, and earlier copies of a POST", async () => {
    assert.deepEqual(await compare(BACKGROUND, false, { clues: ['71'], window: [0, 200e6] }), [
      ['', '', { wrong: 'POST /charges {"order":71} → ok (reply lost)' }],
      ['', '', 'BEGIN → ok'],
      ['', '', 'LOCK 71 → ok'],
      ['', '', 'POST /charges {"order":71} → ok'],
    ]);
  });

  it("should otherwise include a worker's that mention the values of the requests", async () => {
    assert.deepEqual(await compare(BACKGROUND), [['', '', 'LOCK 72 OF op2 → ok']]);
  });

  it('should be left out if they could belong to any request, or if the check has passed', async () => {
    assert.equal(await compare([[10, 1, 'PING']]), undefined);
    assert.equal(await compare([[10, 1, 'SELL op1']], true), undefined);
  });
});
