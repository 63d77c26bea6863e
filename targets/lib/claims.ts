/**
 * Claims, needs and variants that several targets share. A claim is a property that a target promises, except under
 * faults that no algorithm survives. A need is an event, such as a retry, that must happen in a run to test a claim.
 *
 * A claim with a need has a companion without it, which says what a run without the event still shows. A violation is
 * blamed on the claims whose needs are met, so a need must detect its event even in a system that handles it wrongly.
 */
import type { LogEntry } from '../../harness/history/checker.ts';
import type { Operation } from '../../harness/history/operation.ts';
import { canonical } from '../../harness/base/json.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import type { Claim, Happenings, Need } from '../../harness/run/target/claim.ts';
import type { Variant } from '../../harness/run/target/target.ts';

/** Faults that restore an old disk or delete synced data. Every safety property depends on that data. */
const LOSES_SYNCED_DATA = ['files'];

/** A safety property. It holds under every fault that leaves synced data on disk. */
export function safe(property: string, checker: string, ...needs: readonly Need[]): Claim {
  return { property, checker, under: { except: LOSES_SYNCED_DATA }, needs };
}

export function narrowTo(kinds: readonly string[], claim: Claim): Claim {
  return { ...claim, violatedBy: kinds };
}

export function logged({ logs }: Happenings, event: string): LogEntry[] {
  return Object.values(logs).flatMap((log) => log.filter((entry) => entry.event === event));
}

export function succeeded({ history }: Happenings, f: string): Operation[] {
  return history.filter((entry) => entry.type === 'ok' && entry.f === f);
}

export function checked({ checks }: Happenings, checker: string): Happenings['checks'][number] | undefined {
  return checks.find((check) => check.checker === checker);
}

export const CHANGE_MEMBERS = 'add membership to --nemesis, or run longer';

/** The need of claims that the checker `placement` tests: the list of members changed. */
export const membersChanged: Need = {
  unmet: 'the run never added or removed a node',
  remedy: CHANGE_MEMBERS,
  isMet: (run) => new Set(logged(run, 'placement').map(({ members }) => canonical(members))).size > 1,
};

/**
 * The need that data moved while clients worked. Nodes log `moved` when data has arrived, and `move-met` when a
 * client's request overlaps a move. Both name the `epoch` of the move, so no clocks are compared.
 */
export function dataMoved(remedy: string): Need {
  return {
    unmet: 'the run never moved data during a request',
    remedy,
    isMet(run) {
      const met = new Set(logged(run, 'move-met').map(({ epoch }) => epoch));
      return logged(run, 'moved').some(({ epoch, keys }) => keys !== 0 && met.has(epoch));
    },
  };
}

/**
 * The claim that no node fails. It excludes disk faults, because a node stops on purpose if it cannot trust its disk.
 */
export const noNodeFails: Claim = {
  property: 'no node fails',
  checker: 'log-patterns',
  under: { except: ['disk', 'bit-flip', 'descriptors', ...LOSES_SYNCED_DATA] },
};

/** The claim of progress. It excludes faults that damage files, because a node with damaged files stays down. */
export function progressOf(healthyPart: 'majority' | 'cluster'): Claim {
  return {
    property: `progress of a healthy ${healthyPart}`,
    checker: 'progress',
    under: { except: ['bit-flip', ...LOSES_SYNCED_DATA] },
  };
}

/**
 * Creates entries of `variants` from the modules of these names in `broken/` beside the target.
 *
 * @example variants: variantsBeside(import.meta.url, { 'early-ack': ['A leader answers too early.', 'linearizable'] })
 */
export function variantsBeside(
  target: string,
  variants: Readonly<Record<string, readonly [mistake: string, caughtBy: string]>>,
): Record<string, Variant> {
  const entries = Object.entries(variants).map(([name, [mistake, caughtBy]]): [string, Variant] => [
    name,
    { nodeModule: moduleBeside(target, `./broken/${name}`), mistake, caughtBy },
  ]);
  return Object.fromEntries(entries);
}
