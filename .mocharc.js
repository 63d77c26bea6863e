/** Mocha's options, and the groups of test files. The options have no `spec`, so `npx mocha <file>` runs one file. */
export default {
  require: ['./harness/register.ts', './test/support/hooks.ts'],
  // The timeout only ends hangs. Beside other files, a test takes several times as long as it does alone.
  timeout: 15 * 60_000,
  slow: 2000,
};

/** The simulator, `check`, the gate, and the repros of earlier releases. */
const MAIN_PATHS = [
  'test/e2e/commands/simulation.test.ts',
  'test/e2e/check/check.test.ts',
  'test/e2e/gate/gate-shards.test.ts',
  'test/integration/sim/stored-repros.test.ts',
];
/** Raft as processes and in containers. */
const REAL_RUNS = ['test/e2e/alone/demo.test.ts', 'test/integration/serial/docker.test.ts'];

/**
 * Groups run one after another (test/tools/groups), with `jobs` files at a time. Files start in the order of `spec`, so
 * the slowest are named first: otherwise one of them would run alone at the end. The files of test/unit run in batches
 * (test/tools/groups/batches.ts).
 */
export const GROUPS = {
  unit: { jobs: 3, spec: [...MAIN_PATHS, 'test/unit/**/*.test.ts'] },
  smoke: { jobs: 1, spec: REAL_RUNS },
  integration: {
    jobs: 4,
    spec: [
      'test/e2e/project/package.test.ts',
      'test/corpus/verdicts.test.ts',
      'test/integration/sim/{regressions,other-timing,libraries/libraries,targets/raft}.test.ts',
      'test/e2e/{gate/known-failures,reports/first-screen}.test.ts',
      'test/integration/{explore/red-suite,sim/application/runtime}.test.ts',
      'test/e2e/!(alone)/**/*.test.ts',
      'test/corpus/**/*.test.ts',
      'test/integration/{explore,history,sim}/**/*.test.ts',
    ],
    ignore: MAIN_PATHS,
  },
  // Real clusters miss their deadlines beside tests that keep the CPU busy.
  clusters: {
    jobs: 3,
    spec: [
      'test/integration/process/app.test.ts',
      'test/integration/docker/nemesis.test.ts',
      'test/e2e/alone/**/*.test.ts',
      'test/integration/{docker,process}/**/*.test.ts',
    ],
    ignore: REAL_RUNS,
  },
  serial: { jobs: 1, spec: ['test/integration/serial/**/*.test.ts'], ignore: REAL_RUNS },
  // These two take too long for CI, and have their own scripts.
  external: { jobs: 1, spec: ['test/tools/external/*.test.ts'] },
  schedulers: { jobs: 1, spec: ['test/tools/schedulers/*.test.ts'] },
};
