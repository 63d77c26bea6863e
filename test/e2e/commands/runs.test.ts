/** `--runs` in every command that has it, beside the other flags for the number of runs. */
import assert from 'node:assert/strict';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommandLines } from '../../support/e2e/command-lines.ts';

const BRIEF = 'abd-register --runtime sim --nemesis none --rate 100 --time-limit 400ms --no-shrink --json';
const TEST = `test ${BRIEF} --seed 5`;
const EXPLORE = `explore ${BRIEF} --jobs 1`;
const REPLAY = 'replay STORE/latest --json';

const listSeeds = (stdout) =>
  stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).plan.seed);
const readRange = (stdout) => JSON.parse(stdout).seeds;
const readRepeats = (stdout) => JSON.parse(stdout).replay.repeated.runs;

/** In this order, because a replay needs a stored run. The tests of `replay` and `explore` use their other flags. */
const ACCEPTED = [
  [`${TEST} --runs 2`, listSeeds, ['5', '6']],
  [`${TEST} --test-count 2`, listSeeds, ['5', '6']],
  [`${REPLAY} --runs 2`, readRepeats, 2],
  [`${EXPLORE} --runs 2`, readRange, { first: 1, last: 2 }],
] as const;

const REFUSED = [
  [`${TEST} --runs 2 --test-count 2`, /--runs and --test-count both set the number of runs; remove one/],
  [`${REPLAY} --times 2 --runs 2`, /--runs and --times both set the number of runs; remove one/],
  [`${EXPLORE} --runs 2 --seeds 3..4`, /--runs and --seeds both set the number of runs; remove one/],
  [`${TEST} --runs 0`, /--runs: expected an integer of at least 1, got "0"/],
  [`${TEST} --test-count 0`, /--test-count: expected an integer of at least 1, got "0"/],
  [`${TEST} --runs 10000001`, /--runs: expected at most 10,000,000 runs/],
  [`${TEST} --test-count 10000001`, /--test-count: expected at most 10,000,000 runs/],
  [`${REPLAY} --runs many`, /--runs: expected an integer/],
  [`${REPLAY} --runs 2 --debug`, /cannot be used with option '--runs/],
  [`${EXPLORE} --runs 3..4`, /--runs: expected an integer of at least 1, got "3\.\.4"/],
  [`${EXPLORE} --runs 2 --shard 1/3`, /--shard: 3 shards need at least 3 runs, but the search has 2/],
  ['cap raft --runs 10001', /--runs: expected at most 10,000 runs under each fault/],
] as const;

describe('--runs', () => {
  const results = new Map();
  let store: ReturnType<typeof temporaryDirectory>;
  before(async () => {
    store = temporaryDirectory();
    const lines = [...ACCEPTED, ...REFUSED].map(([line]) => line);
    const toArguments = (line) =>
      `${line} --out STORE`.split(' ').map((word) => word.replace('STORE', store.path));
    const all = await runCommandLines(lines.map(toArguments));
    for (const [index, line] of lines.entries()) results.set(line, all[index]);
  });
  after(() => store.remove());

  for (const [line, read, expected] of ACCEPTED)
    it(`should make the runs of ${line.replace(BRIEF, '…')}`, () => {
      const { code, stdout, stderr } = results.get(line);
      assert.equal(code, 0, stdout + stderr);
      assert.deepEqual(read(stdout), expected);
    });

  for (const [line, message] of REFUSED)
    it(`should refuse ${line.replace(BRIEF, '…')}`, () => {
      const { code, stderr } = results.get(line);
      assert.equal(code, 254, stderr);
      assert.match(stderr, message);
    });
});
