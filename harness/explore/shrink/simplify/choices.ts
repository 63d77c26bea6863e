/** The passes for a search's optional choices: the program's options, the clients' habits, and rare paths. */
import { type Scenario, isScenario } from '../../../repro/run/scenario.ts';
import { listOptionalObjects } from '../size.ts';
import { type Pass, withoutParts } from './pass.ts';

const RARE_PATH_SHARES = [0.1, 0.25, 0.5];

/** Removes each optional object of the scenario, such as `options` or `habits`, or else some of its entries. */
export const fewerChoices: Pass = function* (scenario) {
  for (const { field, value } of listOptionalObjects(scenario)) {
    const otherFields = Object.entries(scenario).filter(([name]) => name !== field);
    // The field is optional, so the scenario is complete without it.
    yield { scenario: Object.fromEntries(otherFields) as unknown as Scenario };
    for (const { kept } of withoutParts(Object.entries(value), [], Infinity)) {
      const candidate = { ...scenario, [field]: Object.fromEntries(kept) };
      if (kept.length > 0 && hasRequiredEntries(candidate)) yield { scenario: candidate };
    }
  }
};

/** An incomplete repro could not be read back. Operations and faults are left out to keep the validation fast. */
function hasRequiredEntries(candidate: Scenario): boolean {
  return isScenario({ ...candidate, operations: [], faults: [] });
}

/** Lowers the share of the program's calls of `rarely` that are enabled, which leaves a subset of the same calls. */
export const fewerRarePaths: Pass = function* (scenario) {
  const { rarePaths, ...withoutRarePaths } = scenario;
  if (rarePaths === undefined) return;
  yield { scenario: withoutRarePaths };
  for (const share of RARE_PATH_SHARES) yield { scenario: { ...scenario, rarePaths: share } };
};

/**
 * Sets the target's numeric options to their lowest values, all at once and then one by one. If a program takes a
 * snapshot after 2 entries and not after 100, for example, a bug in its snapshots needs far fewer operations.
 *
 * Adding an option makes a scenario larger, so the pass also offers each change with either half of the operations.
 */
export const smallerLimits: Pass = function* (scenario, _startCursor, { ranges }) {
  const { options = {}, operations = [] } = scenario;
  const lowestValues = Object.entries(ranges?.[scenario.workload] ?? {}).flatMap(([name, range]) =>
    'least' in range && options[name] !== range.least ? [[name, range.least] as const] : [],
  );
  const oneByOne = lowestValues.map((entry) => [entry]);
  const changes = lowestValues.length > 1 ? [lowestValues, ...oneByOne] : oneByOne;
  const middle = Math.floor(operations.length / 2);
  for (const change of changes) {
    const lowered = { ...scenario, options: { ...options, ...Object.fromEntries(change) } };
    if (middle > 0) {
      yield { scenario: { ...lowered, operations: operations.slice(middle) } };
      yield { scenario: { ...lowered, operations: operations.slice(0, middle) } };
    }
    yield { scenario: lowered };
  }
};
