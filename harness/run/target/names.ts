/**
 * Types that check the names of faults and checkers where a user writes them out. A value of the type `string` passes,
 * and load-target.ts checks it before a run.
 *
 * The harness may not import the registries, so their names are listed here. A test compares the lists with them.
 */
import type { STANDARD_CHECKER_NAMES } from '../../history/checker.ts';
import type { SEARCH_NAMES } from '../../history/external/run-traits.ts';

// prettier-ignore
export const FAULT_NAMES = [
  'partition', 'kill', 'pause', 'slow-link', 'packets', 'connections', 'clients', 'clock', 'disk', 'bit-flip', 'files',
  'slow-node', 'processor', 'descriptors', 'memory', 'power', 'crash-point', 'restart-storm', 'hunt', 'scenario',
  'membership', 'terminate', 'statements', 'steps', 'outage', 'offline', 'maintenance',
] as const;

type FaultName = (typeof FAULT_NAMES)[number];

export type StandardCheckerName = (typeof STANDARD_CHECKER_NAMES | typeof SEARCH_NAMES)[number];

/** The given name if it is known. Otherwise the known names, which the compiler then offers. */
export type Among<Given extends string, Known extends string> = string extends Given
  ? Given
  : Given extends Known
    ? Given
    : NoInfer<Known>;

/**
 * A text as after `--nemesis`, or else what the compiler should say is expected. With `MayBeOwn`, a name may be that of
 * the user's own family, so only a misspelt stock name is wrong.
 */
export type Faults<Given extends string, MayBeOwn = false> = Given extends unknown
  ? [Wrong<FamiliesIn<Given>, MayBeOwn>] extends [never]
    ? Given
    : NoInfer<
        Given extends FamiliesIn<Given>
          ? FaultName
          : `there is no fault ${Wrong<FamiliesIn<Given>, MayBeOwn>}`
      >
  : never;

/** Fault types as `--nemesis` takes them, such as `partition,kill`, or a list of such strings. */
export type EachFaults<Given> = Given extends string
  ? Faults<Given>
  : Given extends readonly string[]
    ? readonly Faults<Given[number]>[]
    : string | readonly string[];

type FamiliesIn<Text extends string> = Text extends `${infer First},${infer Rest}`
  ? FamiliesIn<First> | FamiliesIn<Rest>
  : Text extends `${infer Family}:${string}`
    ? Family
    : Text;

type Wrong<Name extends string, MayBeOwn> = Name extends FaultName | 'none'
  ? never
  : // A record over `string`, or over a pattern such as `k${string}`, requires no field.
    Partial<Record<Name, unknown>> extends Record<Name, unknown>
    ? never
    : [MayBeOwn, Shortened<Name> & Shortened<FaultName>] extends [true, never]
      ? never
      : Name;

/** The word, also without any one of its letters. Two words share one of these if they differ by a slip of the hand. */
type Shortened<Word extends string> = Word extends `${infer First}${infer Rest}`
  ? Rest | `${First}${Shortened<Rest>}`
  : Word;
