/**
 * Explains a failed test command if the cause lies in the servers that the tests got: the barrier has blocked a
 * program, the tests cannot start their own containers, or splitbrain's server lacks a feature of the declared one. If
 * the output shows none of these causes, the user gets hints about what else was different.
 */
import { stripVTControlCharacters } from 'node:util';
import { tryReadFile } from '../../../base/attempt.ts';
import { UsageError } from '../../../base/errors.ts';
import { quoted } from '../../../base/shell.ts';
import { removeDockerSteps } from './docker-steps.ts';
import { explainBarrierFailure } from '../../../project/barrier/barrier.ts';
import { listDependencies, listFolders, tryReadManifest } from '../../../project/folders.ts';
import type { RaceSettings } from '../../../history/external/races.ts';
import type { RunResult } from './run.ts';

/** The errors with which a database rejects a feature that another product, version or image has. */
const MISSING_FEATURE_ERRORS = [
  /Unknown (?:collation|system variable):? '[\w.]+'/,
  /You have an error in your SQL syntax(?=.*MariaDB)/,
  /extension "[\w-]+" is not available|could not open extension control file/,
  /unrecognized configuration parameter "\w+"/,
  /ERR unknown command '[\w.]+'/,
];
const START_DOCKER = 'Start Docker; on Debian and Ubuntu, `npx splitbrain doctor --fix` does that as root';
const INSTALL_COMPOSE = 'Install Docker Compose';
/** The errors that testcontainers, a shell or Docker print if a container cannot start. The first match counts. */
const DOCKER_ERRORS = [
  { pattern: /Could not find a working container runtime strategy/, remedy: START_DOCKER },
  {
    pattern:
      /(?:docker|podman)(?:: (?:command )?not found| ENOENT)|\w+ (?:to )?connect to the docker (?:daemon|API)/i,
    remedy: START_DOCKER,
  },
  { pattern: /docker-compose(?:: (?:command )?not found| ENOENT)/, remedy: INSTALL_COMPOSE },
  {
    pattern:
      /'compose' is not a docker command|unknown command: docker compose|unknown shorthand flag: '[dfp]'/,
    remedy: INSTALL_COMPOSE,
  },
  {
    pattern: /(?:Error response from daemon:|\(HTTP code \d+\) |Failed to pull image ).{0,200}/,
    remedy: 'If an image is missing, get it with `docker pull`',
  },
];
/** A shell command that feeds SQL to a database's client, such as `docker compose exec db psql -f schema.sql`. */
const RUNS_SQL = /\b(?:psql|pg_restore|mysql|mariadb)\b.*(?:<| -[cef] )/;
/** Matches `testcontainers` and `@testcontainers/postgresql`. */
const TESTCONTAINERS_PACKAGE = /^@?testcontainers(?:\/|$)/;

/**
 * Returns sentences about why the command has failed, which become reasons for an unknown verdict. If the cause is
 * certain and nothing was raced, this machine cannot run the tests at all, so it throws a UsageError instead.
 *
 * @param serverNotes how splitbrain's servers differ from those that the project declares
 * @param directory the project's directory, with its package.json
 */
export function explainServerFailure(
  { exit, outputFile, hasRaced, foreign }: Pick<RunResult, 'exit' | 'outputFile' | 'hasRaced' | 'foreign'>,
  settings: RaceSettings,
  serverNotes: readonly string[],
  directory = process.cwd(),
): string[] {
  if (exit === 0) return [];
  // splitbrain itself has stopped the command, over a connection that it cannot redirect. messages.ts explains that.
  if (foreign !== undefined) return [];
  const log = stripVTControlCharacters(tryReadFile(outputFile));
  const cause =
    explainBarrierFailure(log) ??
    explainDockerError(log, settings, directory) ??
    explainMissingFeature(log, serverNotes);
  if (cause === undefined) return [...serverNotes, ...hintAtBypassedContainer(settings, directory)];
  if (!hasRaced) throw new UsageError(`${cause}\nThe tests' output is in ${outputFile}`);
  return [cause[0].toUpperCase() + cause.slice(1)];
}

function explainMissingFeature(log: string, serverNotes: readonly string[]): string | undefined {
  // If the tests got the server that they declare, such an error is their own.
  if (serverNotes.length === 0) return undefined;
  const error = MISSING_FEATURE_ERRORS.flatMap((pattern) => pattern.exec(log) ?? []).at(0);
  if (error === undefined) return undefined;
  return `the tests need more than their server has (${error}). ${serverNotes.join(' ')}`;
}

function explainDockerError(log: string, settings: RaceSettings, directory: string): string | undefined {
  for (const { pattern, remedy } of DOCKER_ERRORS) {
    const error = pattern.exec(log)?.[0];
    if (error === undefined) continue;
    const advice =
      suggestCommandWithoutDocker(settings, directory) ?? `${remedy}. Then run this command again.`;
    return `the tests cannot start their own containers (${error.trim()}). ${advice}`;
  }
  return undefined;
}

/** If the tests start a database in a container, their connections bypass it, and miss whatever was set up in there. */
function hintAtBypassedContainer(settings: RaceSettings, directory: string): string[] {
  const usesTestcontainers = listFolders(directory)
    .flatMap(listDependencies)
    .some((name) => TESTCONTAINERS_PACKAGE.test(name));
  const { dockerSteps } = removeDockerSteps(settings.tests ?? '', tryReadManifest(directory).scripts);
  const starter = usesTestcontainers ? 'testcontainers' : dockerSteps.at(0);
  if (starter === undefined) return [];
  return [
    `If the tests start a database with \`${starter}\`, they get splitbrain's server in its place. That lacks ` +
      "what they do inside the container, such as `exec` and snapshots; do that with --migrate '<command>', " +
      'and name their database with --database',
  ];
}

/** Returns undefined if the test command has no steps that call Docker, or has nothing but such steps. */
function suggestCommandWithoutDocker(
  { tests = '', migrate, database }: RaceSettings,
  directory: string,
): string | undefined {
  const { dockerSteps, command } = removeDockerSteps(tests, tryReadManifest(directory).scripts);
  if (dockerSteps.length === 0 || command === '') return undefined;
  const sqlStep = dockerSteps.find((step) => RUNS_SQL.test(step));
  const caveat = sqlStep === undefined ? '' : `, and give --migrate the work of \`${sqlStep}\``;
  const migrateFlag = migrate === undefined ? '' : `--migrate ${quoted(migrate)} `;
  const databaseFlag = database === undefined ? '' : `--database ${quoted(database)} `;
  return (
    `splitbrain starts the databases itself, so leave out \`${dockerSteps[0]}\`${caveat}:\n` +
    `  npx splitbrain races ${migrateFlag}${databaseFlag}-- ${quoted(command)}`
  );
}
