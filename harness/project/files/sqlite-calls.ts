/**
 * Patches node:sqlite, better-sqlite3, sqlite3 and libsql, for script-guard.ts. SQLite writes in native code, so a
 * statement is judged by its text before it runs. The patches lie at the native modules, below all wrappers and ORMs.
 */
import { attempt } from '../../base/attempt.ts';
import { type CheckChanges, createStopError, endCall, patch, toPath } from './fs-calls.ts';
import { type Action, resolvePath } from './rules.ts';

const COMMENT_OR_QUOTE = /--.*|\/\*[^]*?\*\/|'[^']*'|"[^"]*"|`[^`]*`/g;
const HARMLESS_STATEMENTS = [
  /^(?:$|(?:SELECT|VALUES|EXPLAIN|BEGIN|COMMIT|END|ROLLBACK|SAVEPOINT|RELEASE|ATTACH|DETACH)\b)/i,
  /^WITH\b(?![^]*\b(?:INSERT|UPDATE|DELETE|REPLACE\s+INTO)\b)/i,
  /^PRAGMA\b(?![^]*(?:_version|application_id)\s*[=(])/i,
  // A reader that opens its own connection often begins with these.
  /^CREATE\s+(?:TEMP|(?:\w+\s+){1,2}IF\s+NOT\s+EXISTS\b)/i,
];
const RUNNING_METHODS = ['run', 'get', 'all', 'each', 'iterate'];
/** The counterparts of `RUNNING_METHODS` in libsql. */
const LIBSQL_RUNNING_FUNCTIONS = ['statementRun', 'statementGet', 'statementRowsSync', 'statementRowsAsync'];

export function mayWrite(sql: string): boolean {
  const statements = sql.replaceAll(COMMENT_OR_QUOTE, ' ').split(';');
  return !statements.every((text) => HARMLESS_STATEMENTS.some((pattern) => pattern.test(text.trim())));
}

function fileIfWriting(sql: unknown, file: string | undefined): string | undefined {
  return mayWrite(String(sql)) ? file : undefined;
}

/** @param onOpen gets the file of each connection */
export function guardSqlite(check: CheckChanges, onOpen: (path: string) => void): void {
  const drivers = new Drivers(check, onOpen);
  const builtIn = loadBuiltIn();
  // Later releases of Node 26 export the class under both names.
  if (builtIn !== undefined)
    for (const name of ['Database', 'DatabaseSync']) drivers.guardClass(builtIn, name);
  patch(process, 'dlopen', (load, args) => {
    load(args);
    const [{ exports }, file] = args as [{ exports: object }, string];
    if (/node_sqlite3[^/]*$/.test(file)) drivers.guardSqlite3(exports);
    else if (/better.sqlite3/.test(file)) drivers.guardClass(exports, 'Database');
    else if (file.includes('libsql')) drivers.guardLibsql(exports);
  });
}

/** Some versions of Node warn when the module is loaded, which most processes would never do by themselves. */
function loadBuiltIn(): object | undefined {
  const emitWarning: unknown = Reflect.get(process, 'emitWarning');
  process.emitWarning = () => undefined;
  const module = attempt(() => process.getBuiltinModule('node:sqlite'));
  Reflect.set(process, 'emitWarning', emitWarning);
  return module;
}

/** Returns undefined for a database in memory. */
function locateDatabase(name: unknown): string | undefined {
  const text = attempt(() => toPath(name)) ?? '';
  if (text === '' || /:memory:|mode=memory|^\w+:\/\/\w/.test(text)) return undefined;
  return resolvePath(text.startsWith('file:') ? text.replaceAll(/^file:(?:\/\/)?|\?.*/g, '') : text);
}

function patchConstructor(
  owner: object,
  name: string,
  around: (create: () => object, args: unknown[]) => object,
): void {
  const original: unknown = Reflect.get(owner, name);
  if (typeof original !== 'function') return;
  const proxy: object = new Proxy(original, {
    construct: (_, args: unknown[], target) =>
      around(() => Reflect.construct(original, args, target === proxy ? original : target) as object, args),
  });
  Reflect.set(owner, name, proxy);
}

class Drivers {
  readonly #check: CheckChanges;
  readonly #onOpen: (path: string) => void;
  /** The file of each connection, and of each statement of libsql that may write. */
  readonly #files = new WeakMap<object, string>();

  constructor(check: CheckChanges, onOpen: (path: string) => void) {
    this.#check = check;
    this.#onOpen = onOpen;
  }

  /** For the synchronous drivers. */
  guardClass(exports: object, name: string): void {
    patchConstructor(exports, name, (create, [location]) => {
      const database = this.#open(location, create);
      const file = this.#files.get(database);
      if (file === undefined) return database;
      this.#guardMethods(database, ['exec'], ([sql]) => fileIfWriting(sql, file));
      this.#guardMethods(database, ['applyChangeset'], () => file);
      patch(database, 'prepare', (prepare, args) => {
        const statement = prepare(args) as object;
        if (mayWrite(String(args[0]))) this.#guardMethods(statement, RUNNING_METHODS, () => file);
        return statement;
      });
      patch(database, 'createTagStore', (createStore, args) => {
        const store = createStore(args) as object;
        this.#guardMethods(store, RUNNING_METHODS, ([parts]) => fileIfWriting(parts, file));
        return store;
      });
      return database;
    });
  }

  guardSqlite3(exports: object): void {
    patchConstructor(exports, 'Database', (create, [location]) => {
      const database = this.#open(location, create);
      const file = this.#files.get(database);
      this.#guardMethods(database, ['exec'], ([sql]) => fileIfWriting(sql, file), 'callback');
      return database;
    });
    patchConstructor(exports, 'Statement', (create, [database, sql]) => {
      const statement = create();
      const file = this.#files.get(database as object);
      if (mayWrite(String(sql))) this.#guardMethods(statement, RUNNING_METHODS, () => file, 'callback');
      return statement;
    });
  }

  /** Its native module has plain functions, which get the connection or the statement as `this`. */
  guardLibsql(exports: object): void {
    const findFile = (owner: unknown): string | undefined => this.#files.get(owner as object);
    patch(exports, 'databaseOpen', (open, args) => this.#open(args[0], () => open(args) as object));
    const executing = ['databaseExecSync', 'databaseExecAsync'];
    this.#guardMethods(exports, executing, ([sql], database) => fileIfWriting(sql, findFile(database)));
    this.#guardMethods(exports, LIBSQL_RUNNING_FUNCTIONS, (_, statement) => findFile(statement));
    for (const name of ['databasePrepareSync', 'databasePrepareAsync'])
      patch(exports, name, (prepare, args, database) => {
        const file = findFile(database);
        const note = (statement: object): object => {
          if (file !== undefined && mayWrite(String(args[0]))) this.#files.set(statement, file);
          return statement;
        };
        const result = prepare(args) as object;
        return 'then' in result ? (result as Promise<object>).then(note) : note(result);
      });
  }

  #open(location: unknown, create: () => object): object {
    const file = locateDatabase(location);
    if (file === undefined) return create();
    if (this.#forbids('create', () => file)) throw createStopError();
    const database = create();
    this.#files.set(database, file);
    this.#onOpen(file);
    return database;
  }

  /** @param findFile returns the file to which the call may write, if any */
  #guardMethods(
    owner: object,
    names: readonly string[],
    findFile: (args: readonly unknown[], self: unknown) => string | undefined,
    form: 'sync' | 'callback' = 'sync',
  ): void {
    for (const name of names)
      patch(owner, name, (call, args, self) => {
        if (!this.#forbids('replace', () => findFile(args, self))) return call(args);
        endCall(form, args, 'forbid');
        return self;
      });
  }

  #forbids(action: Action, findFile: () => string | undefined): boolean {
    const ruling = this.#check(() => {
      const path = findFile();
      return path === undefined ? [] : [{ action, path }];
    });
    return ruling === 'forbid';
  }
}
