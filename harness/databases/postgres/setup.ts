/**
 * Runs the `setup` of PostgreSQL. A file or a dump runs statement by statement, as in psql, up to its first error. Any
 * other text is one query: that makes it one transaction.
 */
import type pg from 'pg';
import { UsageError, messageOf } from '../../base/errors.ts';
import { withPostgres } from './client.ts';
import { isDump, isHarmless, planStatements } from './dump.ts';
import { type ScriptPart, splitScript } from './psql-script.ts';
import { readSetupFile } from '../setup-file.ts';

const REMEDY =
  'write a dump with `pg_dump --format=plain --encoding=UTF8`, or convert an archive with `pg_restore --file=dump.sql`';
const CHUNK_BYTES = 2 ** 16;
const IN_FAILED_TRANSACTION = '25P02';

type Failure = Partial<pg.DatabaseError>;
type Connect = (work: (client: pg.Client) => Promise<unknown>) => Promise<unknown>;

/** Rejects with a UsageError that names the line. */
export async function runSetup(
  setup: string | { file: string },
  address: string,
  timeoutMs: number,
): Promise<void> {
  const isText = typeof setup === 'string';
  const name = isText ? 'postgres: setup' : `postgres: setup: ${setup.file}`;
  const text = isText ? setup.replace(/^\ufeff/, '') : readSetupFile(setup.file, name, REMEDY);
  // If the first line ends in CRLF, Windows or git has converted all line ends, including those inside values.
  const script = /^[^\n]*\r\n/.test(text) ? text.replaceAll('\r\n', '\n') : text;
  const refuse = (line: number | undefined, problem: string): never => {
    const separator = isText ? ': line ' : ':';
    const place = line === undefined ? '' : `${separator}${line}`;
    throw new UsageError(`${name}${place}: ${problem}`);
  };
  const connect: Connect = (work) => withPostgres(address, timeoutMs, work);
  const parts = splitScript(script);
  const isPlainSql = isText && parts.every(({ kind, rows }) => kind === 'statement' && rows === undefined);
  if (isPlainSql) {
    const failure = (await connect((client) => send(client, { text }))) as Failure | undefined;
    if (failure === undefined) return;
    const line = failure.position === undefined ? undefined : findLine(text, { text, index: 0 }, failure);
    // The failed query was rolled back. A dump may only lack a role or a setting, so it is retried below.
    if (!isDump(script)) refuse(line, describe(failure));
  }
  if (!isText && parts.length === 0)
    refuse(undefined, 'the file has no SQL; did the command that wrote it fail?');
  const statements = planStatements(parts, (index, problem) => refuse(countLines(script, index), problem));
  await connect(async (client) => {
    for (const statement of statements) {
      const failure = await sendWithRoles(client, statement, connect);
      if (failure !== undefined && !isHarmless(statement.text, failure.code))
        refuse(findLine(script, statement, failure), describe(failure));
    }
  });
}

/** Creates the roles that a dump names but does not create. That takes a new connection, which is a superuser's. */
async function sendWithRoles(
  client: pg.Client,
  statement: ScriptPart,
  connect: Connect,
): Promise<Failure | undefined> {
  const failure = await send(client, statement);
  const role = /^role "(.+)" does not exist$/.exec(failure?.message ?? '')?.[1];
  if (role === undefined || /^DROP\s/i.test(statement.text)) return failure;
  const text = `CREATE ROLE ${client.escapeIdentifier(role)} LOGIN`;
  if ((await connect((other) => send(other, { text }))) !== undefined) return failure;
  const next = await sendWithRoles(client, statement, connect);
  return next?.code === IN_FAILED_TRANSACTION ? failure : next;
}

/** Resolves to the error, if there is one. The driver's own queries cannot send rows. */
export function send(
  client: pg.Client,
  { text, rows }: Pick<ScriptPart, 'text' | 'rows'>,
): Promise<Failure | undefined> {
  if (rows === undefined)
    return client.query(text).then(
      () => undefined,
      (error: unknown) => error as Failure,
    );
  return new Promise((resolve) => {
    const copy = {
      submit: (connection: pg.Connection) => connection.query(text),
      handleCopyInResponse(connection: { sendCopyFromChunk(chunk: Buffer): void; endCopyFrom(): void }) {
        const bytes = Buffer.from(rows.text);
        for (let at = 0; at < bytes.length; at += CHUNK_BYTES)
          connection.sendCopyFromChunk(bytes.subarray(at, at + CHUNK_BYTES));
        connection.endCopyFrom();
      },
      handleCommandComplete: () => undefined,
      handleReadyForQuery: () => resolve(undefined),
      handleError: resolve,
    };
    client.query(copy);
  });
}

function describe(failure: Failure): string {
  return messageOf(failure) + (failure.detail === undefined ? '' : ` (${failure.detail})`);
}

/** The server counts the rows of a COPY, and the code points of a statement. */
function findLine(
  script: string,
  { text, index, rows }: Omit<ScriptPart, 'kind'>,
  { where = '', position = '1' }: Failure,
): number {
  const row = /^COPY .*?, line (\d+)/m.exec(where)?.[1];
  if (rows !== undefined && row !== undefined) return countLines(script, rows.index) + Number(row) - 1;
  const before = Array.from(text).slice(0, Number(position) - 1);
  return countLines(script, index + before.join('').length);
}

const countLines = (script: string, index: number): number => script.slice(0, index).split('\n').length;
