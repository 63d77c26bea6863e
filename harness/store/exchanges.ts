/**
 * `exchanges.jsonl`: what each operation of an external system's clients has sent and received.
 *
 * The file has a size limit, and must have the operations of a failure, which are known only after the checks. So the
 * run first collects all lines in chunks, in a *spool*. It then keeps the chunks around the failure, and hides their
 * secrets. The spool's file is unlinked at once, so a killed run leaves no secret behind.
 */
import { closeSync, existsSync, readFileSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { attempt, tryParseJson } from '../base/attempt.ts';
import { openNameless, writeRunFile } from '../base/files/run-file.ts';
import { hideInData, hideText } from '../base/secrets/hide.ts';
import { mayNameSecret } from '../base/passwords.ts';
import type { ExchangeSink } from '../external/exchanges/watch.ts';
import type { Exchange, OperationExchanges } from '../history/external/exchange.ts';
import { type History, callsAt } from '../history/operation.ts';
import { RUN_FILES } from './directory.ts';
import type { FieldShapes } from './field-shapes.ts';
import type { CheckResult } from './results.ts';

/** The maximum number of characters in the file. The report embeds all of them. */
export const EXCHANGES_LENGTH_MAX = 4e6;
const CHUNK_LENGTH = 64_000;
/** A long run keeps the exchanges of this many problems of each check, and of this many operations of each problem. */
const EVIDENCE_MAX = 10;

interface Chunk {
  /** The lowest and the highest index of its operations. */
  readonly first: number;
  readonly last: number;
  readonly length: number;
  readonly read: () => string;
}

export class ExchangeSpool implements ExchangeSink {
  readonly #directory: string;
  readonly #chunks: Chunk[] = [];
  #pending = createEmptyChunk();
  #totalLength = 0;
  #file: number | undefined;
  #fileBytes = 0;

  constructor(directory: string) {
    this.#directory = directory;
  }

  add(operation: number, line: string): void {
    const pending = this.#pending;
    pending.first = Math.min(pending.first, operation);
    pending.last = Math.max(pending.last, operation);
    pending.text += `${line}\n`;
    if (pending.text.length >= CHUNK_LENGTH) this.#closeChunk();
  }

  /** The exchanges that fit into the file, without secrets. If no check has a problem, the run's end is kept. */
  select(checks: readonly CheckResult[], history: History): OperationExchanges[] {
    this.#closeChunk();
    if (this.#chunks.length === 0) return [];
    const kept: Chunk[] = [];
    let keptLength = 0;
    for (const chunk of sortByRelevance(this.#chunks, listEvidence(checks, history))) {
      keptLength += chunk.length;
      if (keptLength <= EXCHANGES_LENGTH_MAX) kept.push(chunk);
    }
    return kept
      .flatMap((chunk) => chunk.read().split('\n').slice(0, -1))
      .map((line) => JSON.parse(line) as OperationExchanges)
      .sort((a, b) => a.operation - b.operation)
      .map((line) => ({ ...line, exchanges: line.exchanges.map(hideInExchange) }));
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  /** The chunks stay in memory until they exceed the size limit. Later chunks go to the spool's file. */
  #closeChunk(): void {
    const { first, last, text } = this.#pending;
    if (text === '') return;
    this.#pending = createEmptyChunk();
    this.#totalLength += text.length;
    const bytes = Buffer.from(text);
    const fitsInMemory = this.#totalLength <= EXCHANGES_LENGTH_MAX;
    const read = fitsInMemory ? () => bytes.toString() : attempt(() => this.#writeToFile(bytes));
    // The chunk is lost if the disk is full. The recorder of the history reports that error.
    if (read !== undefined) this.#chunks.push({ first, last, length: text.length, read });
  }

  /** Returns the function that reads the bytes back. Undefined if they were written only in part. */
  #writeToFile(bytes: Buffer): Chunk['read'] | undefined {
    const file = (this.#file ??= openNameless(join(this.#directory, `.${RUN_FILES.exchanges}`)));
    const { length } = bytes;
    const position = this.#fileBytes;
    if (writeSync(file, bytes, 0, length, position) < length) return undefined;
    this.#fileBytes += length;
    return readFromFile(file, position, length);
  }
}

const createEmptyChunk = (): { first: number; last: number; text: string } => ({
  first: Infinity,
  last: -Infinity,
  text: '',
});

/** The chunks with wanted operations come first, and then those nearest to the first of these, or to the run's end. */
function sortByRelevance(chunks: readonly Chunk[], wanted: readonly number[]): Chunk[] {
  const centre = wanted.at(0) ?? Number.MAX_SAFE_INTEGER;
  const ranked = chunks.map((chunk) => {
    const position = wanted.findIndex((operation) => chunk.first <= operation && operation <= chunk.last);
    return { chunk, rank: position >= 0 ? position : wanted.length + Math.abs(centre - chunk.last) };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ chunk }) => chunk);
}

/** The invocations that the problems name, the culprits first. */
function listEvidence(checks: readonly CheckResult[], history: History): number[] {
  const problems = checks.flatMap(({ valid, problems }) =>
    valid === true ? [] : problems.slice(0, EVIDENCE_MAX),
  );
  const culprits = problems.flatMap(({ culprit }) => culprit ?? []);
  const others = problems.flatMap(({ operations = [] }) => operations.slice(-EVIDENCE_MAX));
  return [...culprits, ...others].flatMap((index) =>
    callsAt([index], history).map(({ invoke }) => invoke.index),
  );
}

function readFromFile(file: number, position: number, length: number): Chunk['read'] {
  return () => {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.toString('utf8', 0, readSync(file, bytes, 0, length, position));
  };
}

function hideInExchange(exchange: Exchange): Exchange {
  const hidden = { ...exchange };
  for (const field of ['path', 'body', 'response', 'error'] as const) {
    const text = exchange[field];
    if (text !== undefined) hidden[field] = hideInBody(text);
  }
  return hidden;
}

/** A secret field of JSON may hold a number, a list or an object, which only a parsed body reveals. */
function hideInBody(text: string): string {
  const json = /^[[{]/.test(text) && mayNameSecret(text) ? tryParseJson(text) : undefined;
  const hiddenJson = hideInData(json);
  const hadSecretField = hiddenJson !== json;
  return hadSecretField ? JSON.stringify(hiddenJson) : hideText(text);
}

export function writeExchanges(directory: string, lines: readonly OperationExchanges[]): void {
  if (lines.length > 0)
    writeRunFile(directory, RUN_FILES.exchanges, lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
}

const optionalText = z.string().optional();
const lineShape = z.object({
  operation: z.int(),
  exchanges: z.array(
    z.object({
      node: optionalText,
      address: optionalText,
      start: z.number(),
      end: z.number().optional(),
      method: optionalText,
      path: optionalText,
      headers: z.array(z.string()).optional(),
      body: optionalText,
      status: z.number().optional(),
      response: optionalText,
      error: optionalText,
      isSent: z.boolean(),
      traffic: z.object({ sent: z.number(), received: z.number(), roundTrips: z.number() }).optional(),
    } satisfies FieldShapes<Exchange>),
  ),
  omitted: z.int().optional(),
} satisfies FieldShapes<OperationExchanges>);

/** The exchanges as part of a run's record. They only illustrate the history, so a damaged line is left out. */
export function loadExchanges(directory: string): { exchanges?: OperationExchanges[] } {
  const path = join(directory, RUN_FILES.exchanges);
  if (!existsSync(path)) return {};
  const lines = readFileSync(path, 'utf8').split('\n');
  return { exchanges: lines.flatMap((line) => lineShape.safeParse(tryParseJson(line)).data ?? []) };
}
