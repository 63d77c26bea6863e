/** A short run of `npm run tool -- fuzz readers`, and proof that its trials find faults. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UsageError } from '../../../../../harness/base/errors.ts';
import { createRandom, type Random } from '../../../../../harness/base/random.ts';
import { EntryScanner } from '../../../../../harness/history/formats/entries/entry-scanner.ts';
import { formats } from '../../../../../harness/history/formats/read.ts';
import { tryBlocks, tryCheck, tryScanner } from '../../../../tools/fuzz/readers/trials.ts';

describe('the fuzzer of readers', () => {
  let directory = '';
  before(() => void (directory = mkdtempSync(join(tmpdir(), 'splitbrain-fuzz-'))));
  after(() => rmSync(directory, { recursive: true }));

  async function outcomes(
    count: number,
    trial: (random: Random, path: string) => unknown,
  ): Promise<Set<unknown>> {
    const found = new Set();
    for (let seed = 0; seed < count; seed++)
      found.add(await trial(createRandom(seed), join(directory, `${seed}`)));
    return found;
  }

  it('should get a verdict or a refusal for every file, and verdicts in every format', async () => {
    const found = await outcomes(400, tryCheck);
    for (const { name } of formats) assert.ok(found.has(`verdict on ${name}`), name);
    assert.ok(found.has('refusal'));
  });

  it('should find a crash, and a refusal without a place', async () => {
    for (const cause of [new RangeError('overflow on line 1'), new UsageError('something is wrong')]) {
      await assert.rejects(
        outcomes(1, (random, path) => tryCheck(random, path, () => Promise.reject(cause))),
        { cause },
      );
    }
  });

  it('should find that the scanner agrees with the complete readers', async () => {
    const found = await outcomes(300, tryScanner);
    assert.ok(found.has('scanned json') && found.has('scanned edn'));
  });

  it('should find a scanner that loses signs', async () => {
    class Careless extends EntryScanner {
      override begin(bytes: Buffer): void {
        super.begin(Buffer.from(bytes.toString().replaceAll('-1', '11')));
      }
    }
    await assert.rejects(
      outcomes(300, (random, path) => tryScanner(random, path, Careless)),
      assert.AssertionError,
    );
  });

  it('should find that the size of blocks does not matter', async () => {
    assert.ok((await outcomes(100, tryBlocks)).has('same in blocks, and as the oracle'));
  });
});
