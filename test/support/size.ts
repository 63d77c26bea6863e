/**
 * The size of a test: quick in `npm test` and in CI, and full in `npm run test:all` and with `npx mocha <file>`.
 * test/tools/groups/run.ts sets the variable.
 */
export const SIZE_VARIABLE = 'SPLITBRAIN_TEST_SIZE';

/** A test or suite with this in its title runs only at full size. */
export const FULL_TAG = '@full';

/** Picks a count, or a list of seeds or cases. */
export function sized<T>(sizes: { readonly quick: T; readonly full: T }): T {
  return process.env[SIZE_VARIABLE] === 'quick' ? sizes.quick : sizes.full;
}
