/** `splitbrain races`: finds the races of an application. races/kind plans the run, which is made like a test's. */
import { existsSync } from 'node:fs';
import { Command } from 'commander';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { quoted } from '../../base/shell.ts';
import type { RaceSettings } from '../../history/external/races.ts';
import { loadRaceSubject, planRaces } from '../../races/kind/plan.ts';
import { duration } from '../../plan/values.ts';
import { DEFAULT_RACES_BUDGET } from '../../suite/config.ts';
import { parseShard } from '../../suite/shards.ts';
import { adaptToSuite } from '../../tasks/common/suite-run.ts';
import { addRunOptions } from '../common/options.ts';
import { collect } from '../common/repeatable.ts';
import { verboseOption } from '../common/verbose.ts';
import { type TestOptions, runAndPrint } from '../test.ts';

interface RacesOptions extends TestOptions {
  readonly budget: string;
  readonly record?: string | true;
  readonly tests?: string;
  readonly migrate?: string;
  readonly database?: string;
  readonly allow?: readonly string[];
  readonly only?: readonly string[];
  readonly shard?: string;
  readonly strict?: boolean;
}

const PROJECT = './package.json';

const EXAMPLES = `
Examples:
  splitbrain races -- npm test                              race the requests inside this project's tests
  splitbrain races --migrate 'npm run migrate' -- npm test  create the tables first
  splitbrain races ./shop.ts                                race every pair of the target's requests
  splitbrain races ./shop.ts --record 'npm run test:e2e'    race the requests that tests send to a separate server
  splitbrain races ./shop.ts --record                       race what you do in a browser, until you press Enter
  splitbrain races ./shop.ts --only pay,cancel              only this pair
  splitbrain races ./shop.ts --strict --shard 1/4           a quarter of the pairs; warnings fail too

Two concurrent requests must leave the same data as if they had run one after the other, in either order. To test that,
splitbrain holds one request just before a write, runs the second request, and then lets the first request continue. It
repeats this for each write, and also for the background jobs that the requests start. splitbrain also breaks
connections, loses replies and kills processes. It omits these faults when it races the requests inside your tests.`;

export function racesCommand(): Command {
  return addRunOptions(new Command('races'))
    .usage('[options] [target] [-- <tests>]')
    .argument(
      '[target]',
      `target file whose system is an app(…) (default: ${PROJECT}, if you name a test command)`,
    )
    .allowExcessArguments()
    .option(
      '--tests <command>',
      'race the requests inside the tests that this command runs; you can also put the command after --',
    )
    .option('--migrate <command>', 'shell command that creates the tables before your tests run')
    .option(
      '--allow <address>',
      "let the copies of your tests' requests reach this test service, such as a mail sink at localhost:1025, " +
        'or change this file or folder. Give a port on loopback, or a path such as ./uploads; repeatable',
      collect,
    )
    .option(
      '--record [command]',
      'race the requests that this shell command sends to $SPLITBRAIN_URL. ' +
        'Without a command, you send the requests by hand',
    )
    .option('--budget <duration>', 'time limit for the whole command', DEFAULT_RACES_BUDGET)
    .option('--out <directory>', 'results directory, in which each run gets its own folder', 'store')
    .option('--json', 'print the result as one line of JSON')
    .addOption(verboseOption())
    .optionsGroup('Search options:')
    .option(
      '--only <requests>',
      "try only this pair, such as pay,cancel or 'POST /orders/:id/pay,DELETE /orders/:id'. " +
        'If you name only one request, test it under faults and race it against its own jobs; repeatable',
      collect,
    )
    .option('--strict', 'fail on warnings too')
    .option('--shard <index/total>', 'split the pairs into shards, and try only this shard, such as 2/4')
    .optionsGroup('Database options:')
    .option(
      '--database <url>',
      'start this kind of database, with the port, user and name in this URL. On a machine without the barrier ' +
        '(see doctor), use it if your tests give a hard-coded address to a native driver',
    )
    .addHelpText('after', EXAMPLES)
    .action(async (_first: unknown, options: RacesOptions, command: Command) => {
      const { target, tests } = parseArguments(command, options);
      const races = parseSettings({ ...options, ...defined({ tests }) });
      const subject = await loadRaceSubject(target, options, races);
      // The budget begins at the time 0 of `performance.now()`, which is the start of the process.
      const planned = planRaces(subject, options, races, 0);
      await runAndPrint(adaptToSuite(planned), options);
    });
}

/** Commander does not tell which arguments followed `--`, so this looks at the raw command line. */
function parseArguments(
  { args, parent }: Command,
  options: RacesOptions,
): { target: string; tests: string | undefined } {
  const { rawArgs } = parent as Command & { rawArgs: string[] };
  const testWords = rawArgs.includes('--') ? rawArgs.slice(rawArgs.indexOf('--') + 1) : [];
  const targets = args.slice(0, args.length - testWords.length);
  // `races -- ./shop.ts` names a target, as it does for every other command.
  if (args.length === 1 && /^\S+\.[cm]?[jt]s$/.test(args[0]))
    return { target: args[0], tests: options.tests };
  if (targets.length > 1)
    throw new UsageError(
      `expected one target, got ${targets.join(' ')}; the command of tests follows --, as in: races -- npm test`,
    );
  if (testWords.length > 0 && options.tests !== undefined)
    throw new UsageError('--tests: a command follows -- too; give only one');
  const tests = testWords.length > 1 ? testWords.map(quoted).join(' ') : (testWords.at(0) ?? options.tests);
  if (targets.length > 0) return { target: targets[0], tests };
  if (tests === undefined)
    throw new UsageError('expected a target or tests, as in: races ./shop.ts, or: races -- npm test');
  if (!existsSync(PROJECT))
    throw new UsageError(
      "there is no package.json here; run this in your project's directory, or name a target",
    );
  return { target: PROJECT, tests };
}

function parseSettings(options: RacesOptions): RaceSettings {
  const { budget, record, tests, migrate, database, allow, only, shard, strict } = options;
  for (const [flag, command, example] of [
    ['--record', record, 'npm run test:e2e'],
    ['--tests', tests, 'npm test'],
    ['--migrate', migrate, 'npm run migrate'],
  ] as const)
    if (command !== true && command?.trim() === '')
      throw new UsageError(`${flag}: expected a command, such as '${example}', got an empty one`);
  const part = shard === undefined ? undefined : parseShard(shard);
  return {
    budgetMs: duration('--budget', budget),
    ...defined({ record, tests, migrate, database, allow, only: only?.map(parsePair), part, strict }),
  };
}

function parsePair(text: string): string[] {
  const names = text.split(',').map((name) => name.trim());
  if (names.length <= 2 && !names.includes('')) return names;
  throw new UsageError(
    `--only: expected the names of one or two requests, such as pay,cancel, got "${text}"; repeat it for more pairs`,
  );
}
