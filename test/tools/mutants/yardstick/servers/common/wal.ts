/**
 * A write-ahead log: one file with a checksum and a record on each line. Calls block until their data is durable. An
 * error of the disk is not caught, so it ends the process: after a failed sync, the file's content is unknown.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { DATA_DIRECTORY } from './cluster.ts';

const FILE = join(DATA_DIRECTORY, 'wal');
const NEW_FILE = join(DATA_DIRECTORY, 'wal.new');
const CHECKSUM_LENGTH = 8;
/** After this many appends, a log is worth rewriting. */
const APPENDS_MAX = 200;

const checksum = (json: string): string => crc32(json).toString(16).padStart(CHECKSUM_LENGTH, '0');

function encode(record: unknown): string {
  const json = JSON.stringify(record);
  return `${checksum(json)}${json}\n`;
}

function syncDirectory(): void {
  const directory = fs.openSync(DATA_DIRECTORY, 'r');
  fs.fsyncSync(directory);
  fs.closeSync(directory);
}

/** The records before the first damaged line, which is an append that a crash has interrupted. */
function readRecords<Entry>(): Entry[] {
  const records: Entry[] = [];
  for (const line of fs.existsSync(FILE) ? fs.readFileSync(FILE, 'utf8').split('\n') : []) {
    const json = line.slice(CHECKSUM_LENGTH);
    if (!line.startsWith(checksum(json))) break;
    records.push(JSON.parse(json) as Entry);
  }
  return records;
}

export class WriteAheadLog<Entry> {
  #descriptor = -1;
  #appends = 0;

  constructor(replay: (record: Entry) => void) {
    const records = readRecords<Entry>();
    for (const record of records) replay(record);
    // This drops a torn line, and makes durable what the previous process wrote but did not sync.
    this.rewrite(records);
  }

  get isLong(): boolean {
    return this.#appends >= APPENDS_MAX;
  }

  append(record: Entry): void {
    this.write(record);
    this.sync();
  }

  /** The record is durable only after `sync`. */
  write(record: Entry): void {
    fs.writeFileSync(this.#descriptor, encode(record));
    this.#appends++;
  }

  sync(): void {
    fs.fdatasyncSync(this.#descriptor);
  }

  /** Replaces all records atomically. */
  rewrite(records: readonly Entry[]): void {
    const descriptor = fs.openSync(NEW_FILE, 'w');
    fs.writeFileSync(descriptor, records.map(encode).join(''));
    fs.fsyncSync(descriptor);
    fs.renameSync(NEW_FILE, FILE);
    syncDirectory();
    if (this.#descriptor >= 0) fs.closeSync(this.#descriptor);
    this.#descriptor = descriptor;
    this.#appends = 0;
  }
}
