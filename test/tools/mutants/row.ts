/**
 * The rows to measure. Each is a target, or one of its variants, on a runtime. Options select some of them.
 */
import { UsageError } from '../../../harness/base/errors.ts';
import type { Target, Variant } from '../../../harness/run/target/target.ts';

export const RUNTIMES = ['sim', 'docker'] as const;

export type RowRuntime = (typeof RUNTIMES)[number];

/** Stands for the correct target in the place of a variant's name. */
export const CORRECT = 'correct';

export interface RowName {
  readonly target: string;
  /** Name of the variant, or CORRECT. */
  readonly variant: string;
  readonly runtime: RowRuntime;
}

export interface Row {
  readonly target: Target;
  /** The variant. Absent for the correct target. */
  readonly broken?: Variant & { readonly name: string };
  readonly runtime: RowRuntime;
}

/** An absent field selects everything. */
export interface Choice {
  readonly targets?: readonly string[];
  readonly only?: readonly string[];
  readonly runtimes?: readonly string[];
}

export function nameOf({ target, broken, runtime }: Row): RowName {
  return { target: target.name, variant: broken?.name ?? CORRECT, runtime };
}

export function isSameRow(a: RowName, b: RowName): boolean {
  return a.target === b.target && a.variant === b.variant && a.runtime === b.runtime;
}

/**
 * The selected rows. Simulations come first, because they take minutes and containers take hours. Throws a UsageError
 * that lists the known names if a name is unknown.
 */
export function chooseRows(registered: readonly Target[], { targets, only, runtimes }: Choice): Row[] {
  requireNames(
    '--target',
    'target',
    targets,
    registered.map(({ name }) => name),
  );
  requireNames('--runtime', 'runtime', runtimes, RUNTIMES);
  const chosen = registered.filter(({ name }) => targets?.includes(name) ?? true);
  requireNames('--only', `variant of ${chosen.map(({ name }) => name).join(', ')}`, only, [
    ...new Set(chosen.flatMap(variantNames)),
  ]);
  return RUNTIMES.filter((runtime) => runtimes?.includes(runtime) ?? true).flatMap((runtime) =>
    chosen.flatMap((target) => rowsOf(target, runtime).filter((row) => isAmong(only, row))),
  );
}

/** The correct target comes last. */
function rowsOf(target: Target, runtime: RowRuntime): Row[] {
  const broken = Object.entries(target.variants ?? {}).map(([name, variant]) => ({
    target,
    broken: { ...variant, name },
    runtime,
  }));
  return [...broken, { target, runtime }];
}

function variantNames(target: Target): string[] {
  return rowsOf(target, 'sim').map((row) => nameOf(row).variant);
}

function isAmong(only: Choice['only'], row: Row): boolean {
  return only?.includes(nameOf(row).variant) ?? true;
}

/** Throws a UsageError that lists the known names if one of `named` is unknown. */
export function requireNames(
  option: string,
  what: string,
  named: readonly string[] | undefined,
  known: readonly string[],
): void {
  const wrong = named?.find((name) => !known.includes(name));
  if (wrong === undefined) return;
  throw new UsageError(`${option}: there is no ${what} called "${wrong}"; there are ${known.join(', ')}`);
}
