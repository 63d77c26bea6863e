/** Searches of made-up systems, whose bugs are functions of a run's faults. */
import assert from 'node:assert/strict';
import { fnv1a } from '../../../../../harness/base/fnv.ts';
import { Explorer } from '../../../../../harness/explore/explore.ts';
import { listPlannedKinds, withKnownFailures } from '../../../../../harness/findings/search/scenarios.ts';
import { groupSymptoms } from '../../../../../harness/findings/search/group.ts';
import { Triage } from '../../../../../harness/findings/search/triage.ts';
import { formatFailure, formatName, parseName } from '../../../../../harness/findings/key.ts';
import { parseSettings } from '../../../../../harness/simulator/options.ts';
import { statements } from '../../../../../nemesis/application/statements.ts';
import { kill } from '../../../../../nemesis/process/kill.ts';

const [DELAY, IDLE, REPLY, COMMIT] = ['delay', 'idle', 'reply', 'commit'].map((kind) => `statements:${kind}`);
const ALL = [DELAY, IDLE, REPLY, COMMIT, 'kill:one', 'kill:all', 'pause:one'];
const STALE = 'linearizable: stale read';
const CRASH = 'uncaught: uncaught error [Error: gone, thrown in sell of shop.ts]';

function createScenario(seed, kinds = ALL, settings = {}) {
  const faults = kinds.map((text, id) => {
    const [family, kind] = text.split(':');
    return { id, start: id, end: id + 1, plan: { family, kind, parameters: null } };
  });
  const calm = parseSettings({ duplicates: 0, loss: 0, ...settings });
  return { seed, workload: 'any', timeLimitMs: 0, progressLimitMs: 0, settings: calm, faults };
}

/** `fail` gets a test for a kind of fault, and the scenario. It returns the names of the failures. */
async function search(fail, { draw = createScenario, budgetMs = undefined, ...request } = {}) {
  const lines = [];
  const evaluated = [];
  const triage = new Triage({ families: [statements, kill], budgetMs, announce: (line) => lines.push(line) });
  async function evaluate(scenario) {
    const faultKinds = listPlannedKinds(scenario);
    evaluated.push(faultKinds);
    const names = fail((kind) => faultKinds.includes(kind), scenario).filter(Boolean);
    const failed = names.length > 0 && {
      failure: { kind: parseName(names[0]).check, summary: '' },
      symptoms: { names, kinds: names, sentence: '' },
    };
    const counts = { operations: 1, simulatedMs: 1, features: [] };
    return { valid: !failed, faultKinds, shown: { met: [] }, ...counts, ...failed };
  }
  const { runs } = await new Explorer({
    draw: (seed) => triage.avoidKnownTriggers(draw(seed)),
    evaluator: { width: 1, evaluate },
    triage,
    firstSeed: 1,
    runs: 60,
    keepGoing: true,
    signal: new AbortController().signal,
    ...request,
  }).run();
  const groups = groupSymptoms(triage.symptoms, runs).map(({ members }) =>
    members.map(({ symptom }) => symptom),
  );
  const findings = groups.map(([first]) => first);
  return { groups, findings, names: findings.map(({ key }) => formatName(key)), lines, evaluated, runs };
}

/** Any change of the scenario rolls the dice again, as a shift does in the simulator. */
const byChance = (scenario, oneIn) => (fnv1a(JSON.stringify(scenario)) >>> 8) % oneIn === 0;

