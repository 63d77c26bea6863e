/**
 * Files to which several clients append records at once. A record is a line that names its file and its number, so a
 * checker can tell where each byte of a read came from. The lengths differ, so that a wrong offset tears a record.
 */
import { recordAppend, recordIntegrity } from '../../checkers/replication/records.ts';
import { fromFunction, type Generator } from '../../harness/generator/index.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { onManyKeys, readEveryKey, updateAndRead } from './keys.ts';

const APPEND_SHARE = 0.8;
const ARCHIVE_APPEND_SHARE = 0.25;
/** The most padding in a record. Records must fill a fair share of the disk, or a flipped bit rarely hits one. */
const PADDING_MAX = 400;
/** The limit is low because each read puts the whole file into the history. */
const OPERATIONS_PER_KEY = 60;

function append(file: number | string, index: number, padding = 0): { f: string; value: string } {
  return { f: 'append', value: `${file}:${index}${'.'.repeat(padding)}\n` };
}

const updatesOn = (file: number): Generator =>
  fromFunction((index, { random }) =>
    random.chance(APPEND_SHARE) ? append(file, index, random.int(PADDING_MAX)) : { f: 'read', value: null },
  );

export const records: Workload = {
  name: 'records',
  summary:
    'append records to files and read the files; no record may be lost, moved, partly written or corrupted',
  operations: {
    append:
      '{ key, value } appends a line of ASCII text, which may be stored twice or more; returns { record, offset }',
    read: '{ key } returns the content of the file, which is initially empty',
  },
  generator: (options) =>
    onManyKeys(options, (file) => ({ updates: updatesOn(file) }), { operations: OPERATIONS_PER_KEY }),
  progressGenerator: () => updateAndRead(fromFunction((index) => append('progress', index))),
  finalGenerator: ({ keys }) => readEveryKey(keys),
  checkers: [recordIntegrity, recordAppend],
};

/** Rereads old files. `records` does not, so there damage to a disk mostly hits bytes that no client reads again. */
export const archive: Workload = {
  ...records,
  name: 'archive',
  summary: 'append records to files and repeatedly read old files; a read must never return corrupt data',
  generator: () =>
    fromFunction((index, { random }) => {
      const newest = Math.floor(index / OPERATIONS_PER_KEY);
      return random.chance(ARCHIVE_APPEND_SHARE)
        ? { ...append(newest, index, PADDING_MAX), key: newest }
        : { f: 'read', value: null, key: random.int(newest + 1) };
    }),
};
