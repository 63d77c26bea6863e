/** Strikes a single node in one of several ways, for faults that strike again and again. */
import type { Condition } from '../../harness/cluster/condition.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { probeHealth } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { confirmEach, isDown } from '../common/confirm.ts';
import { ALIVE, createOutage } from '../common/outage.ts';
import { Cuts } from '../common/leaders.ts';
import { isolate } from '../network/partition-shapes.ts';
import { confirmSilence } from '../network/partition.ts';

export interface Strike {
  begin(): Promise<void>;
  confirm(): Promise<Confirmation>;
  /** Called when another node has taken over from the struck one. */
  replacedBy?(successor: NodeId): Promise<void>;
  /** Ends the strike. Calling it twice is safe. */
  release(): Promise<void>;
}

const SILENCE_MS = 250;
/** Longer than it takes to elect a leader and to notice it, so that its first messages are still on their way. */
const OVERHEARD_MS = 100;

function crash(node: NodeId, ledger: FaultLedger): Strike {
  const { cluster } = ledger;
  const outage = createOutage(ledger);
  return {
    begin: () => outage.begin([node], ALIVE, () => cluster.kill(node)),
    confirm: () => confirmEach([node], `down, ${node}`, () => isDown(node, cluster)),
    release: () => outage.end([node]),
  };
}

function isolation(node: NodeId, ledger: FaultLedger): Strike {
  const links = isolate(node, ledger.cluster.nodes);
  return {
    begin: () => ledger.cut(links),
    confirm: () => confirmSilence(links, ledger),
    release: () => ledger.uncut(links),
  };
}

/** No node hears this one. It hears the others late, and its successor not at all. */
function overhearing(node: NodeId, ledger: FaultLedger): Strike {
  const links = isolate(node, ledger.cluster.nodes);
  const sent = links.filter(({ from }) => from === node);
  const heard = links.filter(({ to }) => to === node);
  const delay: Condition = { of: 'links', links: heard, shape: { delayMs: OVERHEARD_MS } };
  const cuts = new Cuts(ledger);
  return {
    async begin() {
      await cuts.make(sent);
      await ledger.impose(delay);
    },
    confirm: () => confirmSilence(sent, ledger),
    replacedBy: (successor) => cuts.make(heard.filter(({ from }) => from === successor)),
    async release() {
      await cuts.healAll();
      await ledger.lift(delay);
    },
  };
}

function freeze(node: NodeId, ledger: FaultLedger): Strike {
  const { cluster } = ledger;
  let isPaused = false;
  const isFrozen = async (): Promise<boolean> =>
    (await cluster.state(node)) === 'paused' && !(await probeHealth(cluster, node, SILENCE_MS));
  return {
    async begin() {
      if ((await cluster.state(node)) !== 'running') return;
      isPaused = true;
      ledger.strike(node);
      await cluster.pause(node);
    },
    confirm: () => confirmEach([node], `frozen, ${node}`, isFrozen),
    async release() {
      if (!isPaused) return;
      if ((await cluster.state(node)) === 'paused') await cluster.resume(node);
      isPaused = false;
      ledger.release(node);
    },
  };
}

export const STRIKES = { crash, isolate: isolation, pause: freeze, overhear: overhearing };
export type StrikeKind = keyof typeof STRIKES;
