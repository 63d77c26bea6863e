/**
 * Porcupine's own histories: etcd under Jepsen, and key-value logs. Each gets the verdict that Porcupine gives.
 */
import assert from 'node:assert/strict';
import { checkFile } from '../../harness/tasks/check/check-file.ts';
import { describeCorpus, rowsWithMore } from './corpus.ts';
import { Slowest } from './slowest.ts';

async function checkAll(models: readonly string[]): Promise<void> {
  const rows = rowsWithMore('porcupine').filter(({ model = '' }) => models.includes(model));
  assert.ok(rows.length > 0);
  const slowest = new Slowest();
  for (const { file = '', path, model, linearizable } of rows) {
    const key = model === 'kv-nopartition' ? 'none' : 'field';
    const { result } = await checkFile(path, { key });
    assert.equal(String(result.valid), linearizable, `${file} ${model}`);
    slowest.add(`${file} ${model}`, result.tookMs);
  }
  slowest.print();
}

describeCorpus('porcupine', {
  'should decide every etcd log as recorded': () => checkAll(['etcd']),
  'should decide every key-value log as recorded, split by key and whole': () =>
    checkAll(['kv', 'kv-nopartition']),
});
