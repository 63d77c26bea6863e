/** A small sync engine passes, and each of its broken twins is caught by the default faults. */
import { testCases } from '../../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../../support/e2e/command-lines.ts';

const search = (workload, seeds = '1..12') =>
  `explore ./target.ts --runtime sim --jobs 1 --no-shrink --workload ${workload} --seeds ${seeds}`;
const test = (flags) => `test ./target.ts --runtime sim --seed 1 --no-shrink --rate 1 ${flags}`;
const inTarget = (old, replacement) => ['target.ts', old, replacement];

const REPEATS = ['server.js', '!log.includes(line)', 'true'];
const FORGETS_OUTBOX = inTarget('existsSync(file)', 'false');
const FORGETS_LOG = ['server.js', /appendFileSync\(file.*/, ''];
const OWN_EDITS = [
  inTarget('convergence.with(claims)', 'convergence.with({ edits: { add: fc.nat() } })'),
  inTarget('import { connect', "import * as fc from 'fast-check';\nimport { connect"),
];

describe('devices in the simulator', () => {
  shareCommandProcess();

  testCases('devices', {
    'should pass a correct engine, which goes offline by default': {
      command: test('--workload convergence'),
      exit: 0,
      says: /\d+ acknowledged edits by devices-converge.*offline 1, 1 confirmed/,
    },
    'should wait for a back-off that doubles @full': {
      command: test('--workload pub-sub --nemesis offline:refused'),
      exit: 0,
      says: /\d+ acknowledged messages by pub-sub.*offline 1, 1 confirmed/,
    },
    'should catch an engine that drops its outbox after 90 s of silence': {
      command: test('--nemesis offline:reset'),
      edits: [
        inTarget('let waitMs', 'const heartbeat = setTimeout(() => outbox.clear(), 90_000);\nlet waitMs'),
        inTarget('rest = lines.pop();', '$& heartbeat.refresh();'),
      ],
      exit: 1,
      says: /app-1, app-2 and app-3 lack \d+/,
    },
    'should catch a duplicate that comes long after the devices agree @full': {
      command: test('--workload pub-sub --nemesis none --time-limit 10s'),
      edits: [inTarget('  dial();', '$& setTimeout(() => log.push(1), 100_000);')],
      exit: 1,
      says: /have 1 more than once/,
    },
    'should shrink a missing edit to one write, and two reads of each device @full': {
      command:
        'explore ./target.ts --variant lost-outbox --runtime sim --jobs 1 --workload convergence --seeds 4..4 ' +
        '--shrink-budget 10m',
      exit: 1,
      says: /Shrunk to 7 (client )?operations/,
    },
    'should not pass a search that took no device offline @full': {
      command: search('convergence', '1..1'),
      exit: 2,
      says: /the fault offline never occurred/,
    },
    'should catch an outbox that is sent in reverse @full': {
      command: search('pub-sub'),
      edits: [inTarget('log.length, ...outbox', 'log.length, ...[...outbox].reverse()')],
      exit: 1,
      says: /received \d+ before \d+, which app-\d had published first/,
    },
    'should pass own edits @full': {
      command: search('convergence', '1..4'),
      edits: OWN_EDITS,
      exit: 0,
      says: /PASS/,
    },
    'should catch own edits that are not sent again @full': {
      command: search('convergence'),
      edits: [...OWN_EDITS, inTarget('log.length, ...outbox', 'log.length')],
      exit: 1,
      says: /The devices differ at state\[\d+]/,
    },
    'should pass an engine whose writes wait for the server @full': {
      command: search('convergence'),
      edits: [
        inTarget('let waitMs', 'const waiting = new Map();\nlet waitMs'),
        inTarget('outbox.delete(value);', '$& waiting.get(value)?.();'),
        inTarget(/socket.write\(`\$\{value.*/, '$& return new Promise((done) => waiting.set(value, done));'),
      ],
      exit: 0,
      says: /PASS/,
    },
  });

  for (const workload of ['convergence', 'pub-sub'])
    describe(`a search with ${workload} @full`, () => {
      const command = search(workload);
      testCases('devices', {
        'should pass the correct engine': { command, exit: 0, says: /PASS/ },
        'should catch a server that applies a retry': {
          command,
          edits: [REPEATS],
          exit: 1,
          says: /more than once/,
        },
        'should catch an outbox in memory': { command, edits: [FORGETS_OUTBOX], exit: 1, says: /lack \d/ },
        'should catch a server in memory': {
          command,
          edits: [FORGETS_LOG],
          exit: 1,
          says: /missing (edit|message)/,
        },
        'should pass both unless the target claims to survive restarts': {
          command,
          edits: [FORGETS_OUTBOX, FORGETS_LOG, inTarget(/claims = .*/, 'claims = {};')],
          exit: 0,
          says: /PASS/,
        },
      });
    });
});
