/** The weaker questions of `splitbrain check`: their answers, the histories that they refuse, and their time limit. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CheckThread } from '../../../../../harness/tasks/check/jobs.ts';
import type { CheckOptions, Consistency } from '../../../../../harness/tasks/check/property.ts';
import { checkFile, type Checked } from '../../../../../harness/tasks/check/check-file.ts';
import { formatDetails, formatBrief } from '../../../../../harness/cli/check/output.ts';
import type { FormatName } from '../../../../../harness/history/formats/read.ts';
import { formatHistory } from '../../history/writers.ts';
import type { Json } from '../../../../../harness/base/json.ts';
import { alone, history, TICK, type Entry } from '../../../checkers/histories.ts';
import { CheckProgress } from '../../../../../harness/tasks/check/progress.ts';

const TIMEOUT_MS = 60_000;

/** Writes of 1, 2 and 3 one after another, and then a read of this value. */
const thenRead = (value: Json, reader = 1): Entry[] => [
  ...[1, 2, 3].flatMap((written) => alone(0, 'write', written)),
  ...alone(reader, 'read', null, value),
];

describe('questions about a history', () => {
  let directory = '';
  before(() => (directory = mkdtempSync(join(tmpdir(), 'splitbrain-weaker-'))));
  after(() => rmSync(directory, { recursive: true }));

  const file = (entries: readonly Entry[], format: FormatName = 'jsonl'): string => {
    const path = join(directory, `history.${format}`);
    writeFileSync(path, formatHistory(history(...entries), format));
    return path;
  };
  const check = (
    consistency: Consistency,
    path: string,
    more: Partial<CheckOptions> = {},
  ): Promise<Checked> => checkFile(path, { timeoutMs: TIMEOUT_MS, ...more, consistency });

  it('should accept an order that keeps the operations of each client, whatever the times', async () => {
    const model = 'register';
    const late = await check('sequential', file(thenRead(1)), { model });
    const own = await check('sequential', file(thenRead(1, 0)), { model });
    assert.deepEqual([late.valid, own.valid], [true, false]);
    assert.match(own.summary, /^Not sequentially consistent: /);
    assert.match(formatDetails(own), /NOT sequentially consistent\n[^]*↻ {2}0 {8}write 3 {4}4–5 {4}before /);
    await assert.rejects(check('sequential', file(thenRead(1))), {
      name: 'UsageError',
      message: /a jsonl history needs a model; .*--model/,
    });
  });

  it('should tell how far the search came if the time was too short', async () => {
    const writes = Array.from({ length: 12 }, (_, writer) => alone(writer, 'write', 'same')).flat();
    const unlucky = [...writes, ...alone(20, 'read', null, 'same'), ...alone(20, 'read', null, 'none')];
    const hard = file(unlucky);
    const lost = await check('sequential', hard, { model: 'register', timeoutMs: -1 });
    assert.equal(lost.valid, 'unknown');
    assert.match(
      formatDetails(lost),
      /consistency is unknown[^]*\nThe longest valid order that was found has \d+ operations\.$/,
    );
    assert.equal((await check('sequential', hard, { model: 'register' })).valid, false);
  });

  it('should give an order if the user asks for one', async () => {
    const found = await check('sequential', file(thenRead(3)), { model: 'register' });
    assert.match(formatDetails(found, true), /\n {2}Order, by indices of invocations: 0 2 4 6$/);
    assert.doesNotMatch(formatDetails(found), /Order/);
  });

  it('should judge each session guarantee', async () => {
    const other = await check('sessions', file(thenRead(1)));
    const own = await check('sessions', file(thenRead(1, 0)));
    assert.deepEqual([other.valid, own.valid], [true, false]);
    const text = formatDetails(own);
    const initial = await check('sessions', file(thenRead(null, 0)));
    assert.match(
      text,
      /\n {2}read your writes {5}conflicts with monotonic writes\n {2}monotonic reads {6}holds\n/,
    );
    assert.match(text, /read → 1 {3}6–7 {4}so \d before 1: read your writes/);
    assert.match(formatDetails(initial), /NOT session-consistent\n[^]*read your writes {5}VIOLATED\n/);
    assert.doesNotMatch(formatDetails(other), /VIOLATED|NOT|conflicts/);
  });

  it('should accept reads that are late by one version at most', async () => {
    const [two, one] = [
      await check('2-atomic', file(thenRead(1))),
      await check('2-atomic', file(thenRead(2))),
    ];
    assert.deepEqual([two.valid, one.valid], [false, true]);
    assert.match(
      formatDetails(two),
      /NOT 2-atomic\n[^]*1 {6}write 1 \(0–1\) {2}write 1 \(0–1\) {4}read → 1 \(6–7\)/,
    );
  });

  it('should measure how stale reads were, and compare that with the limit', async () => {
    const path = file(thenRead(1));
    const stale = await check('staleness', path);
    const result = stale.consistency === 'staleness' ? stale.result : null;
    assert.deepEqual([stale.valid, result?.deltaNs], [false, 3 * TICK]);
    assert.match(
      formatDetails(stale),
      /NOT fresh enough\n {2}Reads were stale by up to 3 µs[^]*by 3 µs, as these/,
    );
    const verdicts = [3 * TICK - 1, 3 * TICK].map(
      async (maxStalenessNs) => (await check('staleness', path, { maxStalenessNs })).valid,
    );
    assert.deepEqual(await Promise.all(verdicts), [false, true]);
    assert.equal((await check('staleness', file(thenRead(3)))).valid, true);
    assert.match(
      formatBrief(stale),
      /^NOT fresh enough {2}.*history\.jsonl {2}\(\d+ ms\) {2}Reads were stale/,
    );
  });

  it('should refuse a value that no operation wrote, whatever the limit for staleness', async () => {
    const garbage = await check('staleness', file(thenRead(9)), { maxStalenessNs: 1e9 });
    assert.equal(garbage.valid, false);
    assert.match(
      formatDetails(garbage),
      /No staleness bound [^]*✗ {2}1 {8}read → 9 {3}6–7 {4}read before any write of this value/,
    );
  });

  it('should be unknown if a value is read that was written twice', async () => {
    const twice = [...alone(0, 'write', 1), ...alone(0, 'write', 1), ...alone(0, 'write', 3)];
    const answers = (['sessions', '2-atomic', 'staleness'] as const).map(async (consistency) => {
      const read = await check(consistency, file([...twice, ...alone(1, 'read', null, 1)]));
      return [read.valid, /written 1 twice, at index 0 and 2/.test(read.summary)];
    });
    for (const answer of await Promise.all(answers)) assert.deepEqual(answer, ['unknown', true]);
    assert.equal(
      (await check('sessions', file([...twice, ...alone(0, 'write', 2), ...alone(1, 'read', null, 2)])))
        .valid,
      true,
      'values that no operation reads do not matter',
    );
  });

  it('should leave out reads that returned nil for an unknown value', async () => {
    const path = file(
      [...alone(0, 'write', 1), ...alone(0, 'read', null, 1), ...alone(0, 'read', null, null)],
      'jepsen-edn',
    );
    const silent = await check('sessions', path, { init: '0' });
    assert.deepEqual([silent.valid, silent.notes.length], [true, 1]);
    assert.match(silent.notes.join(' '), /returned nil \(1\) were skipped/);
    assert.equal((await check('sessions', path, { init: 'null' })).valid, false);
  });

  it('should ask a history without times only for an order', async () => {
    const path = join(directory, 'x.plume');
    writeFileSync(path, 'w(1,1,0,0)\nr(1,1,1,1)\n');
    assert.equal((await check('sequential', path)).valid, true);
    writeFileSync(path, 'w(1,1,0,0)\nr(1,1,1,1)\nr(1,0,1,2)\n');
    assert.equal((await check('sequential', path)).valid, false);
    await assert.rejects(check('staleness', path), {
      name: 'UsageError',
      message:
        /x\.plume: a plume history has no times, and --consistency staleness needs them; use --consistency seq/,
    });
  });

  it('should end a check that does not keep to the time limit, and go on with other files', async () => {
    const stuck = fileURLToPath(new URL('../../../checkers/linearizable/stuck-model.ts', import.meta.url));
    const options = { consistency: 'sequential', model: stuck, timeoutMs: 300, maxStalenessNs: 0 } as const;
    const terminal = { isTTY: false, write: () => assert.fail('there is no terminal') };
    const thread = new CheckThread(options, new CheckProgress(2, options.timeoutMs, terminal));
    try {
      for (const attempt of [1, 2]) {
        const { checked: result } = await thread.run({ kind: 'history', path: file(thenRead(attempt)) });
        assert.deepEqual([result.valid, result.result], ['unknown', null]);
        assert.match(
          formatDetails(result),
          /history\.jsonl: unknown\n {2}The check was stopped because the time was up/,
        );
      }
      const { kind, message } = await thread.run({ kind: 'history', path: join(directory, 'none') });
      assert.equal(kind, 'error');
      assert.match(message, /no such file/);
    } finally {
      await thread.close();
    }
  });
});
