/**
 * A journal and the latest snapshot, which replaces the records before it.
 *
 * Compaction replaces the snapshot first and the journal second, each atomically. A crash between the two
 * leaves a journal that overlaps the snapshot; recovery must accept that.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { NodeDisk } from '../../../harness/node/program.ts';
import { Journal, readJournal, type JournalContents, type JournalFiles } from './journal.ts';
import { CorruptFileError, decodeRecords, encodeRecord } from './record.ts';

export interface SnapshotContents extends Omit<JournalContents, 'saved'> {
  /** The record in the snapshot file; null without a snapshot. */
  readonly snapshot: Json;
}

export async function readWithSnapshot(disk: NodeDisk, files: JournalFiles): Promise<SnapshotContents> {
  const { saved, ...log } = await readJournal(disk, files);
  return { ...log, snapshot: saved === undefined ? null : onlyRecord(files.snapshot, saved) };
}

function onlyRecord(file: string, bytes: Uint8Array): Json {
  const { records, tornBytes } = decodeRecords(file, bytes);
  if (tornBytes > 0 || records.length === 0) {
    throw new CorruptFileError(file, 'it ends before its record does');
  }
  return records[0];
}

export class SnapshotJournal extends Journal {
  /** The snapshot that has not been passed to the disk yet. */
  #snapshot: Json = null;

  compact(snapshot: Json): void {
    this.#snapshot = snapshot;
    this.shorten();
  }

  /** A newer snapshot can arrive during the write, and the journal on disk must never be ahead of the snapshot. */
  protected override writeAhead(): Promise<void> | undefined {
    const snapshot = this.#snapshot;
    this.#snapshot = null;
    return snapshot === null ? undefined : this.disk.replace(this.files.snapshot, encodeRecord(snapshot));
  }
}
