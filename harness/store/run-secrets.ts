/**
 * Clears a run's directory of secrets when the run ends. Most files were written with their secrets hidden, so that a
 * killed run leaves none behind. But a token may be recognized only after a line has had it, and a node program writes
 * its log by itself.
 *
 * A node's data cannot be rewritten, so a data file that has one of the user's own secrets is removed.
 */
import { isUtf8 } from 'node:buffer';
import { closeSync, openSync, readSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hideInFile, hideInLines, mayHaveSecret, noteClean } from '../base/secrets/hide.ts';
import { noteOperation } from '../base/secrets/operations.ts';
import { keepVisible, listConfiguredTexts, readRevision } from '../base/secrets/registry.ts';
import { learnCommand, learnVariables } from '../base/secrets/variables.ts';
import { listFew } from '../base/words.ts';
import { formatLine } from '../history/formats/jsonl.ts';
import type { History } from '../history/operation.ts';
import { hideInEntry } from '../history/recorder.ts';
import { withFile } from '../platform/process/with-file.ts';
import { RUN_FILES } from './directory.ts';
import { listFiles } from './list.ts';
import type { RunRecord } from './reporter.ts';
import type { TestPlan } from './results.ts';
import { isDataWanted } from './stored-disks.ts';
import { isSimulator } from '../base/simulators.ts';

const CHUNK_BYTES = 2 ** 20;
const ENTRIES_PER_WRITE = 10_000;
const NEWLINE = 0x0a;
const DATA_FILE = /^nodes\/[^/]+\/data\//;
const TEXT_FILE = /\.(?:log|jsonl?|[cm]?js)$/;

export class RunSecrets {
  readonly #directory: string;
  readonly #isSimulated: boolean;
  /** The revision of the registry of secrets, which rises with each secret that is learned, at the run's start. */
  readonly #firstRevision: number;

  /** Call before the first file is written. */
  constructor(directory: string, plan: TestPlan & { readonly operations?: readonly object[] | undefined }) {
    this.#directory = directory;
    const isSimulated = isSimulator(plan.runtime);
    this.#isSimulated = isSimulated;
    keepNamesVisible(plan);
    learnVariables(process.env);
    learnCommand(plan.command);
    for (const operation of plan.operations ?? []) noteOperation(operation, { isSimulated, isListed: true });
    this.#firstRevision = readRevision();
  }

