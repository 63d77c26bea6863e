/**
 * Checks the option `--require-sometimes` of searches and suites against a scan of the program (program.ts). With that
 * option, a pass needs each named `sometimes(condition, name)` to be true in at least one run. A misspelled name could
 * never become true, so it is refused before the first run.
 */
import { UsageError, didYouMean } from '../../base/errors.ts';
import type { ScannedProgram } from './program.ts';

/**
 * The names of the `sometimes` assertions that must become true for a pass. Throws a UsageError if the option does not
 * fit the program.
 *
 * @param option the value of `--require-sometimes`: some names, or true for all assertions in the source
 */
export function listRequiredAssertions(program: ScannedProgram, option: true | readonly string[]): string[] {
  const sourceNames = program.assertions.filter(({ kind }) => kind === 'sometimes').map(({ name }) => name);
  if (option === true) {
    assertAllAreKnown(program, sourceNames);
    return sourceNames;
  }
  // The source of an external system is not scanned, so the names cannot be checked.
  if (program.isExternal !== true) assertNamesExist(option, sourceNames);
  return [...option];
}

function assertAllAreKnown({ isExternal, unnamed }: ScannedProgram, sourceNames: readonly string[]): void {
  if (isExternal === true)
    refuse('name the assertions, because an external system may not list those that it has not reached');
  if (unnamed.length > 0)
    refuse(
      `the call at ${unnamed[0]} computes its name; write a plain string there, or name the required assertions`,
    );
  if (sourceNames.length === 0)
    refuse("the node program has no sometimes(condition, 'name'); add one, or omit this option");
}

function assertNamesExist(names: readonly string[], sourceNames: readonly string[]): void {
  const unknownName = names.find((name) => !sourceNames.includes(name));
  if (unknownName === undefined) return;
  refuse(
    `the node program has no sometimes named "${unknownName}"${didYouMean(unknownName, sourceNames)}; ` +
      'give the name as the call has it, in a plain string',
  );
}

function refuse(reason: string): never {
  throw new UsageError(`--require-sometimes: ${reason}`);
}
