/** Shrinking passes for what a search has drawn for the program and its clients, such as options and rare paths. */
import { isScenario, type Scenario } from '../../../run/repro/scenario.ts';
import { choicesOf } from '../size.ts';
import { withoutParts, type Pass } from './pass.ts';

const RARE_PATHS = [0.1, 0.25, 0.5];

/** Removes each optional object of the scenario, or some of its entries. */
export const fewerChoices: Pass = function* (scenario) {
  for (const [field, choices] of choicesOf(scenario)) {
    const others = Object.entries(scenario).filter(([name]) => name !== field);
    const without = Object.fromEntries(others) as unknown as Scenario;
    yield { scenario: without };
    for (const { kept } of withoutParts(Object.entries(choices), [], Infinity)) {
      const fewer = { ...scenario, [field]: Object.fromEntries(kept) };
      // Some entries are required. Without one, the run might still fail, but its repro could not be read.
      if (kept.length > 0 && isScenario({ ...fewer, operations: [], faults: [] })) yield { scenario: fewer };
    }
  }
};

/** Closes all rare paths, or some: a smaller share opens some of the same points. */
export const fewerRarePaths: Pass = function* (scenario) {
  const { rarePaths, ...without } = scenario;
  if (rarePaths === undefined) return;
  yield { scenario: without };
  for (const share of RARE_PATHS) yield { scenario: { ...scenario, rarePaths: share } };
};

/**
 * Sets the target's limits to their least values, all at once and then one by one, because fewer operations reach a
 * smaller limit. A limit that was not drawn makes the scenario larger, so half of the operations go in the same step.
 */
export const smallerLimits: Pass = function* (scenario, _from, { ranges }) {
  const { options = {}, operations = [] } = scenario;
  const limits = Object.entries(ranges?.[scenario.workload] ?? {}).flatMap(([name, range]) =>
    'least' in range && options[name] !== range.least ? [[name, range.least] as const] : [],
  );
  const half = Math.floor(operations.length / 2);
  for (const chosen of [...(limits.length > 1 ? [limits] : []), ...limits.map((limit) => [limit])]) {
    const limited = { ...scenario, options: { ...options, ...Object.fromEntries(chosen) } };
    if (half > 0)
      for (const kept of [operations.slice(half), operations.slice(0, half)])
        yield { scenario: { ...limited, operations: kept } };
    yield { scenario: limited };
  }
};
