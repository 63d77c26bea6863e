/** A small store of each earlier format, by the commit that wrote it. stored.test.ts judges the oldest ones again. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readRepro } from '../../../../harness/repro/run/repro.ts';
import { withRepro } from '../../../../harness/repro/run/run-repro.ts';
import { toScenario } from '../../../../harness/repro/run/stored-plan.ts';
import { reporters } from '../../../../harness/stock/reports.ts';
import { loadRun } from '../../../../harness/store/load.ts';
import {
  ENGINE,
  migrateFacts,
  migrateJournal,
  migratePlan,
  migrateRepro,
  migrateResults,
} from '../../../../harness/store/migrations.ts';
import { faults } from '../../../../nemesis/index.ts';

const STORED = join(import.meta.dirname, '../../../fixtures/stored');
const readStored = (...path: string[]) => JSON.parse(readFileSync(join(STORED, ...path), 'utf8'));

describe('the stores of earlier releases', () => {
  for (const [format, path] of Object.entries({
    'a run of 36771e3': '1',
    'an application of 268ec67': 'application/store/shop/20261229T174741Z-1',
    'races of 5d2d113': 'wallet/store/wallet/20261231T204107Z-races',
    'a simulated server of 5d2d113': 'server/store/server/1',
    'races in tests of 9c6b64b': 'races-in-tests',
    'held faults of 9303fb9': 'held-faults',
    'steps, an audit and exchanges of 50f0bb9': 'server/store/server/steps',
  }))
    it(`should open ${format} whole, with its verdict, its reports and its repro`, async () => {
      const directory = join(STORED, path);
      const run = withRepro(await loadRun(directory));
      const { summary, checks } = readStored(path, 'results.json');
      assert.deepEqual([run.complete, run.notes, run.plan.versions.engine], [true, [], 0]);
      assert.deepEqual([run.results.valid, run.results.summary], [false, summary]);
      assert.equal(run.exchanges !== undefined, existsSync(join(directory, 'exchanges.jsonl')));
      const { checker } = checks.find(({ valid }) => valid === false);
      for (const reporter of reporters)
        assert.ok((await reporter.render(run)).includes(checker), reporter.name);

      const repro = readRepro(join(directory, 'repro.json'));
      assert.equal(repro.versions.engine, 0);
      for (const [scenario, written] of [
        [repro.scenario, readStored(path, 'repro.json').scenario],
        [toScenario(run.plan, 'test.json'), readStored(path, 'test.json')],
      ]) {
        assert.equal('audit' in scenario, 'audit' in written);
        for (const { plan } of scenario.faults) {
          const family = faults.find(({ name }) => name === plan.family);
          assert.equal(family.parametersProblem?.(plan.kind, plan.parameters), undefined);
        }
      }
    });
});

describe('a migration', () => {
  const migrateScenario = (scenario) => migrateRepro({ scenario }).scenario;

  it("should leave today's files as they are", () => {
    const plan = migratePlan(readStored('1/test.json'));
    const stamped = { ...plan, versions: { ...plan.versions, engine: ENGINE } };
    assert.deepEqual(migratePlan(stamped), stamped);
    const repro = migrateRepro(readStored('races/repro.json'));
    assert.deepEqual(migrateRepro(repro), repro);
  });

  it('should leave malformed data to the validation', () => {
    for (const value of [null, [], { scenario: 1, findings: 2, versions: 3 }, { scenario: { faults: [1] } }])
      assert.deepEqual(migrateRepro(value), value);
  });

  it('should drop what chose an older behaviour, and keep the rest', () => {
    const withFault = (family, parameters) => ({ faults: [{ id: 0, plan: { family, parameters } }] });
    const old = { leftOut: ['kill'], settings: { rules: 'linux', loss: 0 } };
    assert.deepEqual(migrateScenario(old), { settings: { loss: 0 } });
    for (const [family, name] of [
      ['statements', 'doubtful'],
      ['statements', 'turns'],
      ['crash-point', 'inBackground'],
      ['slow-link', 'sized'],
      ['packets', 'sized'],
      ['disk', 'sized'],
    ])
      assert.deepEqual(
        migrateScenario(withFault(family, { [name]: true, n: 1 })),
        withFault(family, { n: 1 }),
      );
    const own = withFault('own', { sized: true });
    assert.deepEqual(migrateScenario(own), own);
  });

  it('should drop the switches of the older engines from scenarios and plans', () => {
    const switches = { rules: 2, probesAside: true, awaitsInjections: true, followsLeader: true };
    assert.deepEqual(migrateScenario({ ...switches, stallMs: 5 }), { stallMs: 5 });
    assert.deepEqual(migratePlan({ ...switches, stallMs: 5 }), migratePlan({ stallMs: 5 }));
  });

  it('should turn the links of a chain into faults that are only held', () => {
    const fault = { id: 0, start: 1, end: 2, plan: { family: 'kill', parameters: [] } };
    const held = [{ ...fault, until: { event: 'failover' } }, fault];
    const chain = [{ ...fault, until: { event: 'failover', unitMs: 500, needsAllReady: true } }, fault];
    assert.deepEqual(migrateScenario({ faults: chain }).faults, held);
    assert.deepEqual(migratePlan({ schedule: chain }).schedule, held);
  });

  it('should give each hold its victims, in the results and in the facts of an unfinished run', () => {
    const withHold = (kind, hold) => ({ kind, hold });
    const old = [
      withHold('n2', {}),
      withHold('leader', { leader: 'n1' }),
      withHold('one', { victims: ['n3'] }),
      {},
    ];
    const listVictims = (records) => Object.values(records).map(({ hold }) => hold?.victims);
    const results = migrateResults({ faults: old, diagnosis: { faults: old } });
    for (const migrated of [
      results,
      results.diagnosis,
      migrateFacts({ faults: Object.fromEntries(old.entries()) }),
    ])
      assert.deepEqual(listVictims(migrated.faults), [['n2'], ['n1'], ['n3'], undefined]);
  });

  it("should follow an example that has moved, but no file of the user's", () => {
    const follow = (name) => migrateScenario({ target: `../targets/outside/${name}` }).target;
    assert.equal(follow('etcd.ts'), '../targets/external/etcd.ts');
    assert.equal(follow('mine.ts'), '../targets/outside/mine.ts');
  });

  it("should drop the debugger's stop only if it lies in a client", () => {
    const { certain, ...repro } = readStored('client-event.json');
    assert.equal(migrateRepro({ ...repro, certain }).certain, undefined);
    assert.ok(migrateRepro({ ...repro, certain: { ...certain, isAnswer: false } }).certain);
  });

  it('should call no claim untested because a journal does not list the claims of a run', () => {
    const header = { splitbrainGate: 2, entries: [{ claims: ['safe', 'live'] }] };
    const run = { line: 'run', entry: 0, valid: false };
    const listed = { ...run, tested: [] };
    assert.deepEqual(migrateJournal([header, run, listed]), [header, { ...run, tested: [0, 1] }, listed]);
  });

  it('should not count the run of a regression that an old journal calls unproven', () => {
    const header = { splitbrainGate: 1, entries: [{ kind: 'regression', needsFault: true }] };
    const run = { line: 'run', entry: 0, valid: 'unknown', families: ['kill'] };
    const [{ entries }, proven, unproven] = migrateJournal([header, run, { ...run, unproven: 'Too short.' }]);
    assert.deepEqual(entries[0].requires, ['run', 'fault']);
    assert.deepEqual(proven.shown, { met: ['fault', 'run'] });
    assert.deepEqual(unproven.shown, { met: ['fault'], obstacles: { run: 'Too short.' } });
  });
});
