/** Searches in steps on local processes, as a user runs them. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { findStraceObstacle } from '../../../../harness/external/strace/abilities.ts';
import { testCases } from '../../../support/e2e/cases.ts';
import { skip } from '../../../support/skip.ts';

const SEARCH = 'explore ./target.ts --runtime process --runs 1 --concurrency 16 --operation-timeout 10s';
const readLatest = (store, file) => JSON.parse(readFileSync(join(store, 'latest', file), 'utf8'));

describe('a search of a sharded server without `leads`', () => {
  testCases('shards', {
    'should cut an owner off until its copy takes over, although the other shard serves': {
      command: `${SEARCH} --no-shrink`,
      exit: 1,
      says: /failures: 1 linearizable/,
    },
    'should attack each node, pass, and say so, if no copy ever takes over @full': {
      command: `${SEARCH} --time-limit 2s`,
      edits: [['server.ts', '> 4000', '> Infinity']],
      exit: 0,
      says: /No failover was observed: in 4 attacks/,
    },
  });
});

describe('a search of a server with a leader', () => {
  testCases('failover', {
    'should shrink a lost write to the one step that it needs, and keep the load @full': {
      command: `${SEARCH} --param failoverMs=2000`,
      exit: 1,
      says: /FAIL/,
      check(_, store) {
        const { scenario, fails } = readLatest(store, 'repro.json');
        assert.deepEqual([scenario.faults.length, scenario.operations], [1, undefined]);
        assert.ok(scenario.steps !== undefined && fails.times > 0);
      },
    },
    'should audit a run that the budget ends, and not pass without a whole attack': {
      command: `${SEARCH} --param failoverMs=1000000 --budget 1s`,
      exit: 2,
      says: /no failover was tested/i,
      check: (_, store) =>
        assert.match(readFileSync(join(store, 'latest/history.jsonl'), 'utf8'), /"f":"audit"/),
    },
  });
});

describe('a leader with slow syncs', () => {
  before(function () {
    const obstacle = findStraceObstacle();
    if (obstacle !== undefined) skip(this, obstacle);
  });

  testCases('slow-leader', {
    'should still be found by a fault of the leader @full': {
      command: 'test ./target.ts --schedule faults.json --time-limit 6s --rate 100 --seed 1',
      exit: 1,
      says: /linearizable/,
    },
  });
});
