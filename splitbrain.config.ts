// The project's own merge gate: every target, simulated and in containers, and some variants that must be caught.
import { defineSuite } from 'splitbrain/suite';
import { targets } from './targets/index.ts';

const all = Object.keys(targets);

export default defineSuite({
  budget: '8m',
  oldFailures: 'report',
  profiles: { night: { budget: '2h', seeds: 'fresh', scale: 15, keepGoing: true } },
  tests: [
    { target: all, runtime: 'sim', runs: 10 },
    { target: all, runtime: 'docker', timeLimit: '10s', runs: 2 },
    { target: 'raft', variant: ['no-dedup', 'local-reads'], runtime: 'sim', expect: 'caught' },
    { target: 'two-phase-commit', variant: 'silence-is-yes', runtime: 'sim', expect: 'caught' },
    { target: 'lease-lock', variant: 'token-ignored', runtime: 'sim', expect: 'caught' },
    { target: 'dynamo-kv', variant: 'last-writer-wins', runtime: 'sim', expect: 'caught' },
  ],
});
