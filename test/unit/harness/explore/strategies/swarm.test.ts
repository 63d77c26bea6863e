/**
 * Scenarios drawn from a seed. The same seed gives the same scenario, which respects the user's options and leaves out
 * many kinds of faults.
 */
import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS } from '../../../../../harness/simulator/options.ts';
import { parseScenario } from '../../../../../harness/repro/run/scenario.ts';
import type { SearchSpace } from '../../../../../harness/explore/strategies/strategy.ts';
import { drawScenario } from '../../../../../harness/explore/strategies/swarm.ts';
import { faults } from '../../../../../nemesis/index.ts';

const partsOf = (...names: readonly string[]): SearchSpace['parts'] =>
  faults
    .filter(({ name }) => names.includes(name))
    .map((family) => ({ family, kinds: Object.keys(family.kinds) }));

const SPACE: SearchSpace = {
  workloads: ['kv', 'register'],
  nodeCounts: [5, 3],
  parts: partsOf('partition', 'kill', 'pause'),
  fixed: { target: 'raft', timeLimitMs: 20_000, operationTimeoutMs: 3000, progressLimitMs: 0, final: true },
};

const SEEDS = Array.from({ length: 200 }, (_, index) => String(index));

const drawn = (changes: Partial<SearchSpace> = {}): ReturnType<typeof drawScenario>[] =>
  SEEDS.map((seed) => drawScenario({ ...SPACE, ...changes }, seed));

const distinct = (values: readonly unknown[]): number =>
  new Set(values.map((value) => JSON.stringify(value))).size;