  /** Call when nothing writes to the run's files any more. Returns notes for the user. */
  finish({ history, logs }: Pick<RunRecord, 'history' | 'logs'>): string[] {
    const revisionBeforeLogs = readRevision();
    // The logs are searched first: a log may label a value as a secret, which the history has without a label.
    const logFiles = listTextFiles(this.#directory).filter((name) => name.endsWith('.log'));
    const logsWithoutSecrets: string[] = [];
    for (const name of logFiles) {
      const { hasSecrets } = learnFromLog(join(this.#directory, name));
      if (!hasSecrets) logsWithoutSecrets.push(name);
    }
    if (readRevision() !== this.#firstRevision) this.#rewriteHistory(history);
    // Logs can be the largest part of a run. Unless a new secret has turned up, clean logs are not searched again.
    const cleanLogs = readRevision() === revisionBeforeLogs ? logsWithoutSecrets : [];
    for (const [node, log] of Object.entries(logs))
      if (cleanLogs.includes(`nodes/${node}/node.log`)) noteClean(log);
    return hideInRunFiles(this.#directory, [RUN_FILES.history, ...cleanLogs]);
  }

  #rewriteHistory(history: History): void {
    const options = { isSimulated: this.#isSimulated, isFinal: true };
    let hasSecrets = false;
    // A first pass finds out where each secret came from, which may change what earlier entries must hide.
    for (const entry of history) if (hideInEntry(entry, options) !== entry) hasSecrets = true;
    // An early entry may have a secret that only a later entry of the first pass has revealed.
    hasSecrets ||= history.some((entry) => noteOperation(entry, options));
    if (!hasSecrets) return;
    replaceFile(join(this.#directory, RUN_FILES.history), (write) => {
      for (let start = 0; start < history.length; start += ENTRIES_PER_WRITE) {
        const entries = history.slice(start, start + ENTRIES_PER_WRITE);
        write(entries.map((entry) => formatLine(hideInEntry(entry, options))).join(''));
      }
    });
  }
}

/** Paths and stored runs contain these names, which must stay readable even if a test's password is the same word. */
export function keepNamesVisible({ nodes, targetName, workload, target, cwd = '' }: TestPlan): void {
  const inPaths = [target, cwd].flatMap((path) => [...path.split('/'), ...path.split(/[/.]/)]);
  for (const name of [...nodes, targetName, workload, ...inPaths]) keepVisible(name);
}

export function hideInRunFiles(directory: string, except: readonly string[] = []): string[] {
  for (const name of listTextFiles(directory)) if (!except.includes(name)) rewriteFile(join(directory, name));
  return removeSecretData(directory);
}

/** Removes the data files that have one of the user's secrets. Returns a note if there were any. */
export function removeSecretData(directory: string): string[] {
  const secrets = listConfiguredTexts().map((text) => Buffer.from(text));
  if (secrets.length === 0 || isDataWanted()) return [];
  const data = listFiles(directory).filter((name) => DATA_FILE.test(name));
  const removed = data.filter((name) => containsAny(join(directory, name), secrets));
  for (const name of removed) rmSync(join(directory, name));
  if (removed.length === 0) return [];
  const verb = removed.length === 1 ? 'has a secret, and was' : 'have secrets, and were';
  return [`${listFew(removed)} ${verb} not stored. SPLITBRAIN_KEEP_DATA=1 keeps such files.`];
}

/** Learns the secrets that the log names, as a side effect of hiding them. `hasSecrets` may err towards true. */
function learnFromLog(path: string): { readonly hasSecrets: boolean } {
  let hasSecrets = false;
  for (const chunk of readChunks(path)) {
    const text = chunk.toString();
    if (!mayHaveSecret(text)) continue;
    hasSecrets = true;
    hideInLines(text);
  }
  return { hasSecrets };
}

function listTextFiles(directory: string): string[] {
  return listFiles(directory).filter((name) => TEXT_FILE.test(name) && !DATA_FILE.test(name));
}

/** Yields the file in whole lines, because a log may be larger than a string can be. A huge line is split. */
function* readChunks(path: string): Generator<Buffer> {
  const descriptor = openSync(path, 'r');
  try {
    for (let position = 0; ;) {
      const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
      const bytes = buffer.subarray(0, readSync(descriptor, buffer, 0, CHUNK_BYTES, position));
      if (bytes.length === 0) return;
      const linesEnd = bytes.lastIndexOf(NEWLINE) + 1;
      const end = bytes.length === CHUNK_BYTES && linesEnd > 0 ? linesEnd : bytes.length;
      position += end;
      yield bytes.subarray(0, end);
    }
  } finally {
    closeSync(descriptor);
  }
}

function rewriteFile(path: string): void {
  const hide = (chunk: Buffer): Buffer => {
    // Latin-1 keeps every byte of a binary log.
    const encoding = isUtf8(chunk) ? 'utf8' : 'latin1';
    const text = chunk.toString(encoding);
    const shown = hideInFile(path, text);
    return shown === text ? chunk : Buffer.from(shown, encoding);
  };
  if (readChunks(path).every((chunk) => hide(chunk) === chunk)) return;
  replaceFile(path, (write) => readChunks(path).forEach((chunk) => write(hide(chunk))));
}

function replaceFile(path: string, fill: (write: (content: string | Buffer) => void) => void): void {
  const newPath = `${path}.new`;
  try {
    withFile(newPath, 'w', (descriptor) => fill((content) => writeFileSync(descriptor, content)));
    renameSync(newPath, path);
  } finally {
    rmSync(newPath, { force: true });
  }
}

function containsAny(path: string, secrets: readonly Buffer[]): boolean {
  const overlap = Math.max(...secrets.map(({ length }) => length));
  // A secret may lie across two chunks, so the end of the text so far is searched together with each chunk's start.
  let tail: Buffer = Buffer.alloc(0);
  return readChunks(path).some((chunk) => {
    const seam = Buffer.concat([tail, chunk.subarray(0, overlap)]);
    tail = Buffer.concat([tail, chunk.subarray(-overlap)]).subarray(-overlap);
    return secrets.some((secret) => chunk.includes(secret) || seam.includes(secret));
  });
}
