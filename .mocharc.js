/** Mocha's options, and the groups and tiers of tests. Without a `spec`, `npx mocha <file>` runs one file. */
export default {
  require: ['./harness/register.ts', './test/support/hooks.ts'],
  // The timeout only ends hangs. Beside other files, a test takes several times as long as it does alone.
  timeout: 15 * 60_000,
  slow: 2000,
};

const DEMO = 'test/e2e/alone/demo.test.ts';

/** Every file belongs to one group. Groups run one after another (test/tools/groups), with `jobs` files at a time. */
export const GROUPS = {
  main: {
    jobs: 3,
    spec: [
      'test/{unit,corpus,e2e/!(alone)}/**/*.test.ts',
      'test/integration/{explore,history,sim,vm}/**/*.test.ts',
    ],
  },
  // Real clusters miss their deadlines beside tests that keep the CPU busy.
  clusters: {
    jobs: 3,
    spec: ['test/{e2e/alone,integration/docker,integration/process}/**/*.test.ts'],
    ignore: [DEMO],
  },
  serial: { jobs: 1, spec: ['test/integration/serial/*.test.ts', DEMO] },
  // These two need servers and clusters that CI does not install, and have their own scripts.
  external: { jobs: 1, spec: ['test/tools/external/*.test.ts'], isOnRequest: true },
  schedulers: { jobs: 1, spec: ['test/tools/schedulers/*.test.ts'], isOnRequest: true },
};

const named = (...names) => names.map((name) => `test/${name}.test.ts`);

/** These take seconds even at their quick size, need root or a server, or test the primitives and our own tools. */
const SLOW_UNIT = named(
  'unit/{docs,targets,tools/mutants}/**/*',
  'unit/checkers/{common/turns,models/{declarations,mistakes}}',
  'unit/checkers/isolation/{assumptions,brute-force,database,random-transactions}',
  'unit/checkers/linearizable/{explain/*,frontier/optional,limits,worker-pool}',
  'unit/harness/{api/*,base/{home,loading/decorator-metadata,mistake},programs/docker/doctor}',
  'unit/harness/explore/{shrink/shrink,strategies/swarm,measurement}',
  'unit/harness/{databases/statements/proxy,external/plan}',
  'unit/harness/history/formats/{formats,fuzz,stream}',
  'unit/harness/run/{checks/{check-run,check-thread,follow},fail-fast,run,target/names}',
  'unit/harness/{run/drive/loop/triggers,repro/run/recorded-scenario}',
  'unit/harness/simulator/{application/disk,builtins/{differential,network/{dgram,install,net},sqlite}}',
  'unit/harness/suite/{plan,races}',
  'unit/harness/tasks/{check/{numbers,properties,reading/*},suite/{base-checkout,kubernetes/job}}',
  'unit/{nemesis/{membership/*,simulated},reports/html/report}',
);

/** The files that run at their quick size. `npm run test:all` needs no list. */
export const TIERS = {
  // `npm test`, which needs nothing but Node.js.
  quick: {
    spec: named('unit/**/*', 'integration/sim/stored-repros', 'e2e/commands/simulation'),
    ignore: SLOW_UNIT,
  },
  // What CI runs after `npm test`.
  ci: {
    spec: [
      ...SLOW_UNIT,
      ...named(
        // False passes.
        'corpus/*',
        'e2e/alone/{clients/*,in-tests/in-tests,races/{doubts,jobs,verdicts},verdicts}',
        'e2e/check/*',
        'e2e/commands/{claims,target-mistakes}',
        'e2e/search/{failovers,final-reads}',
        'e2e/gate/{false-passes,gate,gate-base,gate-shards,outdated,races,regressions}',
        'integration/process/{application/invariants,servers/{cluster-reuse,replica-reads,steps}}',
        'integration/sim/{application/{devices,verdicts},assertions,claims,damage/damage,deaths,evidence,progress}',
        'integration/sim/claimed-faults',
        'integration/sim/{audit,steps}/*',
        // The user's own data and secrets.
        'e2e/commands/secrets',
        'e2e/reports/serve-users',
        'e2e/alone/in-tests/own-data',
        'e2e/alone/races/own-database',
        'e2e/alone/in-tests/own-files',
        'e2e/alone/races/record-files',
        'integration/process/application/barrier',
        // Runtimes.
        'e2e/commands/{running,vm}',
        'integration/docker/{pods/{compose,pods},start-engine}',
        'integration/explore/{determinism,shrink}',
        'integration/process/{cluster,maelstrom,service}',
        'integration/serial/docker',
        'integration/sim/{application/{commands,stored},cluster,clusters/{raft,stored},context,instances,trouble}',
        // Databases.
        'e2e/alone/races/applications',
        'integration/process/{application/{first-data,mysql},changes/*,statements/*}',
        'integration/sim/servers/{postgres,redis}',
        // Fault families.
        'integration/docker/{nemesis,pods/operator}',
        'integration/process/{faults,power,servers/file-calls}',
        // The demo, the reports, the browser, an installation, and the runner of these tests.
        'e2e/{alone/demo,gate/one-story}',
        'e2e/{reports/{report-page,viewer},project/{groups,package}}',
      ),
    ],
  },
};