describe('drawing scenarios', () => {
  it('should draw the same for the same seed, and another for another', () => {
    assert.deepEqual(drawn(), drawn());
    assert.equal(distinct(drawn()), SEEDS.length);
  });

  it('should draw only scenarios that a file can contain', () => {
    for (const scenario of drawn())
      assert.deepEqual(parseScenario(JSON.parse(JSON.stringify(scenario)), 'drawn'), scenario);
  });

  it('should vary everything that the user did not set', () => {
    const all = drawn();
    assert.deepEqual(new Set(all.map(({ workload }) => workload)), new Set(['kv', 'register']));
    assert.deepEqual(new Set(all.map(({ nodes }) => nodes.length)), new Set([5, 3]));
    for (const field of ['concurrency', 'rate'] as const)
      assert.ok(distinct(all.map((scenario) => scenario[field])) >= 4, field);
    for (const field of ['latencyMs', 'loss', 'duplicates', 'syncMs', 'late'] as const)
      assert.ok(distinct(all.map(({ settings }) => settings[field])) > 20, field);
  });

  it('should let a sequence without an end last for the whole run', () => {
    const alone = drawn({ parts: partsOf('scenario') }).filter(
      ({ faults: [first] }) => first && !first.keepsLength,
    );
    assert.ok(alone.length > 20);
    for (const {
      faults: [first, ...more],
    } of alone)
      assert.deepEqual([first.start < 2000, first.end, more], [true, 20_000, []]);
  });

  it('should give long crashes alone to a target that needs timely messages, if the user allows them', () => {
    const isOutage = ({ plan, keepsLength }) => plan.kind === 'any' && !keepsLength;
    const count = (changes) => drawn(changes).filter((scenario) => scenario.faults.some(isOutage)).length;
    const parts = partsOf('crash-point', 'kill');
    assert.ok(count({ parts, isTimely: true }) > 20);
    assert.deepEqual([count({ parts }), count({ isTimely: true })], [0, 0]);
  });

  it('should keep everything that the user set', () => {
    for (const scenario of drawn({ workloads: ['kv'], nodeCounts: [4], concurrency: () => 7, rate: 33 })) {
      assert.equal(scenario.workload, 'kv');
      assert.deepEqual(scenario.nodes, ['n1', 'n2', 'n3', 'n4']);
      assert.equal(scenario.concurrency, 7);
      assert.equal(scenario.rate, 33);
    }
  });

  it('should draw each habit in some runs only, and no habit at all in others', () => {
    const all = drawn({ parts: partsOf('clients') });
    for (const habit of ['contention', 'keyLife', 'mixMs', 'bursts', 'crowd', 'impatience'] as const) {
      const runs = all.filter(({ habits }) => habits?.[habit] !== undefined).length;
      assert.ok(runs > 20 && runs < 140, `${habit}: ${runs} runs`);
    }
    assert.ok(all.some(({ habits }) => habits === undefined));
  });

  it('should disturb requests only where the faults may lose them', () => {
    const disturbs = (changes: Partial<SearchSpace>): boolean =>
      drawn(changes).some(
        ({ habits }) => habits?.impatience !== undefined || (habits?.crowd?.slowMs ?? 0) > 0,
      );
    assert.ok(disturbs({ parts: partsOf('clients') }));
    assert.ok(!disturbs({ parts: partsOf('clients'), isTimely: true }));
    assert.ok(!disturbs({ rareParts: partsOf('clients') }));
  });

  it('should give many runs few families of faults, and some runs many', () => {
    const counts = drawn({ parts: partsOf(...faults.map(({ name }) => name)) }).map(
      (scenario) => new Set(scenario.faults.map(({ plan }) => plan.family)).size,
    );
    assert.ok(counts.filter((count) => count >= 1 && count <= 3).length > SEEDS.length / 3);
    assert.ok(counts.filter((count) => count >= 8).length > SEEDS.length / 10);
  });

  it('should leave out fault families in some runs, so that each combination occurs', () => {
    const combinations = drawn().map(({ faults: drawnFaults }) =>
      [...new Set(drawnFaults.map(({ plan }) => plan.family))].sort().join(),
    );
    assert.equal(distinct(combinations), 8);
  });

  it('should draw rare families seldom', () => {
    const runsWith = (changes: Partial<SearchSpace>): number =>
      drawn({ parts: partsOf('kill'), ...changes }).filter((scenario) =>
        scenario.faults.some(({ plan }) => plan.family === 'pause'),
      ).length;
    assert.equal(runsWith({}), 0);
    const seldom = runsWith({ rareParts: partsOf('pause') });
    const often = runsWith({ parts: partsOf('pause') });
    assert.ok(seldom > 0 && 3 * seldom < often, `${seldom} and ${often} runs`);
  });

  it('should leave most runs without rare faults, however many families are rare', () => {
    const families = faults.map(({ name }) => name).filter((name) => name !== 'kill');
    const scenarios = drawn({ parts: partsOf('kill'), rareParts: partsOf(...families) });
    const usual = scenarios.filter((one) => one.faults.every(({ plan }) => plan.family === 'kill'));
    assert.ok(usual.length > SEEDS.length / 2, `${usual.length} of ${SEEDS.length} runs`);
    assert.ok(usual.length < SEEDS.length);
  });

  it('should lose and delay messages only by faults, if the target needs that', () => {
    const { latencyMs, loss, duplicates } = DEFAULT_SETTINGS;
    const scenarios = drawn({ isTimely: true });
    for (const { settings } of scenarios) {
      const { latencyMs: own, loss: lost, duplicates: repeated, late } = settings;
      assert.deepEqual([own, lost, repeated, late], [latencyMs, loss, duplicates, undefined]);
    }
    assert.ok(distinct(scenarios.map(({ settings }) => settings.syncMs)) > 20);
  });

  it('should run strategies alone in some runs, for as long as each takes, if their kinds were chosen', () => {
    const usual = JSON.stringify(DEFAULT_SETTINGS);
    const alone = (kinds: (all: readonly string[]) => readonly string[]): ReturnType<typeof drawn> => {
      const scenarios = partsOf('scenario').map((part) => ({ ...part, kinds: kinds(part.kinds) }));
      return drawn({ parts: [...SPACE.parts, ...scenarios] }).filter(
        ({ settings, faults: list }) =>
          JSON.stringify(settings) === usual &&
          list.length > 0 &&
          list.every(({ plan }) => plan.kind === 'leaders-in-turn'),
      );
    };
    const told = alone((all) => all);
    assert.ok(told.length > 20 && told.length < SEEDS.length / 3, `${told.length} runs`);
    const lengths = told.flatMap(({ faults: list }) => list.map(({ start, end }) => end - start));
    assert.ok(Math.max(...lengths) > 4500);
    assert.equal(alone((all) => all.filter((kind) => kind !== 'leaders-in-turn')).length, 0);
  });

  it('should run only sequences that need no election alone for a target without elections', () => {
    const parts = partsOf(...faults.map(({ name }) => name)).map(({ family }) => ({
      family,
      kinds: Object.keys(family.takesMs ?? {}),
    }));
    const alone = (hasNoElections: boolean): string[] =>
      drawn({ parts: parts.filter(({ kinds }) => kinds.length > 0), hasNoElections }).flatMap(
        ({ faults: list }) => list.filter((one) => !one.keepsLength).map(({ plan }) => plan.kind),
      );
    const all = alone(false);
    assert.equal(distinct(all), 5);
    assert.deepEqual(
      alone(true),
      all.filter((kind) => kind === 'then-all-in-turn'),
    );
  });

  it('should give each family its own kinds and intervals', () => {
    const kills = drawn({ parts: partsOf('kill') })
      .map((scenario) => scenario.faults)
      .filter((list) => list.length > 0);
    assert.ok(distinct(kills.map((list) => [...new Set(list.map(({ plan }) => plan.kind))].sort())) > 10);
    assert.ok(
      Math.max(...kills.map((list) => list.length)) > 5 * Math.min(...kills.map((list) => list.length)),
    );
  });

  it('should number faults in order, within the time of the run', () => {
    for (const { faults: list, timeLimitMs } of drawn()) {
      assert.deepEqual(
        list.map(({ id }) => id),
        list.map((_, index) => index),
      );
      for (const [index, { start, end }] of list.entries()) {
        assert.ok(start >= (list[index - 1]?.start ?? 0) && end >= start && end <= timeLimitMs);
      }
    }
  });

  const writtenOut = (scenarios: ReturnType<typeof drawn>): number =>
    scenarios.filter(({ faults: list }) => list.some(({ plan }) => plan.kind.includes('/'))).length;

  it('should take partitions from covering families in some runs, unless their kinds were chosen', () => {
    const count = writtenOut(drawn({ parts: partsOf('partition') }));
    assert.ok(count > 20 && count < SEEDS.length / 2, String(count));
    const halves = partsOf('partition').map((part) => ({ ...part, kinds: ['halves'] }));
    assert.equal(writtenOut(drawn({ parts: halves })), 0);
  });
});
