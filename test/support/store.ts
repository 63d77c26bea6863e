/** Fills a store with small sample runs. */
import { relative } from 'node:path';
import type { Validity } from '../../harness/history/checker.ts';
import { formatLine } from '../../harness/history/formats/jsonl.ts';
import type { RunResults, TestPlan } from '../../harness/store/results.ts';
import { writeRunFile } from '../../harness/base/files/run-file.ts';
import { createRunDirectory, linkLatest, writeRunJson } from '../../harness/store/directory.ts';
import { sampleRecord } from './run-record.ts';

/** Writes a run of raft that began in the minute `seed`, and returns its path in the store. */
export function storeRun(
  store: string,
  seed: number,
  valid: Validity,
  changes: { readonly plan?: Partial<TestPlan>; readonly results?: Partial<RunResults> } = {},
): string {
  const { plan, results, history } = sampleRecord({ valid, operations: 300 });
  const started = new Date(Date.UTC(2026, 2, 1, 12, seed));
  const own = {
    ...plan,
    variant: undefined,
    mistake: undefined,
    seed: String(seed),
    started,
    ...changes.plan,
  };
  const directory = createRunDirectory(store, own.targetName, started, own.seed);
  writeRunJson(directory, 'test.json', own);
  writeRunJson(directory, 'results.json', { ...results, ...changes.results });
  writeRunFile(directory, 'history.jsonl', history.map(formatLine).join(''));
  linkLatest(store, directory);
  return relative(store, directory);
}
