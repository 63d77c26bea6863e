/**
 * Decides which test files share a process. Timing has no say in that, because a file can leave something behind that
 * fails a later one, and such a failure must occur on every machine.
 *
 * Loading and optimising the tested code takes much of a unit test's time. So the files of one folder of test/unit,
 * such as `checkers`, run in batches. Every other file runs alone.
 */
const BATCH_FILES = 40;

const findArea = (file: string): string => /^test\/unit\/[^/]+\//.exec(file)?.[0] ?? file;

export function splitIntoBatches(files: readonly string[], size = BATCH_FILES): string[][] {
  return [...Map.groupBy(files, findArea).values()].flatMap((area) => [
    ...Map.groupBy(area, (_, index) => Math.floor(index / size)).values(),
  ]);
}
