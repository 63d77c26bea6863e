/**
 * Decides which changes of files a copy may make (README.md). The barrier and the preloaded script both ask here.
 *
 * A write does not show whether it goes to a log or to data, so the file's name decides, and an unclear name is
 * protected. Creating a file counts as a change, because the file would stay behind, and another program may act on it,
 * as on a mail in an outbox. Creating a folder does not count, because loggers create theirs at any time.
 */
import fs from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { basename, dirname, isAbsolute, join, relative, sep } from 'node:path';
import { attempt } from '../../base/attempt.ts';

// Saved at load time, because the tests may mock `fs` later.
const { existsSync, lstatSync, readlinkSync } = fs;
const realpathSync = fs.realpathSync.native;

/**
 * - `create` makes the path if it is missing, and `replace` also empties a file that exists.
 * - `append` adds to the end. So does `extend`, in a file that its writer has begun empty, and only writes.
 * - `write` is any other write to an open file, and `touch` changes the mode, the owner, the times or the links.
 * - `move` is either end of a rename.
 */
export type Action = 'create' | 'replace' | 'append' | 'extend' | 'write' | 'touch' | 'move' | 'remove';

export interface FileChange {
  readonly action: Action;
  /** A result of `resolvePath`. */
  readonly path: string;
}

/** With `skip`, the call does nothing, but seems to succeed. */
export type Ruling = 'allow' | 'skip' | 'forbid';

/** Of `own` and `temporary`, the innermost folder around a path decides. A path in none of them is protected. */
export interface FileRules {
  readonly project: string;
  /** The folder of splitbrain's runs, which changes by itself. */
  readonly store?: string;
  /** The user's folders, such as the project and the home directory. They are protected even inside `temporary`. */
  readonly own: readonly string[];
  readonly temporary: readonly string[];
  /** Files and folders that copies may change, wherever they lie. */
  readonly allowed: readonly string[];
}

const TEMPORARY_FOLDERS = ['/tmp', '/var/tmp', '/dev/shm'];
const SYSTEM_FOLDERS = ['/dev', '/proc', '/sys'];
/** As in Linux. */
const LINKS_MAX = 40;
/** What compilers, package managers and test runners can make again. */
const TOOL_FOLDERS = [
  /^(?:node_modules|__pycache__|Caches|\.(?:\w+[_-])?cache)$/,
  /^\.(?:npm|next|nuxt|svelte-kit|swc|vite|turbo|nx|nyc_output|tap)$/,
];
/** An application's data may have these names too, so they count only beside a package.json. */
const REPORT_FOLDERS = ['coverage', 'test-results'];
/** The last is the list of logs that winston-daily-rotate-file keeps. */
const TOOL_FILE = /^\.coverage\b|\.tsbuildinfo$|\.timestamp-[\w-]+\.mjs$|^\.[\da-f]{32,}-audit\.json$/;
/** Such as `app.log`, `app.log.1.gz`, `access_log`, `server.out` and `logs`. */
const LOG_NAME = /(?:^|[._-])logs?(?:$|[._-])|\.(?:out|err)$/i;
const LOG_FOLDER = /^\.?logs?$/i;
/** Such a file may hold a log, but no logger rotates it. */
const DATA_NAME = /\.(?:json|csv|xml|ya?ml|md|db|sqlite3?)$/i;
/** LevelDB, RocksDB and Kafka keep their data in such files. */
const JOURNAL_NAME = /^\d+\.log$/;
const SQLITE_COMPANION = /-(?:wal|shm|journal)$/;

const isAtOrBelow = (path: string, folder: string): boolean =>
  path === folder || path.startsWith(folder === sep ? sep : folder + sep);
const exists = (path: string): boolean =>
  attempt(() => lstatSync(path, { throwIfNoEntry: false })) !== undefined;
const hasContent = (path: string): boolean => (attempt(() => lstatSync(path).size) ?? 0) > 0;

/** Users know `app.db`, and not the files that SQLite keeps beside it. */
export const toDatabasePath = (path: string): string => path.replace(SQLITE_COMPANION, '');

/**
 * @param projectFolders the first is the folder in which the user's command runs
 * @param allowed the files and folders that copies may change, from that folder
 */
export function createFileRules(
  projectFolders: readonly string[],
  allowed: readonly string[] = [],
): FileRules {
  const temporary = [tmpdir(), ...TEMPORARY_FOLDERS].map((folder) => resolvePath(folder));
  const projects = projectFolders.map((folder) => resolvePath(folder));
  // A checkout in /tmp/ci is the user's as a whole, also if the project is only /tmp/ci/packages/api.
  const checkouts = projects.flatMap((project) =>
    temporary
      .filter((folder) => isAtOrBelow(project, folder))
      .map((folder) => join(folder, relative(folder, project).split(sep)[0])),
  );
  const [project] = projects;
  return {
    project,
    own: [...projects, ...checkouts, resolvePath(attempt(homedir) ?? project)],
    temporary,
    allowed: allowed.map((path) => resolvePath(path, { from: project })),
  };
}

/**
 * Returns the absolute path without symbolic links, also if its end does not exist yet. `path.resolve` would not do,
 * because `link/..` is not the folder that holds the link.
 */
