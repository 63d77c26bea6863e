import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import {
  app,
  defineTarget,
  httpMock,
  mysql,
  postgres,
  running,
  service,
} from '../../../../../harness/index.ts';
import { planRaces } from '../../../../../harness/races/kind/plan.ts';
import { assertCanRace } from '../../../../../harness/races/kind/preconditions.ts';
import { planTest } from '../../../../../harness/plan/test.ts';
import { assertTarget } from '../../../../../harness/run/target/load-target.ts';
import { parseScenario } from '../../../../../harness/repro/run/scenario.ts';
import { stockTestbed } from '../../../../../harness/stock/testbed.ts';
import { register } from '../../../../../targets/workloads/index.ts';

const SEARCH = { budgetMs: 60_000 };
const RUNTIME = { name: 'process', nodes: ['db', 'app'], services: ['db'], abilities: new Map() };
const requests = () => ({});
const using = (uses) => app({ uses, command: 'shop' });
const shop = (parts) => defineTarget({ name: 'shop', system: using({ db: postgres() }), requests, ...parts });
const subject = (target) => ({
  reference: './shop.ts',
  testbed: stockTestbed(target, import.meta.url),
  runtime: RUNTIME,
});

describe('the plan of a search for races', () => {
  it('should load a target with only a name and a system, and refuse requests that are no function', () => {
    assertTarget(defineTarget({ name: 'shop', system: using({ db: postgres() }) }), import.meta.url);
    assert.throws(() => assertTarget(shop({ requests: { pay() {} } }), import.meta.url), /: requests: /);
  });

  it('should load a list of names to ignore, and refuse anything else', () => {
    const load = (ignore) => () => assertTarget(shop({ ignore }), import.meta.url);
    load(['access_log', '*.last_seen', 'rate:*', 'POST /tax/quote'])();
    assert.throws(load('access_log'), /: ignore: expected a list of tables, .* such as \['access_log'/);
    assert.throws(load(['access_log', /^rate/]), /: ignore\.1: expected a list of tables/);
    assert.throws(load(['*.*']), /: ignore\.0: .* would hide every race/);
  });

  it('should store its settings, and repeat them in its command', () => {
    const races = { ...SEARCH, record: 'npm test', only: [['POST /pay', 'view']], strict: true };
    const { createScenario, command } = planRaces(subject(shop()), {}, races);
    const scenario = parseScenario(createScenario('1'), 'test.json');
    assert.deepEqual([scenario.races, scenario.operationTimeoutMs], [races, 10_000]);
    assert.equal(fileURLToPath(new URL(`${scenario.recordedIn}/`, import.meta.url)), `${process.cwd()}/`);
    assert.equal(
      command(),
      "npx splitbrain races ./shop.ts --runtime process --budget 60s --strict --only 'POST /pay,view' " +
        "--record 'npm test'",
    );
  });

  it('should store the allowed services and repeat them in its command, but only for tests', () => {
    const allow = ['localhost:1025', './mail.sock'];
    const races = { ...SEARCH, tests: 'npm test', allow };
    const { createScenario, command } = planRaces(subject(shop()), {}, races);
    assert.deepEqual(parseScenario(createScenario('1'), 'test.json').races, races);
    assert.match(command(), / --allow localhost:1025 --allow \.\/mail\.sock --tests /);
    assert.throws(() => assertCanRace(shop(), {}, { ...SEARCH, allow }), /--allow: it needs --tests/);
    const recording = { ...SEARCH, record: 'npm test' };
    assert.throws(() => assertCanRace(shop(), {}, { ...recording, allow }), /--allow: it needs --tests/);
    assertCanRace(shop(), {}, { ...recording, allow: ['./uploads'] });
    assert.throws(() => assertCanRace(shop(), {}, { ...races, allow: ['mail:25'] }), /not on loopback/);
  });

  it('should need each database for a pass, unless it tries only some requests', () => {
    assert.deepEqual(planRaces(subject(shop()), {}, SEARCH).requirements, ['service db']);
    assert.deepEqual(planRaces(subject(shop()), {}, { ...SEARCH, only: [['pay']] }).requirements, []);
  });

  it('should refuse by name what it cannot search', () => {
    const other = service({ command: 'queue', ports: ['client'] });
    for (const [parts, flags, message] of [
      [{}, { runtime: 'sim' }, /--runtime: races does not work in the simulator/],
      [{ system: running({ nodes: { n1: { client: '127.0.0.1:1' } } }) }, {}, /refuses running\(…\)/],
      [{ system: other }, {}, /races needs an application/],
      [{ system: using({ other }) }, {}, /uses none of them/],
      [{ requests: undefined }, {}, /shop has no requests to race; .* --record/],
      [{ variants: { old: { system: using({ other }) } } }, { variant: 'old' }, /uses none of them/],
    ])
      assert.throws(() => assertCanRace(shop(parts), flags, SEARCH), { name: 'UsageError', message });
    assertCanRace(shop({ system: using({ db: mysql() }) }), {}, SEARCH);
    assertCanRace(shop({ requests: undefined }), {}, { ...SEARCH, record: true });
    assertCanRace(shop({ system: using({ bank: httpMock(() => ({})) }) }), { runtime: 'docker' }, SEARCH);
  });

  it('should send a test without workloads to races', () => {
    const plan = (parts, options) => () => planTest(subject(shop(parts)), { nemesis: 'none', ...options });
    assert.throws(plan({}), /shop has no workloads; add workloads.*, or run splitbrain races$/);
    assert.throws(plan({ requests: undefined }), /or run splitbrain races with --record$/);
    assert.throws(plan({ workloads: [register] }, { workload: 'races' }), /run splitbrain races$/);
    plan({ workloads: [register] })();
  });
});
