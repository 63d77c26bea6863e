/**
 * Finds the commands that start and migrate an application, in its package.json and Procfile. Scripts are called by
 * name, so that nothing of their text, which may hold a secret, reaches the target.
 */
import { quoted } from '../../base/shell.ts';
import type { PackageManager } from './package-manager.ts';

export type Scripts = Readonly<Partial<Record<string, string>>>;

/** Each tool's command that applies existing migrations, and asks no question. */
const MIGRATION_TOOLS = [
  { name: 'prisma', command: 'prisma migrate deploy' },
  { name: 'drizzle-kit', command: 'drizzle-kit migrate' },
  { name: 'knex', command: 'knex migrate:latest' },
  { name: 'sequelize-cli', command: 'sequelize-cli db:migrate' },
  { name: 'node-pg-migrate', command: 'node-pg-migrate up' },
  { name: '@mikro-orm/cli', command: 'mikro-orm migration:up' },
  { name: 'kysely-ctl', command: 'kysely migrate:latest' },
];
const MIGRATION_NAME = /^(?:\w+[:-])?migrat(?:e|ions?)(?:[:-](?:run|up|latest|deploy|prod))?$/;
const MIGRATION_TEXT =
  /\b(?:migrate[: ](?:deploy|latest|up)|migration:(?:run|up)|db:migrate|kit migrate)(?:\s|$)/;
/** Scripts that match this ask questions, write new migrations, or remove data. */
const NOT_MIGRATION = /\b(?:migrate dev|reset|drop|rollback|undo|revert|migration:(?:generate|create))\b/;
const WORKER_NAME = /(?:^|[:_-])(?:workers?|consumers?)(?:$|[:_-])/;
const NOT_FOR_TESTS =
  /(?:^|[:_-])(?:dev|watch|debug|test|build|lint|deploy|docker|staging|remote)(?:$|[:_-])/;
/** These are unfit for tests: several instances cannot compile into one folder, and a watcher hides crashes. */
const DEVELOPMENT_SERVER = /\bnest start|\bnodemon\b|\bwatch\b/;
/** A command that only names a file or a script. Any other may hold a secret or an address. */
const PLAIN_COMMAND = /^(?:(?:node|tsx) [\w.][\w./-]*|(?:npm|pnpm|yarn)(?: run)? \w[\w:-]*)$/;

export function findStartScript(scripts: Scripts): string {
  return DEVELOPMENT_SERVER.test(scripts['start'] ?? '') && 'start:prod' in scripts ? 'start:prod' : 'start';
}

/** A shell command, or undefined if the project shows no migrations. */
export function findMigration(
  scripts: Scripts,
  packages: readonly string[],
  manager: PackageManager,
): string | undefined {
  const names = Object.keys(scripts).filter(
    (name) =>
      !NOT_FOR_TESTS.test(name.replace(/deploy$/, '')) && !NOT_MIGRATION.test(`${name} ${scripts[name]}`),
  );
  const namedLikeMigration = names.filter((name) => MIGRATION_NAME.test(name));
  const appliesMigrations = (name: string): boolean => MIGRATION_TEXT.test(scripts[name] ?? '');
  // `start` and `postinstall` may migrate too, among other things.
  const script =
    namedLikeMigration.find(appliesMigrations) ??
    namedLikeMigration.at(0) ??
    names.filter((name) => /^db\b/.test(name)).find(appliesMigrations);
  if (script !== undefined) return `${manager.name} run ${quoted(script)}`;
  const tool = MIGRATION_TOOLS.find(({ name }) => packages.includes(name));
  return tool && `${manager.exec} ${tool.command}`;
}

/** Maps the role of each worker to its command and arguments, or to undefined if the user must fill those in. */
export function findWorkers(
  scripts: Scripts,
  procfile: string,
  manager: PackageManager,
): Map<string, string[] | undefined> {
  const fromProcfile = [...procfile.matchAll(/^([\w-]+):[ \t]*(.*\S)/gm)]
    .filter(([, name]) => name !== 'web' && !/^(?:release|postdeploy|console)$/.test(name))
    .map(
      ([, name, command]) => [name, PLAIN_COMMAND.test(command) ? command.split(' ') : undefined] as const,
    );
  const isHook = (name: string): boolean =>
    /^(?:pre|post)/.test(name) && name.replace(/^(?:pre|post)/, '') in scripts;
  const fromScripts = Object.keys(scripts)
    .filter((name) => WORKER_NAME.test(name) && !NOT_FOR_TESTS.test(name))
    .filter((name) => !isHook(name))
    .map((name) => [name, [manager.name, 'run', name]] as const);
  const found = fromProcfile.length > 0 ? fromProcfile : fromScripts;
  return new Map(found.map(([name, words]) => [toRoleName(name), words && [...words]]));
}

/**
 * The result ends in `worker`, so it cannot collide with the name of a service. `worker:prod` and `worker` give the
 * same name, so the later script replaces the earlier.
 */
function toRoleName(name: string): string {
  const words = (name.toLowerCase().match(/[a-z][a-z\d]*/g) ?? []).filter(
    (word) => !/^(?:start|run|prod|workers?)$/.test(word),
  );
  return [...words, 'worker'].join('_');
}
