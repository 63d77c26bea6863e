/**
 * Chooses the faults for tests in containers. A simulated search draws other faults for each of its hundred runs, but a
 * test in containers is a single run. So each test has the default faults of `splitbrain test` and two more families in
 * turn. Then a mistake that needs wrong clocks or a hunted leader meets them in one of the first tries.
 */
import { listUsableFamilies } from '../../../harness/run/script/nemesis-spec.ts';
import type { Target } from '../../../harness/run/target/target.ts';
import { isClaimed } from '../../../harness/run/checks/claims.ts';
import type { FaultFamily } from '../../../harness/cluster/fault.ts';
import type { Runtime } from '../../../harness/cluster/cluster.ts';

/** The default of `--nemesis`. */
const ALWAYS = ['partition', 'kill', 'pause'];
/** In this order. Most mistakes that need a special fault need a strategy or a clock fault, so these come first. */
const BY_TURNS = [
  'hunt',
  'clock',
  'scenario',
  'slow-link',
  'membership',
  'packets',
  'restart-storm',
  'clients',
];
const TURNS = 2;

/**
 * The fault families of the nth try, counted from 1. Only families that the runtime supports and the target offers, and
 * under which the target makes all its claims.
 */
export function faultsOfTry(
  target: Target,
  nth: number,
  families: readonly FaultFamily[],
  runtime: Pick<Runtime, 'abilities'>,
): string[] {
  const fit = new Set(
    listUsableFamilies(families, runtime, target)
      .map(({ name }) => name)
      .filter((name) => target.claims.every((claim) => isClaimed(claim, [name]))),
  );
  const turns = BY_TURNS.filter((name) => fit.has(name));
  const first = (nth - 1) * TURNS;
  const taken = turns.length <= TURNS ? turns : [0, 1].map((at) => turns[(first + at) % turns.length]);
  return [...ALWAYS.filter((name) => fit.has(name)), ...taken];
}
