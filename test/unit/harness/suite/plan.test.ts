import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatPlan } from '../../../../harness/cli/suite/list.ts';
import { type Selection, planSuite } from '../../../../harness/tasks/suite/plan.ts';
import { createPlaceFormatter, requireConfig } from '../../../../harness/suite/config-shape.ts';
import { findBase } from '../../../../harness/suite/git.ts';
import { WHOLE } from '../../../../harness/suite/shards.ts';
import own from '../../../../splitbrain.config.ts';
import { targets } from '../../../../targets/index.ts';
import { Project } from '../../../support/e2e/gate-project.ts';

const RAFT = { target: 'raft', runtime: 'sim' };
const KNOWN = {
  target: 'raft',
  failure: 'linearizable: stale read',
  reason: 'issue 7',
  expires: '2027-02-28',
};

describe('the plan of a suite', () => {
  let project: Project;
  before(() => void (project = new Project({})));
  after(() => project.remove());

  async function plan(config: unknown, selection: Partial<Selection> = {}) {
    const place = createPlaceFormatter('c.ts');
    requireConfig(config, place);
    return planSuite({ config, home: project.path, file: 'c.ts', place }, { shard: WHOLE, ...selection });
  }
  const namesOf = async (config: unknown, selection = {}) =>
    (await plan(config, selection)).entries.map(({ name }) => name);

  it('should keep minRuns out of the name, lower it with the scale, and drop it for a few seeds', async () => {
    const tests = [{ ...RAFT, runs: 10, minRuns: 10 }];
    const minRunsOf = async (scale: number, selection = {}) =>
      (await plan({ tests, scale }, selection)).header.entries[0].minRuns;
    assert.deepEqual([await minRunsOf(1), await minRunsOf(50), await minRunsOf(0.25)], [10, 10, 3]);
    assert.equal(await minRunsOf(1, { only: new Map([['raft on sim', []]]) }), 10);
    assert.equal(await minRunsOf(1, { only: new Map([['raft on sim', ['7']]]) }), undefined);
  });

  const MISTAKES: [object, RegExp][] = [
    [{ tests: [] }, /^c.ts: tests: expected a list with at least one test/],
    [{ test: [RAFT] }, /^c.ts: there is no option "test" \(did you mean tests\?\)/],
    [{ tests: [RAFT], budget: 600 }, /^c.ts: budget: expected a duration such as '30s' or '10m', got 600/],
    [{ tests: [{ ...RAFT, 'time-limit': '1s' }] }, /^c.ts: tests\[0\]: .*did you mean timeLimit/],
    [{ tests: [{ ...RAFT, runs: 0 }] }, /^c.ts: tests\[0\].runs: expected an integer from 1/],
    [{ tests: [{ ...RAFT, minRuns: 1.5 }] }, /^c.ts: tests\[0\].minRuns: expected an integer from 1/],
    [{ tests: [{ ...RAFT, runs: 4, minRuns: 5 }] }, /^c.ts: tests\[0\].minRuns: is 5, but .* only 4 runs/],
    [
      { tests: [{ target: 'raft', runtime: ['sim', 'process'], minRuns: 2 }] },
      /"raft on process" has only 1 run;/,
    ],
    [
      { tests: [{ ...RAFT, expect: 'caught', minRuns: 1 }] },
      /^c.ts: tests\[0\].minRuns: .* expect: 'caught'/,
    ],
    [
      { tests: [{ target: 'raft', races: true, minRuns: 2 }] },
      /^c.ts: tests\[0\].minRuns: races does not use/,
    ],
    [{ tests: [{ ...RAFT, nemesis: [] }] }, /^c.ts: tests\[0\].nemesis: .* not empty/],
    [{ tests: [{ ...RAFT, profiles: ['nite'] }] }, /^c.ts: tests\[0\].profiles: there is no profile "nite"/],
    [{ tests: [{ target: 'rafd' }] }, /^c.ts: tests\[0\].target: .*did you mean raft/],
    [
      { tests: [RAFT, { ...RAFT, variant: 'nodedup' }] },
      /^c.ts: tests\[1\].variant: .*did you mean no-dedup/,
    ],
    [
      { tests: [{ ...RAFT, recoveryLimit: '1s' }] },
      /^c.ts: tests\[0\].recoveryLimit: .*twice the operationTimeout/,
    ],
    [{ tests: [{ target: 'raft', shrink: '1s' }] }, /^c.ts: tests\[0\].shrink: .*add runtime: 'sim'/],
    [
      { tests: [{ ...RAFT, search: true, interval: '1s' }] },
      /^c.ts: tests\[0\].interval: cannot be combined with search/,
    ],
    [{ tests: [RAFT, { ...RAFT, runs: 3 }] }, /^c.ts: tests\[1\]: "raft on sim" is in tests\[0\] already/],
    [
      { tests: [{ ...RAFT, caughtBy: 'linearizable' }] },
      /^c.ts: tests\[0\].caughtBy: needs expect: 'caught'/,
    ],
    [
      { tests: [RAFT], knownFailures: [{ ...KNOWN, param: 'stale' }] },
      /\[0\].param: expected .*'mode=stale'/,
    ],
    [
      { tests: [RAFT], knownFailures: [{ ...KNOWN, param: 'a=1' }] },
      /\[0\].param: no test of "raft" sets a=1/,
    ],
    [{ tests: [RAFT], regressions: 'none' }, /^c.ts: regressions: the folder .*none does not exist/],
    [{ tests: [RAFT], durations: 'none.json' }, /none.json: there is no such file/],
    [{ tests: [RAFT], knownFailures: [{ ...KNOWN, failure: 'linearizable' }] }, /failure: .*a whole claim/],
    [
      { tests: [RAFT], knownFailures: [{ ...KNOWN, expires: '2027-02-30' }] },
      /\[0\].expires: expected an expiry date/,
    ],
    [
      { tests: [RAFT], knownFailures: [{ ...KNOWN, reason: undefined }] },
      /\[0\].reason: expected the reason/,
    ],
    [
      { tests: [RAFT], knownFailures: [{ ...KNOWN, target: 'rafd' }] },
      /\[0\].target: no test has .*did you mean/,
    ],
  ];
  for (const [config, message] of MISTAKES)
    it(`should refuse ${JSON.stringify(config)}`, () =>
      assert.rejects(plan(config), { name: 'UsageError', message }));

  it('should give a known failure only to the entries that have its values of `param`', async () => {
    const source = `import { parameters } from 'splitbrain';
      parameters({ mode: 'safe', batch: 1 });
      export { default } from './oracle.ts';`;
    const file = join(project.path, 'modes.ts');
    writeFileSync(file, source);
    using _ = { [Symbol.dispose]: () => rmSync(file) };
    const tests = [
      { target: './modes.ts', runtime: 'sim', param: ['mode=safe', 'mode=stale', 'batch=2,mode=stale'] },
    ];
    const entriesFor = async (param?: string | string[]) =>
      (await plan({ tests, knownFailures: [{ ...KNOWN, target: './modes.ts', param }] })).header.known[0]
        .entries;
    assert.deepEqual(await entriesFor('mode=stale'), [1, 2]);
    assert.deepEqual(await entriesFor(['mode=stale,batch=2', 'mode=safe']), [0, 2]);
    assert.deepEqual(await entriesFor(), [0, 1, 2]);
  });

  it("should prefer an entry's caughtBy to its variant's, and let no other failure end its runs", async () => {
    const test = { ...RAFT, variant: 'no-dedup', expect: 'caught' };
    const { entries } = await plan({ tests: [test, { ...test, name: 'own', caughtBy: 'recovery' }] });
    assert.deepEqual(
      entries.map(({ about, createScenario }) => [about.caughtBy, createScenario('1').known]),
      [
        ['linearizable', undefined],
        ['recovery', []],
      ],
    );
  });

  it('should multiply lists, and name entries whatever the order of their fields', async () => {
    const tests = [
      { nodes: [3, 5], nemesis: ['partition', 'kill,pause'], ...RAFT, runs: 2, rate: undefined },
      { ...RAFT, name: 'mine', workload: 'kv', nodes: [3] },
    ];
    assert.deepEqual(await namesOf({ tests, knownFailures: [KNOWN] }), [
      'raft on sim nemesis=partition nodes=3',
      'raft on sim nemesis=kill,pause nodes=3',
      'raft on sim nemesis=partition nodes=5',
      'raft on sim nemesis=kill,pause nodes=5',
      'mine nodes=3',
    ]);
  });

  it('should select by profile and filter, and refuse to select nothing', async () => {
    const tests = [RAFT, { target: 'paxos', runtime: 'process', profiles: ['night'] }];
    const config = { budget: '1m', profiles: { night: { scale: 2.5, budget: '2h' } }, tests };
    assert.deepEqual(await namesOf(config), ['raft on sim']);
    const night = await plan(config, { profile: 'night' });
    assert.match(
      formatPlan(night, false),
      /search +50 .* raft on sim\ntest +3 .* paxos on process\n.*budget 120 m/,
    );
    assert.deepEqual(await namesOf(config, { profile: 'night', runtime: 'process' }), ['paxos on process']);
    assert.deepEqual(await namesOf(config, { profile: 'night', grep: /^r/ }), ['raft on sim']);
    await assert.rejects(plan(config, { grep: /paxos/ }), /nothing would be tested/);
    await assert.rejects(plan(config, { profile: 'nigth' }), /did you mean night/);
  });

  it("should derive seeds from the commit's tree, and draw fresh ones for the same plan", async () => {
    const seeded = async (more = {}, selection = {}) => {
      const { entries, header } = await plan({ tests: [RAFT], ...more }, selection);
      return { first: entries[0].seedAt(0), ...header };
    };
    const before = await seeded();
    project.commit();
    assert.equal((await seeded()).first, before.first);
    project.answer('late');
    project.commit();
    assert.notEqual((await seeded()).first, before.first);
    const [one, other] = [await seeded({ seeds: 'fresh' }), await seeded({ seeds: 'fresh' })];
    assert.notEqual(one.seed, other.seed);
    assert.equal(one.plan, other.plan);
    assert.equal((await seeded({}, { seed: one.seed })).first, one.first);
  });

  it('should name the seed that all tests set as the given one', async () => {
    const { header } = await plan({ tests: [{ ...RAFT, seed: 7 }] });
    assert.deepEqual([header.seed, header.seedFrom], ['7', 'given']);
    const tests = [{ ...RAFT, seed: 7, name: 'seeded' }, RAFT];
    assert.notEqual((await plan({ tests })).header.seedFrom, 'given');
  });

  it('should repeat exactly the seeds that are selected', async () => {
    const only = new Map([['raft on sim', ['41', '7']]]);
    const [{ runs, seedAt }] = (await plan({ tests: [RAFT] }, { only })).entries;
    assert.deepEqual([runs, seedAt(0), seedAt(1)], [2, '41', '7']);
  });

  it('should begin every search with a run that has faults', async () => {
    for (const seed of 'abcdefgh') {
      const [entry] = (await plan({ tests: [{ ...RAFT, nemesis: 'kill' }] }, { seed })).entries;
      assert.notEqual(entry.createScenario?.(entry.seedAt(0)).faults.length, 0);
    }
  });

  it('should require a failover on real nodes, unless the entry names its faults', async () => {
    const test = { target: 'raft', runtime: 'process' };
    const requiresFailover = async (more: object) =>
      (await plan({ tests: [{ ...test, ...more }] })).header.entries[0].requires.includes('failover');
    assert.equal(await requiresFailover({}), true);
    assert.equal(await requiresFailover({ nemesis: 'partition' }), false);
  });

  it('should read durations however they were saved, and count them as part of the plan', async () => {
    const text = '\ufeff{\r\n"raft on sim": 1234}\r\n';
    const without = await plan({ tests: [RAFT] });
    for (const bytes of [Buffer.from(text), Buffer.from(text, 'utf16le')]) {
      project.write('d.json', bytes);
      const { entries, header } = await plan({ tests: [RAFT] }, { durations: join(project.path, 'd.json') });
      assert.equal(entries[0].runMs, 1234);
      assert.notEqual(header.plan, without.header.plan);
    }
  });

  it('should refuse a base that the clone lacks', () => {
    assert.equal(findBase(project.path, 'HEAD').commit, project.git('rev-parse', 'HEAD'));
    assert.throws(() => findBase(project.path, 'origin/main'), /no commit "origin\/main"; fetch it first/);
  });

  it("should cover every target in the project's own suite, simulated and in containers @full", async () => {
    const names = await namesOf({ ...own, durations: undefined });
    for (const target of Object.keys(targets))
      for (const runtime of ['sim', 'docker'])
        assert.ok(
          names.some((name) => name.startsWith(`${target} on ${runtime}`)),
          `${target} on ${runtime}`,
        );
  });
});
