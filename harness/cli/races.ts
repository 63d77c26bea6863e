/** `splitbrain races`: finds the races of an application. plan/races.ts plans the run, which is made like a test's. */
import { Command } from 'commander';
import { UsageError } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import type { RaceSettings } from '../history/external/races.ts';
import { DEFAULT_RACES_BUDGET, loadRaceSubject, planRaces } from '../plan/races.ts';
import { duration } from '../plan/values.ts';
import { parseShard } from '../suite/shards.ts';
import { adaptToSuite } from '../tasks/common/suite-run.ts';
import { addRunOptions } from './common/options.ts';
import { collect } from './common/repeatable.ts';
import { verboseOption } from './common/verbose.ts';
import { type TestOptions, runAndPrint } from './test.ts';

interface RacesOptions extends TestOptions {
  readonly budget: string;
  readonly record?: string | true;
  readonly only?: readonly string[];
  readonly shard?: string;
  readonly strict?: boolean;
}

const EXAMPLES = `
Examples:
  splitbrain races ./shop.ts                                race every pair of the target's requests
  splitbrain races ./shop.ts --record 'npm run test:e2e'    race the requests that your tests send to $BASE_URL
  splitbrain races ./shop.ts --record                       race what you do in a browser, until you press Enter
  splitbrain races ./shop.ts --only pay,cancel              only this pair
  splitbrain races ./shop.ts --strict --shard 1/4           a quarter of the pairs; warnings fail too

Two requests that run at once must leave the data as one of their serial orders does. The search holds one request
before each of its writes while the other runs. It also breaks each request's connections to the databases.

Exit codes: 0 pass, 1 fail, 2 unknown, 254 bad usage or configuration, 255 the harness failed.`;

export function racesCommand(): Command {
  return addRunOptions(new Command('races'))
    .argument('<target>', 'the path of a target file whose system is an app(…)')
    .option(
      '--record [command]',
      'race the requests that this shell command sends to $BASE_URL; without a command, those that you send',
    )
    .option('--budget <duration>', 'time limit for the whole command', DEFAULT_RACES_BUDGET)
    .option(
      '--only <requests>',
      "try only this pair, such as pay,cancel or 'POST /orders/:id/pay,DELETE /orders/:id'; " +
        "with one name, only break that request's connections; can be repeated",
      collect,
    )
    .option('--strict', 'fail on warnings too')
    .option('--shard <index/total>', 'try only this part of the pairs, such as 2/4')
    .option('--out <directory>', 'results directory, in which each run gets its own folder', 'store')
    .option('--json', 'print the result as one line of JSON')
    .addOption(verboseOption())
    .addHelpText('after', EXAMPLES)
    .action(async (target: string, options: RacesOptions) => {
      const races = parseSettings(options);
      const planned = planRaces(await loadRaceSubject(target, options, races), options, races);
      const test = adaptToSuite(planned);
      // `performance.now()` counts from the start of the process.
      await runAndPrint({ ...test, begunMs: 0 }, options);
    });
}

function parseSettings({ budget, record, only, shard, strict }: RacesOptions): RaceSettings {
  if (record !== true && record?.trim() === '')
    throw new UsageError("--record: expected a command, such as 'npm run test:e2e', got an empty one");
  const part = shard === undefined ? undefined : parseShard(shard);
  return {
    budgetMs: duration('--budget', budget),
    ...defined({ record, only: only?.map(parsePair), part, strict }),
  };
}

function parsePair(text: string): string[] {
  const names = text.split(',').map((name) => name.trim());
  if (names.length <= 2 && !names.includes('')) return names;
  throw new UsageError(
    `--only: expected the names of one or two requests, such as pay,cancel, got "${text}"; repeat it for more pairs`,
  );
}
