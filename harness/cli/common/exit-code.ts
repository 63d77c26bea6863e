import { EXIT } from '../../base/errors.ts';
import { type Validity, worst } from '../../history/checker.ts';

/** The exit code for several runs. A violation outranks a harness failure, which outranks an unknown verdict. */
export function toExitCode(
  verdicts: readonly Validity[],
  harnessFailed: boolean,
  signal?: AbortSignal,
): number {
  const validity = worst(verdicts);
  if (validity === false) return EXIT.invalid;
  // An interruption is not a failure of the harness: the verdict of the interrupted run is unknown.
  if (signal?.aborted) return EXIT.unknown;
  if (harnessFailed) return EXIT.harness;
  return validity === true ? EXIT.valid : EXIT.unknown;
}
