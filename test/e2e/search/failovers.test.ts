/** What tests, searches and suites do to a leader by default, and what their verdicts say about it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { testCases } from '../../support/e2e/cases.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const SEARCH = 'explore ./target.ts --runtime sim --rate 20 --jobs 1';
const FIRST_RUN = `${SEARCH} --runs 1 --no-shrink`;
const TEST = 'test ./target.ts --runtime sim --rate 20 --time-limit 4s --seed 1 --no-shrink';
const NEVER = 'failoverMs=1000000';

const readLatest = (store, file) => JSON.parse(readFileSync(join(store, 'latest', file), 'utf8'));
const suiteOf = (param) => ({
  tests: [{ target: './target.ts', runtime: 'sim', rate: 20, runs: 1, shrink: false, param }],
});

describe('the first run of a search', () => {
  shareCommandProcess();
  const findsLoss = (param) => ({
    command: `${FIRST_RUN} --param ${param}`,
    exit: 1,
    says: /1 change of leader/,
  });

  testCases('failover', {
    'should hold its cut for a failover of 400 ms @full': findsLoss('failoverMs=400'),
    'should hold its cut for a failover of 30 s': findsLoss('failoverMs=30000'),
    'should wait for a slow `leads` @full': findsLoss('statusMs=900'),
    'should take the node that acknowledges writes for the leader @full': findsLoss('leads=absent'),
    'should attack each node in turn if all nodes accept writes @full': {
      command: `${FIRST_RUN} --param leads=absent,forwards=yes`,
      exit: 1,
      says: /failures: 1 linearizable(?!; \d+ change)/,
    },
    'should be unknown if no other node takes over': {
      command: `${FIRST_RUN} --param ${NEVER}`,
      exit: 2,
      says: /no failover was tested \(no node took over from the leader n3 within 1 m .* `hasNoElections: true`/,
    },
    'should be unknown then even if the user names the fault type @full': {
      command: `${FIRST_RUN} --nemesis partition --param ${NEVER}`,
      exit: 2,
      says: /no node took over from the leader n3/,
    },
    'should not speak of failovers if the target has no elections @full': {
      command: `${FIRST_RUN} --time-limit 4s --param ${NEVER}`,
      edits: [['target.ts', '  claims:', '  hasNoElections: true,\n  claims:']],
      exit: 0,
      says: /^(?!.*(?:of leader|failover (?:was|happened))).*PASS/s,
    },
    'should be unknown if it could not attack the leader': {
      command: `${SEARCH} --runs 4 --param ${NEVER},leads=denies`,
      exit: 2,
      says: /no failover was tested \(skipped: no node says that it leads\)/,
    },
    'should pass, and say so, if the user names other faults @full': {
      command: `${FIRST_RUN} --time-limit 4s --nemesis partition:n2`,
      exit: 0,
      says: /no change of leader, so no failover was tested/,
    },
    'should leave a repro that names the leader @full': {
      command: `${SEARCH} --runs 1 --param failoverMs=400`,
      exit: 1,
      says: /FAIL/,
      check(_, store) {
        const { scenario } = readLatest(store, 'repro.json');
        assert.deepEqual(
          scenario.faults.map(({ plan }) => `${plan.family}:${plan.kind}`),
          ['partition:leader'],
        );
        assert.ok(scenario.operations.length <= 5, `${scenario.operations.length} operations`);
      },
    },
    'should hold its cut on local processes too @full': {
      command: 'explore ./target.ts --runtime process --rate 20 --runs 1 --no-shrink',
      exit: 1,
      says: /1 change of leader/,
    },
  });
});

describe('a test', () => {
  shareCommandProcess();
  testCases('failover', {
    'should attack the leader first, for longer than its time limit': {
      command: TEST,
      edits: [['target.ts', "['partition']", "'any'"]],
      exit: 1,
      says: /violated its claim "linearizable"/,
      check(_, store) {
        const { faults, leaders } = readLatest(store, 'results.json');
        const { waitedMs, ...hold } = faults[0].hold;
        const outcome = { event: 'failover', isReached: true, isObserved: true };
        assert.deepEqual(hold, { ...outcome, leader: 'n3', victims: ['n3'], successor: 'n1' });
        assert.ok(waitedMs > 7000 && waitedMs < 12_000, `${waitedMs} simulated ms`);
        assert.deepEqual(
          leaders.map(({ node }) => node),
          ['n3', 'n1'],
        );
      },
    },
    'should be unknown if no other node takes over @full': {
      command: `${TEST} --param ${NEVER}`,
      exit: 2,
      says: /no node took over from the leader n3/,
    },
    'should keep the times of faults that the user names': {
      command: `${TEST} --nemesis partition:leader`,
      exit: 0,
      says: /confirmed; no change of leader, so no failover was tested/,
    },
    'should hold a fault of a schedule until its event @full': {
      command: `${TEST} --schedule until.json`,
      exit: 1,
      says: /violated its claim "linearizable"/,
    },
    'should end the same fault in time without `until` @full': {
      command: `${TEST} --schedule until.json`,
      edits: [['until.json', '"until": "failover", ', '']],
      exit: 0,
      says: /no change of leader/,
    },
  });
});

describe('a suite entry', () => {
  shareCommandProcess();
  testCases('failover', {
    'should attack the leader in its first run': {
      command: 'suite --seed 1',
      config: suiteOf('failoverMs=8000'),
      exit: 1,
      says: /1 entry: 1 failed.* Failovers 1 change of leader/,
    },
    'should be unknown if the leader never changed': {
      command: 'suite --seed 1',
      config: suiteOf(NEVER),
      exit: 2,
      says: /no node took over from the leader n3/,
    },
    'should be unknown if it could not attack the leader @full': {
      command: 'suite --seed 1',
      config: { tests: [{ ...suiteOf(`${NEVER},leads=denies`).tests[0], runs: 4 }] },
      exit: 2,
      says: /No failover was tested \(skipped/,
    },
  });
});
