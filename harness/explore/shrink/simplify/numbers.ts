/**
 * The pass for the numbers in the values and keys of operations: writes of 731 and 94 become writes of 2 and 1.
 * Different numbers stay different and keep their order, because checkers tell writes apart by their values.
 */
import type { Json } from '../../../base/json.ts';
import type { ScheduledOperation } from '../../../run/operations.ts';
import { listLeaves } from '../size.ts';
import { type Pass, mapNumbers } from './pass.ts';

const FIRST_NUMBER = { value: 1, key: 0 };

export const smallNumbers: Pass = function* (scenario) {
  const { operations } = scenario;
  if (operations === undefined) return;
  const values = operations.map(({ value }) => value);
  const keys = operations.map(({ key }) => key ?? null);
  const renumberValue = createRenumbering(values, FIRST_NUMBER.value);
  const renumberKey = createRenumbering(keys, FIRST_NUMBER.key);
  const withSmallKey = (operation: ScheduledOperation): ScheduledOperation =>
    operation.key === undefined ? operation : { ...operation, key: renumberKey(operation.key) };
  const withSmallValues = operations.map((operation) => ({
    ...operation,
    value: renumberValue(operation.value),
  }));
  yield { scenario: { ...scenario, operations: withSmallValues.map(withSmallKey) } };
  yield { scenario: { ...scenario, operations: withSmallValues } };
  yield { scenario: { ...scenario, operations: operations.map(withSmallKey) } };
};

/** Returns a function that replaces each non-negative integer of these values by its rank. A 0 stays 0. */
function createRenumbering(values: readonly Json[], firstNumber: number): (value: Json) => Json {
  const numbers = listLeaves(values).filter((leaf) => typeof leaf === 'number');
  const ascending = [...new Set(numbers)]
    .filter((number) => Number.isInteger(number) && number >= 0)
    .sort((a, b) => a - b);
  const firstRank = ascending[0] === 0 ? 0 : firstNumber;
  const ranks = new Map(ascending.map((number, index) => [number, firstRank + index]));
  return (value) => mapNumbers(value, (number) => ranks.get(number) ?? number);
}
