/**
 * Explains failed tests by the servers that they got: another one than the project declares, or splitbrain's in place
 * of a container that the tests start themselves. Such tests work if Docker does, because their connections are
 * redirected.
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

/** A server's words for what another product, version or image has. */
const UNSUPPORTED = [
  /Unknown (?:collation|system variable):? '[\w.]+'/,
  /You have an error in your SQL syntax(?=.*MariaDB)/,
  /extension "[\w-]+" is not available|could not open extension control file/,
  /unrecognized configuration parameter "\w+"/,
  /ERR unknown command '[\w.]+'/,
];
const START_DOCKER = 'Start Docker; on Debian and Ubuntu, `npx splitbrain doctor --fix` does that as root';
/** The words of testcontainers, of a shell, and of Docker's command and daemon. Each has its remedy. */
const DOCKER_ERRORS = [
  [/Could not find a working container runtime strategy/, START_DOCKER],
  [
    /(?:docker|podman)(?:: (?:command )?not found| ENOENT)|\w+ (?:to )?connect to the docker (?:daemon|API)/i,
    START_DOCKER,
  ],
  [/docker-compose(?:: (?:command )?not found| ENOENT)/, 'Install Docker Compose'],
  [
    /'compose' is not a docker command|unknown command: docker compose|unknown shorthand flag: '[dfp]'/,
    'Install Docker Compose',
  ],
  [
    /(?:Error response from daemon:|\(HTTP code \d+\) |Failed to pull image ).{0,200}/,
    'If an image is missing, get it with `docker pull`',
  ],
] as const;
const PREPARES = /\b(?:psql|pg_restore|mysql|mariadb)\b.*(?:<| -[cef] )/;

type Failure = Pick<RunResult, 'exit' | 'outputFile' | 'hasRaced' | 'foreign'>;

/**
 * Throws a UsageError if this machine cannot give the tests their servers, and nothing was raced.
 *
 * @param notes how the servers differ from the project's own
 */
export function explainServers(
  { exit, outputFile, hasRaced, foreign }: Failure,
  settings: RaceSettings,
  notes: readonly string[],
  directory = process.cwd(),
): string[] {
  if (exit === 0) return [];
  // splitbrain itself has ended the command, and says why.
  if (foreign !== undefined) return [];
  const log = stripVTControlCharacters(tryReadFile(outputFile));
  const unsupported =
    notes.length > 0 ? UNSUPPORTED.flatMap((error) => error.exec(log) ?? []).at(0) : undefined;
  const cause =
    explainBarrierFailure(log) ??
    explainDocker(log, settings, directory) ??
    (unsupported && `the tests need more than their server has (${unsupported}). ${notes.join(' ')}`);
  if (cause === undefined) return [...notes, ...explainContainers(settings, directory)];
  if (!hasRaced) throw new UsageError(`${cause}\nThe tests' output is in ${outputFile}`);
  return [cause[0].toUpperCase() + cause.slice(1)];
}

function explainDocker(log: string, settings: RaceSettings, directory: string): string | undefined {
  const found = DOCKER_ERRORS.find(([error]) => error.test(log));
  if (found === undefined) return undefined;
  const [error, remedy] = found;
  const advice = suggestCommand(settings, directory) ?? `${remedy}. Then run this command again.`;
  return `the tests cannot start their own containers (${error.exec(log)?.[0].trim()}). ${advice}`;
}

/** Docker has worked, but the tests' connections have not reached the container. */
function explainContainers(settings: RaceSettings, directory: string): string[] {
  const hasLibrary = listFolders(directory)
    .flatMap(listDependencies)
    .some((name) => /^@?testcontainers(?:\/|$)/.test(name));
  const { dockerSteps } = removeDockerSteps(settings.tests ?? '', tryReadManifest(directory).scripts);
  const starter = hasLibrary ? 'testcontainers' : dockerSteps.at(0);
  if (starter === undefined) return [];
  return [
    `If the tests start a database with \`${starter}\`, they get splitbrain's server in its place. That lacks ` +
      "what they do inside the container, such as `exec` and snapshots; do that with --migrate '<command>', " +
      'and name their database with --database',
  ];
}

function suggestCommand(
  { tests = '', migrate, database }: RaceSettings,
  directory: string,
): string | undefined {
  const { dockerSteps, command } = removeDockerSteps(tests, tryReadManifest(directory).scripts);
  if (dockerSteps.length === 0 || command === '') return undefined;
  const preparation = dockerSteps.find((step) => PREPARES.test(step));
  const caveat = preparation === undefined ? '' : `, and give --migrate the work of \`${preparation}\``;
  const flags = Object.entries({ migrate, database }).map(([name, value]) =>
    value === undefined ? '' : `--${name} ${quoted(value)} `,
  );
  return (
    `splitbrain starts the databases itself, so leave out \`${dockerSteps[0]}\`${caveat}:\n` +
    `  npx splitbrain races ${flags.join('')}-- ${quoted(command)}`
  );
}
