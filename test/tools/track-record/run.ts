/**
 * `npm run tool -- track-record`: runs `splitbrain explore --keep-going` on libraries and servers with published bugs,
 * and on their good versions. docs/track-record.md has the results.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { EXIT, UsageError } from '../../../harness/base/errors.ts';
import { parseDuration } from '../../../harness/base/time.ts';
import { formatTable } from '../../../harness/base/words.ts';
import { explore } from './explore.ts';
import { type Project, install } from './install.ts';
import {
  BUG_RESULTS,
  describeRound,
  isSettled,
  listSeconds,
  listSurprises,
  nameResult,
  summarize,
} from './results.ts';
import { type Round, searchRound } from './round.ts';
import { CHOICES, type Place, type Side, type Subject, placeSubjects, selectSubjects } from './subjects.ts';

interface Options {
  readonly searches?: number;
  readonly budget?: number;
  readonly jobs: number;
  readonly only?: Side;
  readonly runtime?: Place;
  readonly out: string;
  readonly installOnly?: boolean;
  readonly untilFound?: boolean;
  readonly record?: boolean;
}

const say = (line: string): void => void process.stdout.write(`${line}\n`);

async function main(names: readonly string[], options: Options): Promise<void> {
  const waiting: { subject: Subject; project: Project; number: number }[] = [];
  for (const subject of placeSubjects(selectSubjects(names, options.only), options.runtime)) {
    const project = await install(subject, options.out);
    for (let number = 1; number <= (options.searches ?? subject.rounds); number++)
      waiting.push({ subject, project, number });
  }
  if (options.installOnly === true) return;
  waiting.sort((a, b) => a.number - b.number);
  const done: Round[] = [];
  const lane = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const { subject, project, number } = next;
      const listOwn = (): Round[] => done.filter((round) => round.subject === subject);
      if (options.untilFound && isSettled(subject, listOwn(), options.searches ?? subject.rounds)) continue;
      const limits = { budgetMs: options.budget ?? subject.budgetMs, stopsWhenFound: options.untilFound };
      const round = await searchRound(subject, limits, (request) =>
        explore(project, request, subject.runtime),
      );
      say(`search ${number}, ${describeRound(round)}`);
      done.push(round);
      const method = { runtime: subject.runtime ?? 'process', budgetMs: limits.budgetMs };
      for (const bug of options.record ? subject.buggy : [])
        await BUG_RESULTS.keep({
          name: nameResult(bug, subject),
          ...method,
          seconds: listSeconds(bug, listOwn()),
        });
    }
  };
  await Promise.all(Array.from({ length: options.jobs }, lane));
  const surprises = listSurprises(done);
  say(['', ...formatTable(...summarize(done)), ...surprises].join('\n'));
  process.exitCode = surprises.length === 0 ? EXIT.valid : EXIT.invalid;
}

function parseBudget(text: string): number {
  const ms = parseDuration(text);
  if (ms === undefined || ms === 0) throw new InvalidArgumentError('expected a duration, such as 90s or 5m');
  return ms;
}

function parseCount(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('expected a positive integer');
  return Number(text);
}

const command = new Command('npm run tool -- track-record')
  .description(
    'search libraries and servers for published bugs; exits with 1 if a good version does not pass',
  )
  .option(
    '--searches <number>',
    'searches of each version (default: libraries 5, servers 3, recent 1)',
    parseCount,
  )
  .option(
    '--budget <duration>',
    'time limit of each search (default: libraries 2m, servers 5m, recent 20m)',
    parseBudget,
  )
  .option('--jobs <number>', 'searches at the same time', parseCount, 1)
  .addOption(new Option('--only <side>', 'search only these versions').choices(['buggy', 'good']))
  .addOption(new Option('--runtime <name>', 'search only there').choices(['process', 'sim', 'vm']))
  .option('--until-found', 'stop searching a buggy version once it is certain what most searches find')
  .addOption(new Option('--record', 'keep the results for the manual').conflicts('jobs'))
  .option('--install-only', 'install the versions, and search nothing')
  .option('--out <directory>', 'where the projects and their runs go', 'store/track-record');
const names = command.createArgument('[bugs...]', 'default: libraries and servers').choices(CHOICES);
await command
  .addArgument(names)
  .action(main)
  .parseAsync()
  .catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error;
    command.error(`error: ${error.message}`, { exitCode: EXIT.usage });
  });
