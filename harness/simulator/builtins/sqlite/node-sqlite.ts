/** Simulates `node:sqlite`. A program gets Node's own objects, and a `Connection` (connection.ts) accompanies each. */
import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { type Host, perHost, runOnHost } from '../../guard/host.ts';
import { loadBuiltin } from '../internals.ts';
import {
  type AnyFunction,
  describeCaller,
  refuse,
  replaceForApplications as replace,
  type Simulated,
} from '../replace.ts';
import { settleLater } from '../timers.ts';
import { Connection } from './connection.ts';
import { type Evaluate, toText } from './functions.ts';
import { workingCopies } from './working-copies.ts';

interface SimulatedDatabase {
  readonly database: DatabaseSync;
  readonly connection: Connection;
  readonly open: () => void;
}

type Method = (simulated: SimulatedDatabase, args: unknown[], real: AnyFunction) => unknown;

const simulatedDatabases = new WeakMap<object, SimulatedDatabase>();
const getOpenDatabases = perHost(() => new Set<DatabaseSync>());

const withRewrittenSql: Method = ({ connection }, [sql, ...rest], real) =>
  real(connection.rewrite(sql), ...rest);

const withRelease: Method = ({ database, connection }, _, real) => {
  real();
  if (!database.isOpen) connection.release();
};

const METHODS: Readonly<Record<string | symbol, Method>> = {
  open: ({ database, open }, _, real) => (database.isOpen ? real() : open()),
  close: withRelease,
  [Symbol.dispose]: withRelease,
  exec: withRewrittenSql,
  prepare: withRewrittenSql,
  location: ({ connection }, args, real) => connection.toSimulated(real(...args)),
  loadExtension: ({ connection }) => connection.refuseExtension(),
  createTagStore: ({ connection }, args, real) => rewriteTemplates(connection, real(...args) as object),
};

export function replaceNodeSqlite(): void {
  const sqlite: { DatabaseSync?: typeof DatabaseSync } = loadBuiltin('sqlite');
  const Real = sqlite.DatabaseSync;
  if (Real === undefined) return;
  const construct = createConstructor(Real);
  for (const name of ['Database', 'DatabaseSync']) replace(sqlite, name, construct);
  for (const name of Reflect.ownKeys(METHODS))
    replace(Real.prototype, name, (_, args, self, real) => {
      const simulated = simulatedDatabases.get(self as object);
      return simulated === undefined
        ? real.apply(self, args)
        : METHODS[name](simulated, args, real.bind(self));
    });
  replace(sqlite, 'backup', (host, [source, path, ...rest], _, real) => {
    const simulated = simulatedDatabases.get(source as object);
    const name = readPath(path);
    // The real function throws Node's own error.
    if (simulated === undefined || name === undefined) return real(source, undefined);
    return backUp(host, simulated, name, Object(rest[0]) as object, real);
  });
}

/** Undefined if Node.js would not accept it. */
function readPath(given: unknown): string | undefined {
  if (typeof given === 'string' || given instanceof Uint8Array) return toText(given);
  const { href } = Object(given) as { href?: unknown };
  return typeof href === 'string' && href.startsWith('file:') ? href : undefined;
}

function createConstructor(Real: typeof DatabaseSync): Simulated {
  // A subclass may have methods of the same names.
  const { open, close, function: define } = Real.prototype as unknown as Record<string, AnyFunction>;
  const evaluate = createEvaluator(Real);
  return (host, [path, ...rest], _, real) => {
    const name = readPath(path);
    // Node.js checks the arguments, on a database without a file.
    const argumentCheck = real(name === undefined ? undefined : ':memory:', ...rest) as DatabaseSync;
    const opensNow = argumentCheck.isOpen;
    if (opensNow) close.call(argumentCheck);
    const options = Object(rest[0]) as { readOnly?: boolean; timeout?: number };
    const { readOnly: isReadOnly = false, timeout: busyTimeoutMs = 0 } = options;
    const connection = new Connection(host, { hasUris: true, isReadOnly, busyTimeoutMs });
    const location = connection.locate(name ?? '');
    const database = real(location.real, { ...options, open: false, timeout: 0 }) as DatabaseSync;
    const openSimulated = (): void =>
      void connection.open(location, () => {
        open.call(database);
        const databases = getOpenDatabases(host).add(database);
        for (const other of databases) if (!other.isOpen) databases.delete(other);
        return {
          evaluate,
          define: ({ name: sqlName, run, ...flags }) =>
            define.call(database, sqlName, { ...flags, useBigIntArguments: true }, run),
          close: () => close.call(database),
        };
      });
    simulatedDatabases.set(database, { database, connection, open: openSimulated });
    if (opensNow) openSimulated();
    return database;
  };
}

function createEvaluator(Real: typeof DatabaseSync): Evaluate {
  const statements = new Map<string, StatementSync>();
  let evaluatorDatabase: DatabaseSync | undefined;
  return (expression, args) => {
    const statement = statements.getOrInsertComputed(expression, () =>
      runOnHost(undefined, () =>
        (evaluatorDatabase ??= new Real(':memory:')).prepare(`SELECT ${expression} AS value`),
      ),
    );
    statement.setReadBigInts(true);
    return statement.get(...(args as never[]))?.['value'];
  };
}

/** A tag store prepares its statements in native code, from a template. A NUL stands for each value here. */
function rewriteTemplates(connection: Connection, store: object): object {
  for (const name of ['get', 'all', 'iterate', 'run'])
    replace(store, name, (_, [texts, ...values], self, real) => {
      if (!Array.isArray(texts)) return real.call(self, texts, ...values);
      const sql = connection.rewrite(texts.join('\0'));
      return real.call(self, String(sql).split('\0'), ...values);
    });
  return store;
}

/** The real backup runs in another thread while time stands still, so it must never have to wait for a lock. */
async function backUp(
  host: Host,
  { database, connection }: SimulatedDatabase,
  name: string,
  options: { progress?: AnyFunction },
  real: AnyFunction,
): Promise<unknown> {
  const location = connection.locate(name, { isReadOnly: false });
  const reports: unknown[] = [];
  const caller = describeCaller();
  // Waits for the caller's event to end, because the rest of it would race with the backup's thread.
  await settleLater(host, () => undefined);
  const isIntoOpen =
    location.use !== undefined && workingCopies.get(host)?.isOpen(location.use.path) === true;
  if (isIntoOpen || [...getOpenDatabases(host)].some((other) => other.isOpen && other.isTransaction)) {
    const when = isIntoOpen ? 'into an open database' : 'during a transaction';
    refuse(host, 'sqlite.backup()', `a backup ${when} is not simulated`, caller);
  }
  const release = connection.hold(location);
  const recordingOptions = { ...options, progress: (report: unknown) => reports.push(report) };
  const pages = await host
    .awaitReal(() => real(database, location.real, recordingOptions) as Promise<unknown>)
    .finally(release);
  for (const report of reports) options.progress?.(report);
  return pages;
}
