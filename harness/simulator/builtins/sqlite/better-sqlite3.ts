/**
 * Puts the native add-on of better-sqlite3 on the simulator. The package's JavaScript runs on each host like any other.
 * The add-on is loaded only once, because Node.js never unloads one, and each copy would keep its host in memory.
 */
import { basename, join } from 'node:path';
import { tryParseJson, tryReadFile } from '../../../base/attempt.ts';
import { isJsonObject } from '../../../base/json.ts';
import { currentHost, type Host, runOnHost } from '../../guard/host.ts';
import { type AnyFunction, replaceForApplications as replace } from '../replace.ts';
import { Connection } from './connection.ts';
import type { Evaluate } from './functions.ts';

/** The add-on's code for "integers are bigints". */
const SAFE_INTEGERS = 1;

interface Statement {
  readonly busy: boolean;
  iterate: AnyFunction;
  get(args: readonly unknown[]): unknown;
  pluck(): Statement;
  safeIntegers(): Statement;
}

interface Database {
  prepare(sql: unknown, ...rest: unknown[]): Statement;
  exec(sql: unknown): unknown;
  backup(...args: [owner: unknown, attached: unknown, file: string, ...unknown[]]): { close(): unknown };
  function(...args: unknown[]): unknown;
  loadExtension(): unknown;
  close(): unknown;
}

type ErrorClass = new (...args: unknown[]) => object;
/** Version 13 has added two descriptors at the end. */
type OpenArguments = [
  file: string,
  given: string,
  isInMemory: boolean,
  isReadOnly: boolean,
  mustExist: boolean,
  busyTimeoutMs: number,
  logger: unknown,
  buffer: unknown,
  ...descriptors: unknown[],
];

const IN_MEMORY: OpenArguments = [':memory:', ':memory:', true, false, false, 0, null, null, null, null];

interface Addon {
  readonly Database: new (...args: OpenArguments) => Database;
  readonly Statement: { readonly prototype: Statement };
  readonly initialize?: AnyFunction;
  /** The name of `initialize` before version 13. */
  readonly setErrorConstructor?: AnyFunction;
}

const addons = new Map<string, (host: Host) => object>();
/** Leads from a statement to the unfinished iterators of its connection, which cannot close until they have ended. */
const iterators = new WeakMap<Statement, Map<Statement, Iterator<unknown>>>();

/** Call after refusals.ts has refused all add-ons. */
export function replaceBetterSqlite(): void {
  replace(process, 'dlopen', (host, args, self, real) => {
    const [module, file] = args as [{ exports: unknown }, string];
    if (!addons.has(file) && !runOnHost(undefined, () => isBetterSqlite(file))) return real.apply(self, args);
    const createExports = addons.getOrInsertComputed(file, () => runOnHost(undefined, () => load(file)));
    module.exports = createExports(host);
    return undefined;
  });
}

/** A prebuilt add-on is named after its platform. */
function isBetterSqlite(file: string): boolean {
  const manifest = tryParseJson(tryReadFile(join(file, '../../package.json')));
  return (
    basename(file) === 'better_sqlite3.node' ||
    (isJsonObject(manifest) && manifest['name'] === 'better-sqlite3')
  );
}

function load(file: string): (host: Host) => object {
  const module = { exports: {} as Addon };
  process.dlopen(module, file);
  const addon = module.exports;
  const evaluate = createEvaluator(addon);
  const errorClasses = new WeakMap<object, ErrorClass>();
  // The add-on has room for only one error class, but each host has its own `SqliteError`.
  function HostSqliteError(...args: unknown[]): object {
    return Reflect.construct(errorClasses.get(currentHost() ?? {}) ?? Error, args) as object;
  }
  replace(addon.Statement.prototype, 'iterate', (_, args, self, real) => {
    const iterator = real.apply(self, args) as Iterator<unknown>;
    const activeIterators = iterators.get(self as Statement);
    if (activeIterators === undefined) return iterator;
    activeIterators.set(self as Statement, iterator);
    for (const statement of activeIterators.keys()) if (!statement.busy) activeIterators.delete(statement);
    return iterator;
  });
  const initializer = addon.initialize === undefined ? 'setErrorConstructor' : 'initialize';
  return (host) => ({
    ...addon,
    Database: function Database(...args: OpenArguments) {
      return openDatabase(host, addon, evaluate, args);
    },
    [initializer](SqliteError: ErrorClass, ...factories: unknown[]) {
      errorClasses.set(host, SqliteError);
      addon[initializer]?.(HostSqliteError, ...factories);
    },
  });
}

function openDatabase(host: Host, addon: Addon, evaluate: Evaluate, args: OpenArguments): Database {
  const [file, given, isInMemory, isReadOnly, mustExist, busyTimeoutMs, ...rest] = args;
  const [_logger, _buffer, descriptor] = rest;
  // The add-on reads SQLITE_USE_URI only once, so a node cannot choose whether it has URIs.
  const connection = new Connection(host, { hasUris: false, isReadOnly, busyTimeoutMs });
  if (typeof descriptor === 'number')
    connection.refuse('better-sqlite3 with a file descriptor', 'only paths are simulated');
  const location = connection.locate(file);
  const activeIterators = new Map<Statement, Iterator<unknown>>();
  const real = addon.Database.prototype as Database;
  // The real busy timeout is always 0 (connection.ts).
  const realArgs: OpenArguments = [location.real, given, isInMemory, isReadOnly, mustExist, 0, ...rest];
  const { database } = connection.open(location, () => {
    const opened = new addon.Database(...realArgs);
    return {
      database: opened,
      evaluate,
      define: ({ name, run, varargs = false, deterministic = false }) =>
        opened.function(run, name, varargs ? -1 : run.length, SAFE_INTEGERS, deterministic, false),
      close() {
        for (const iterator of activeIterators.values()) iterator.return?.();
        opened.close();
      },
    };
  });
  const overrides: Omit<Database, 'function' | 'close'> = {
    prepare(sql, ...others) {
      const statement = real.prepare.call(database, connection.rewrite(sql), ...others);
      iterators.set(statement, activeIterators);
      return statement;
    },
    exec: (sql) => real.exec.call(database, connection.rewrite(sql)),
    backup(owner, attached, name, ...others) {
      const destination = connection.locate(name, { isReadOnly: false });
      const release = connection.hold(destination);
      const backup = real.backup.call(database, owner, attached, destination.real, ...others);
      return releaseAfterClose(backup, release);
    },
    loadExtension: () => connection.refuseExtension(),
  };
  return releaseAfterClose(Object.assign(database, overrides), () => connection.release());
}

function releaseAfterClose<T extends { close(): unknown }>(resource: T, release: () => void): T {
  const close = resource.close.bind(resource);
  resource.close = () => {
    close();
    release();
  };
  return resource;
}

function createEvaluator(addon: Addon): Evaluate {
  const statements = new Map<string, Statement>();
  let database: Database | undefined;
  const prepare = (expression: string): Statement => {
    database ??= new addon.Database(...IN_MEMORY);
    return database.prepare(`SELECT ${expression}`, {}, false, false).pluck().safeIntegers();
  };
  return (expression, args) => statements.getOrInsertComputed(expression, prepare).get(args);
}
