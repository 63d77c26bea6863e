/** A tick means that the claim has met each fault that it lists, whichever command has tested it. */
import { testCases } from '../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const SIZE = '--time-limit 8s --rate 20 --no-shrink';
const test = (weakness, flags = '') =>
  `test ./target.ts --runtime sim --seed 2 ${SIZE} --param weakness=${weakness} ${flags}`.trim();
const explore = (weakness, runs = 24) =>
  `explore ./target.ts --jobs 1 --runs ${runs} ${SIZE} --param weakness=${weakness}`;
const suite = (weakness, entry = {}) => ({
  command: 'suite --seed 1 --jobs 1',
  config: {
    tests: [
      {
        target: './target.ts',
        runtime: 'sim',
        rate: 20,
        shrink: false,
        param: `weakness=${weakness}`,
        ...entry,
      },
    ],
  },
});
const WITH_OUTAGE = [['target.ts', "'power'] }", "'power', 'outage'] }"]];
const VIOLATED = /^(?!.*✓).*violated its claim "linearizable"/;

describe('the faults that claims list', () => {
  shareCommandProcess();

  const cases = {
    'should be named beside each tick, in one summary': {
      command: test('none'),
      exit: 0,
      says: /^(?!.*PASS.*PASS).*✓ linearizable under clock, kill, pause, power: .* ✓ no errors under pause/,
    },
    'should break a register that never syncs, without a tick from the run before': {
      command: test('power'),
      exit: 1,
      says: VIOLATED,
    },
    'should be only those that the user chooses': {
      command: test('clock', '--nemesis kill'),
      exit: 0,
      says: /✓ linearizable under kill: /,
    },
    'should make a claim unknown if one that the user has chosen does not happen @full': {
      command: test('none', '--nemesis kill,pause:leader'),
      exit: 2,
      says: /^(?!.*✓).*\? linearizable: not tested under pause/,
    },
    'should make a claim unknown if the runtime lacks one': {
      command: test('none'),
      edits: WITH_OUTAGE,
      exit: 2,
      says: /"linearizable" was not tested under outage \(the sim runtime lacks: .*\? linearizable: not tested under/,
    },
    'should all be met by a search that passes @full': {
      command: explore('none'),
      exit: 0,
      says: /"linearizable" under clock, kill, pause, power; "no errors" under pause/,
    },
    'should make a search unknown if it is too short for them @full': {
      command: explore('none', 1),
      exit: 2,
      says: /the claims? "\w.* not tested under /,
    },
    'should make a search unknown if the runtime lacks one @full': {
      command: explore('none'),
      edits: WITH_OUTAGE,
      exit: 2,
      says: /"linearizable" was not tested under outage/,
    },
    'should all be met by a suite, even with `runs: 1` @full': {
      ...suite('none', { search: false, runs: 1 }),
      exit: 0,
      says: /2 runs/,
    },
    'should all be met by a suite of real processes @full': {
      ...suite('none', { runtime: 'process', timeLimit: '10s' }),
      exit: 0,
      says: /2 runs/,
    },
    'should make a suite unknown if the runtime lacks one @full': {
      ...suite('none'),
      edits: WITH_OUTAGE,
      exit: 2,
      says: /"linearizable" was not tested under outage/,
    },
    ...Object.fromEntries(
      ['kill', 'clock', 'power'].flatMap((weakness) => [
        [`should include ${weakness} in a test @full`, { command: test(weakness), exit: 1, says: VIOLATED }],
        [
          `should include ${weakness} in a search @full`,
          { command: explore(weakness), exit: 1, says: /linearizable/ },
        ],
        [`should include ${weakness} in a suite @full`, { ...suite(weakness), exit: 1, says: VIOLATED }],
      ]),
    ),
  };
  const brief = Object.entries(cases).map(([title, one]) => [title, { ...one, isBrief: true }]);
  testCases('claimed-faults', Object.fromEntries(brief));
});
