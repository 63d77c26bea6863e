// The tests that CI runs.
import { defineSuite } from 'splitbrain/suite';

export default defineSuite({
  budget: '5m', // no new run starts after this time
  profiles: { night: { budget: '30m', seeds: 'fresh', scale: 50 } }, // 50 times as many runs, with new seeds
  tests: [
    { target: './orders.target.ts', nemesis: ['kill:db', 'partition:api/db'], timeLimit: '10s', runs: 2 },
  ],
});