describe('sorting failures into findings', () => {
  it('should list each failure of a run, with the faults that reruns show it to need', async () => {
    const { names, findings, lines, runs } = await search((has) => [
      has(REPLY) && STALE,
      has(IDLE) && has('kill:all') && 'invariants: paid once',
    ]);
    assert.deepEqual(names, [`${STALE} under ${REPLY}`, `invariants: paid once under kill and ${IDLE}`]);
    assert.ok(findings.every(({ isProved }) => isProved));
    assert.deepEqual(listPlannedKinds(findings[0].witness.scenario), [DELAY, REPLY]);
    assert.match(lines[0], /^failure: linearizable: stale read \(seed 1, after [\d.]+ s\)$/);
    assert.ok(lines.includes(`symptom: ${names[0]}`));
    assert.equal(runs, 60);
  });

  it('should find nothing, and change or repeat no run, if nothing fails', async () => {
    const { names, evaluated } = await search(() => []);
    assert.deepEqual([names, evaluated], [[], Array(60).fill(ALL)]);
  });

  it('should tell one name apart by unrelated faults, but not by faults that overlap', async () => {
    const under = async (...kinds) => (await search((has) => [kinds.some(has) && STALE])).names.sort();
    assert.deepEqual(await under(IDLE, COMMIT), [`${STALE} under ${COMMIT}`, `${STALE} under ${IDLE}`]);
    assert.deepEqual(await under(REPLY, COMMIT), [`${STALE} under ${COMMIT} or ${REPLY}`]);
    assert.deepEqual(await under(IDLE, COMMIT, 'pause:one'), [
      `${STALE} under pause or ${COMMIT} or ${IDLE}`,
    ]);
  });

  it('should count a crash at one place once, whichever fault leads there', async () => {
    const { names } = await search((has) => [(has(IDLE) || has('kill:one')) && CRASH]);
    assert.deepEqual(names, [`${CRASH} under kill or ${IDLE}`]);
  });

  it('should blame no fault for a race that delays widen, or that comes by chance', async () => {
    assert.deepEqual((await search((has) => [has(DELAY) && STALE])).names, [`${STALE} without faults`]);
    const all = [];
    for (let firstSeed = 1; firstSeed < 1000; firstSeed += 100) {
      const { names } = await search((_, scenario) => [byChance(scenario, 4) && STALE], {
        firstSeed,
        runs: 100,
      });
      assert.equal(names.length, 1);
      all.push(...names);
    }
    assert.ok(all.filter((name) => name === `${STALE} without faults`).length >= 8, all.join());
  });

  it('should not say "without faults" of a failure that needs lost messages', async () => {
    const draw = (seed) => createScenario(seed, ALL, { loss: 0.1 });
    assert.deepEqual((await search((_, { settings }) => [settings.loss > 0 && STALE], { draw })).names, [
      STALE,
    ]);
    assert.deepEqual((await search(() => [STALE], { draw })).names, [`${STALE} without faults`]);
  });

  it('should list problems of one check that come together as one finding, but each invariant alone', async () => {
    const cycles = ['isolation: G-single', 'isolation: lost update', 'isolation: G2-item'];
    const { groups } = await search((_, { seed }) => (byChance(seed, 3) ? cycles : cycles.slice(0, 1)));
    assert.deepEqual(
      groups.map((group) => group.map(({ key }) => formatFailure(key)).sort()),
      [cycles.toSorted()],
    );
    assert.equal((await search(() => ['invariants: a', 'invariants: b'])).names.length, 2);
    assert.equal((await search((has) => [cycles[0], has(IDLE) && cycles[1]])).names.length, 2);
  });

  it('should not list a failure without faults under one that has always had some', () => {
    const LOST = 'linearizable: lost write';
    const triage = new Triage({ families: [statements] });
    for (const [seed, names] of [[STALE, LOST], [STALE], [STALE], [LOST]].entries()) {
      const faultKinds = names[0] === STALE ? [IDLE] : [];
      const failure = { kind: 'linearizable', summary: '' };
      triage.add(createScenario(String(seed), faultKinds), { failure, symptoms: { names }, faultKinds });
    }
    const groups = groupSymptoms(triage.symptoms, triage.runCount);
    assert.deepEqual(groups.map(({ members }) => formatName(members[0].symptom.key)).sort(), [
      `${LOST} without faults`,
      `${STALE} under ${IDLE}`,
    ]);
  });

  it('should mostly avoid the fault of a finding, and so reach what it hides', async () => {
    const { names, evaluated } = await search((has) => [has(IDLE) ? CRASH : has(COMMIT) && STALE], {
      runs: 120,
    });
    assert.deepEqual(names, [`${CRASH} under ${IDLE}`, `${STALE} under ${COMMIT}`]);
    const withIdle = evaluated.slice(-90).filter((kinds) => kinds.includes(IDLE)).length;
    assert.ok(withIdle > 10 && withIdle < 45, String(withIdle));
  });

  it('should uncover the failures at which a run would stop next, and give up if there are none', async () => {
    const chain = [STALE, 'linearizable: lost write', CRASH];
    const stopAtFirst =
      (names) =>
      (has, { known = [] }) => [has(REPLY) && names.find((name) => !known.includes(name))];
    const { groups } = await search(stopAtFirst(chain));
    assert.deepEqual(
      groups
        .flat()
        .map(({ key }) => formatFailure(key))
        .sort(),
      chain.toSorted(),
    );
    const listed = [];
    await search((has, scenario) => (listed.push(scenario.known), stopAtFirst([STALE])(has, scenario)), {
      runs: 300,
    });
    assert.equal(listed.filter(Boolean).length, 20);
  });

  it('should list a known failure only for runs that lack its faults', async () => {
    const draw = (seed) => withKnownFailures(createScenario(seed), [`${STALE} under ${REPLY}`]);
    assert.deepEqual((await search((has) => [has(REPLY) && STALE], { draw })).names, []);
    const { names } = await search((has) => [(has(REPLY) || has(IDLE)) && STALE], { draw });
    assert.deepEqual(names, [`${STALE} under ${IDLE}`]);
  });

  it('should take the faults that all runs had, on real clusters and when reruns have had their share', async () => {
    for (const request of [{ fitsBudget: () => true }, { budgetMs: 0 }]) {
      const { findings, evaluated } = await search((has) => [has(REPLY) && STALE], request);
      assert.deepEqual(
        findings.map(({ needs, isProved }) => ({ needs, isProved })),
        [{ needs: [REPLY], isProved: false }],
      );
      assert.equal(evaluated.length, 60);
    }
  });
});
