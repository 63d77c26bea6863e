/**
 * Types that catch a misspelt name of a fault type or a checker at compile time, such as `nemesis: 'partiton,kill'`.
 * `defineTarget` and the configuration of suites use them. Each exported check takes the literal type that the user has
 * written, and evaluates to that same type if it is valid. Otherwise it evaluates to what is expected, so that the
 * compiler's error lists the known names. A plain `string` always passes, and is validated before the run.
 *
 * This layer may not import the registry of faults, so the names are listed here. A test compares the two.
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

/** The checkers that a claim may name although no workload lists them. */
export type StandardCheckerName = (typeof STANDARD_CHECKER_NAMES | typeof SEARCH_NAMES)[number];

export type CheckedName<Given extends string, Known extends string> = string extends Given
  ? Given
  : Given extends Known
    ? Given
    : NoInfer<Known>;

/**
 * Checks a text in the format of `--nemesis`, such as `partition,kill:leader`. With `AllowsCustom`, a name may belong
 * to a fault type that the user has defined, so only a near miss of a built-in name is an error.
 *
 * `Given extends unknown` checks each member of a union separately.
 */
export type CheckedFaults<Given extends string, AllowsCustom = false> = Given extends unknown
  ? [InvalidName<FaultNamesIn<Given>, AllowsCustom>] extends [never]
    ? Given
    : NoInfer<ExpectedFaults<Given, AllowsCustom>>
  : never;

/** For a single wrong name, the compiler offers all known names. For a longer text, it shows which name is wrong. */
type ExpectedFaults<Given extends string, AllowsCustom> =
  Given extends FaultNamesIn<Given>
    ? FaultName
    : `there is no fault ${InvalidName<FaultNamesIn<Given>, AllowsCustom>}`;

/** Fault types as `--nemesis` takes them, such as `partition,kill`, or a list of such strings. */
export type EachFaults<Given> = Given extends string
  ? CheckedFaults<Given>
  : Given extends readonly string[]
    ? readonly CheckedFaults<Given[number]>[]
    : string | readonly string[];

/** For `'partition,kill:leader'`, this is `'partition' | 'kill'`. */
type FaultNamesIn<Text extends string> = Text extends `${infer First},${infer Rest}`
  ? FaultNamesIn<First> | FaultNamesIn<Rest>
  : Text extends `${infer Family}:${string}`
    ? Family
    : Text;

/** `Name` if it is certainly wrong, and otherwise `never`. */
type InvalidName<Name extends string, AllowsCustom> = Name extends FaultName | 'none'
  ? never
  : IsLiteral<Name> extends false
    ? never
    : [AllowsCustom, ResemblesFaultName<Name>] extends [true, false]
      ? never
      : Name;

/** False for `string`, and for a pattern such as `k${string}`: a record with such keys requires no field. */
type IsLiteral<Name extends string> =
  Partial<Record<Name, unknown>> extends Record<Name, unknown> ? false : true;

/**
 * Whether one letter is missing, extra, wrong or swapped, compared to a built-in name. Dropping at most one letter from
 * each word then makes the two equal: `kll` and `kill` both give `kll`.
 */
type ResemblesFaultName<Name extends string> = [DropOneLetter<Name> & DropOneLetter<FaultName>] extends [
  never,
]
  ? false
  : true;

/** The word itself, and the word without any one of its letters. For `'abc'`, this is `'abc' | 'bc' | 'ac' | 'ab'`. */
type DropOneLetter<Word extends string> = Word extends `${infer First}${infer Rest}`
  ? Rest | `${First}${DropOneLetter<Rest>}`
  : Word;
