/** `npm run tool -- real-search`: default searches of three minutes in containers. docs/mutants.md has the results. */
import { mkdirSync, mkdtempSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Command } from 'commander';
import { EXIT, HarnessError, UsageError } from '../../../../../harness/base/errors.ts';
import { wholeNumber } from '../../../../../harness/plan/values.ts';
import { PROGRESS } from '../../../../../harness/history/progress.ts';
import { readResults } from '../../../../../harness/store/shapes.ts';
import { interruptibly } from '../../../../../harness/tasks/common/cluster-steps.ts';
import { readRecording } from '../../../../support/vm.ts';
import { splitbrain } from '../../command.ts';
import { REAL_RESULTS, type Search, type Subject, listSubjects, nameRow, prepareTarget } from './subjects.ts';

interface Options {
  readonly searches: string;
  readonly vm?: boolean;
  readonly shrink?: boolean;
  readonly witnesses?: boolean;
  readonly record?: boolean;
  readonly add?: boolean;
  readonly out: string;
}

type Run = (...args: string[]) => ReturnType<typeof JSON.parse>;

const REPLAYS = 5;

const say = (line: string): void => void process.stdout.write(`${line}\n`);

/** The number of replays that have failed with the same history and logs as the first. */
async function countExactReplays(directory: string, store: string, run: Run): Promise<number> {
  const replay = () =>
    run('replay', join(directory, 'repro.json'), '--out', mkdtempSync(join(store, 'replay-')));
  const recordings = (await Promise.all(Array.from({ length: REPLAYS }, replay)))
    .filter(({ results }) => results.valid === false)
    .map((one) => JSON.stringify(readRecording(one.directory)));
  return recordings.filter((recording) => recording === recordings[0]).length;
}

async function search(subject: Subject, options: Options, signal: AbortSignal): Promise<Search> {
  const out = resolve(options.out);
  mkdirSync(out, { recursive: true });
  const run: Run = async (...args) => {
    const { stdout, tookMs } = await splitbrain([...args, '--json'], signal);
    return { ...JSON.parse(stdout), seconds: Math.round(tookMs / 1000) };
  };
  const target = prepareTarget(subject.server, out);
  const store = mkdtempSync(join(out, `${subject.server}-${subject.name}-`));
  const common = [
    target,
    '--param',
    subject.param,
    '--runtime',
    options.vm ? 'vm' : 'docker',
    '--out',
    store,
  ];
  if (options.witnesses) {
    const flags = (subject.witness ?? []).map((word) =>
      word.endsWith('.json') ? join(dirname(target), word) : word,
    );
    const { results, seconds } = await run('test', ...common, ...flags);
    return { valid: results.valid, seconds, leaderChanges: 0 };
  }
  const {
    valid,
    seconds,
    leaderChanges = 0,
    found,
  } = await run('explore', ...common, '--budget', '3m', '--no-shrink');
  const { directory, summary, sentence, clientHint } = found.at(0) ?? {};
  if (clientHint !== undefined) throw new HarnessError(`a correct client was blamed: ${clientHint}`);
  const result = { valid, seconds, leaderChanges, failure: sentence ?? summary };
  if (!options.shrink || directory === undefined) return result;
  const faultsBefore = readResults(directory).faults.filter(({ family }) => family !== PROGRESS).length;
  const { faults, fails, seconds: shrinkSeconds } = await run('shrink', directory);
  const inGuest = options.vm && {
    fails: { times: await countExactReplays(directory, store, run), of: REPLAYS },
  };
  return { ...result, shrunk: { faultsBefore, faults, fails, seconds: shrinkSeconds, ...inGuest } };
}

function selectSubjects(names: readonly string[]): Subject[] {
  const all = listSubjects();
  if (names.length === 0) return all;
  return names.flatMap((name) => {
    const named = all.filter((subject) => [subject.server, nameRow(subject)].includes(name));
    if (named.length > 0) return named;
    throw new UsageError(
      `there is no "${name}"; name a server, or one of ${all.map((subject) => nameRow(subject)).join(', ')}`,
    );
  });
}

async function measure(names: readonly string[], options: Options, signal: AbortSignal): Promise<number> {
  const count = wholeNumber('--searches', options.searches, 1);
  let isAsExpected = true;
  for (const subject of selectSubjects(names).filter(({ witness }) => !options.witnesses || witness)) {
    const name = nameRow(subject, options.vm);
    const earlier = options.add ? REAL_RESULTS.read().find((row) => row.name === name) : undefined;
    const searches = [...(earlier?.searches ?? [])];
    for (let number = 1; number <= count; number++) {
      searches.push(await search(subject, options, signal));
      say(`${name}: ${JSON.stringify(searches.at(-1))}`);
      if (options.record) await REAL_RESULTS.keep({ name, searches });
    }
    const right = searches.filter(({ valid }) => valid === (subject.isCorrect === true)).length;
    isAsExpected &&= subject.isCorrect ? right === searches.length : 2 * right > searches.length;
  }
  return isAsExpected ? EXIT.valid : EXIT.invalid;
}

const command = new Command('npm run tool -- real-search')
  .description(
    'search servers in containers; exits with 1 unless most searches find each bug, and correct servers pass',
  )
  .argument('[subjects...]', 'such as etcd-raft or hashicorp-raft/no-sync (default: all)')
  .option('--searches <number>', 'searches of each subject', '3')
  .option('--vm', 'search in a guest, and not in containers')
  .option('--shrink', 'shrink each failure, for five minutes at most')
  .option('--record', 'keep the results for the manual')
  .option('--add', 'add the searches to the recorded searches')
  .option('--out <directory>', 'where the servers and their runs go', 'store/real-search');
await command
  .addOption(
    command
      .createOption('--witnesses', 'run the test that shows each bug, and no search')
      .conflicts(['record', 'add']),
  )
  .action(async (names: string[], options: Options) => {
    process.exitCode = await interruptibly(say, (signal) => measure(names, options, signal));
  })
  .parseAsync()
  .catch((error: unknown) => {
    if (!(error instanceof UsageError || error instanceof HarnessError)) throw error;
    command.error(`error: ${error.message}`, {
      exitCode: error instanceof UsageError ? EXIT.usage : EXIT.harness,
    });
  });