export function resolvePath(path: string, { from = '.', followsLink = true, depth = 0 } = {}): string {
  const whole = isAbsolute(path) ? path : from + sep + path;
  const folder = dirname(whole);
  const real = followsLink ? attempt(() => realpathSync(whole)) : undefined;
  if (real !== undefined || folder === whole) return real ?? whole;
  const entry = join(resolvePath(folder, { depth }), basename(whole));
  // A write through a link whose target is missing creates that target.
  const target = followsLink && depth < LINKS_MAX ? attempt(() => readlinkSync(entry)) : undefined;
  return target === undefined ? entry : resolvePath(target, { from: dirname(entry), depth: depth + 1 });
}

/** What opening a file with these flags of open(2) changes at once. The writes that follow are judged apart. */
export function findOpenAction(flags: number): Action | undefined {
  const { O_APPEND, O_CREAT, O_EXCL, O_TRUNC } = fs.constants;
  if ((flags & O_EXCL) !== 0 && (flags & O_CREAT) !== 0) return 'create';
  if ((flags & O_TRUNC) !== 0) return 'replace';
  // A shell opens the file of `>>`, and the writes then go to standard output, which is never judged.
  if ((flags & O_APPEND) !== 0) return 'append';
  return (flags & O_CREAT) === 0 ? undefined : 'create';
}

export function judgeChange(change: FileChange, rules: FileRules): Ruling {
  const { action, path } = change;
  if (!isProtected(path, rules) || !hasEffect(change)) return 'allow';
  const ruling = judgeSqlite(change);
  if (ruling !== undefined) return ruling;
  if (!isLog(path)) return 'forbid';
  const grows = action === 'create' || action === 'append' || action === 'extend';
  if (!grows && !isRotatable(path)) return 'forbid';
  // A logger that rotates its files also removes the oldest, and may throw if it cannot.
  if (action === 'remove') return 'skip';
  const overwrites = action === 'write' || (action === 'replace' && hasContent(path));
  return overwrites ? 'forbid' : 'allow';
}

export function isProtected(path: string, { own, temporary, allowed }: FileRules): boolean {
  // Of the folders that contain a path, the innermost has the longest name.
  const innermostLength = (folders: readonly string[], inner: string): number =>
    Math.max(0, ...folders.filter((folder) => isAtOrBelow(inner, folder)).map(({ length }) => length));
  if (allowed.some((entry) => isAtOrBelow(path, entry) || toDatabasePath(path) === entry)) return false;
  const ownLength = innermostLength(own, path);
  // The temporary folder itself is not temporary, and may hold the project.
  if (innermostLength([...temporary, ...SYSTEM_FOLDERS], dirname(path)) > ownLength) return false;
  return !belongsToTool(path, ownLength);
}

/** Looks only at the names after the first `ownLength` characters, because a project may itself lie below `.cache`. */
function belongsToTool(path: string, ownLength: number): boolean {
  if (TOOL_FILE.test(basename(path))) return true;
  const outerLength = Math.max(ownLength, sep.length);
  for (let entry = path; entry.length > outerLength && entry !== dirname(entry); entry = dirname(entry)) {
    const name = basename(entry);
    if (TOOL_FOLDERS.some((pattern) => pattern.test(name))) return true;
    if (REPORT_FOLDERS.includes(name) && existsSync(join(dirname(entry), 'package.json'))) return true;
  }
  return false;
}

function hasEffect({ action, path }: FileChange): boolean {
  // A name that is not UTF-8 has lost bytes, and cannot be looked up.
  if (path.includes('\uFFFD')) return true;
  const stats = attempt(() => lstatSync(path, { throwIfNoEntry: false }));
  if (stats === undefined) return action !== 'remove' && action !== 'touch';
  if (action === 'remove' || action === 'touch' || action === 'move') return true;
  return action !== 'create' && stats.isFile();
}

/**
 * In WAL mode, even a reader creates the log `app.db-wal`, writes the index `app.db-shm`, moves the log's pages into
 * the database, and removes both files. Only a write to the log changes the data. Undefined for other files.
 */
function judgeSqlite({ action, path }: FileChange): Ruling | undefined {
  const database = toDatabasePath(path);
  const isCompanion = /-(?:wal|shm)$/.test(path) && exists(database);
  if (!isCompanion) return action === 'write' && hasContent(`${path}-wal`) ? 'allow' : undefined;
  // `rm -r` would remove a log whose pages are nowhere else.
  if (action === 'remove') return hasContent(`${database}-wal`) ? 'skip' : 'allow';
  const writesIndex = action === 'write' && path.endsWith('-shm');
  return action === 'create' || action === 'touch' || writesIndex ? 'allow' : 'forbid';
}

function isRotatable(path: string): boolean {
  return !DATA_NAME.test(path) && attempt(() => lstatSync(path).isDirectory()) !== true;
}

function isLog(path: string): boolean {
  const name = basename(path);
  return !JOURNAL_NAME.test(name) && (LOG_NAME.test(name) || LOG_FOLDER.test(basename(dirname(path))));
}
