/**
 * Builds the families whose nodes die at once (kill, power, memory) and are restarted later with their old disk.
 * Confirmed when the runtime says that the node is down and its client port does not answer. Each cause of death is a
 * family of its own, so that such faults can overlap.
 */
import type { Ability } from '../../harness/cluster/abilities.ts';
import type { NodeState } from '../../harness/cluster/cluster.ts';
import type { Confirmation, FaultEffect, FaultFamily } from '../../harness/cluster/fault.ts';
import type { FullCluster } from '../../harness/cluster/full-cluster.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED_KINDS, drawNodes, NODES } from '../common/aim.ts';
import { confirmAnswering, confirmEach, isDown } from '../common/confirm.ts';
import { defineNodeFamily, inState } from '../common/family.ts';
import { createOutage } from '../common/outage.ts';

export interface Crash {
  readonly name: string;
  readonly summary: string;
  readonly needs: readonly Ability[];
  /** Completes the sentence "n1 was …", such as `killed`. */
  readonly word: string;
  readonly by?: NonNullable<FaultEffect['by']>;
  readonly states: readonly NodeState[];
  /** Calls `isDead` as soon as the node is down, if it has more to do after that. */
  readonly die: (node: NodeId, cluster: FullCluster, isDead?: () => void) => Promise<void>;
  /** Probes what else the death of these nodes must have done. Undefined if this cluster has no such probe. */
  readonly aftermath?: (died: readonly NodeId[], cluster: FullCluster) => Promise<Confirmation> | undefined;
  /** Errors that nodes may log before they die; see `Fault.errors`. */
  readonly errors?: readonly string[];
}

export function crashFamily({ word, by, die, aftermath, errors, ...family }: Crash): FaultFamily {
  return defineNodeFamily({
    ...AIMED_KINDS,
    ...family,
    parameters: NODES,
    draw: drawNodes,

    strike(nodes, _, ledger) {
      const { cluster } = ledger;
      const outage = createOutage(ledger);
      const died: NodeId[] = [];
      return {
        ...inState(nodes, word, { stops: true, ...(by && { by }) }),
        ...(errors === undefined ? {} : { errors }),
        inject: (holds) =>
          outage.begin(nodes, family.states, (node) => {
            died.push(node);
            return die(node, cluster, holds);
          }),
        confirm() {
          const down = confirmEach(nodes, 'down', (node) => isDown(node, cluster));
          const aftermathSeen = aftermath?.(died, cluster);
          return aftermathSeen === undefined
            ? down
            : Promise.all([down, aftermathSeen]).then(combineWithAftermath);
        },
        async heal() {
          await outage.end(nodes);
          return confirmAnswering(nodes, ledger);
        },
      };
    },
  });
}

/** A masked aftermath masks the whole fault, because the crash alone is only a kill. */
function combineWithAftermath([down, aftermathSeen]: readonly [Confirmation, Confirmation]): Confirmation {
  return {
    ...(down.confirmed ? aftermathSeen : down),
    evidence: `${down.evidence}; ${aftermathSeen.evidence}`,
  };
}
