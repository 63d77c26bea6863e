/**
 * Kills and restarts nodes in rounds: the next nodes each time, or the same again. Restart storms and rolling
 * restarts consist of such rounds. Confirmed by each round: the nodes do not answer, and later do.
 */
import type { Confirmation } from '../../harness/cluster/fault.ts';
import { probeHealth, ANSWER_MS } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import {
  confirmAnswering,
  eventually,
  isDown,
  maskedBecause,
  observeNode,
  RECOVERY_MS,
  type Observation,
} from '../common/confirm.ts';
import type { FlapCycle } from '../common/flapping.ts';
import { ALIVE, createOutage, isInOutage } from '../common/outage.ts';
import { RepeatingFault } from '../common/repeating-fault.ts';

const ROUNDS_TO_CONFIRM = 2;
const CONFIRM_MS = 20_000;
const EMPTY_ROUND_MS = 20;

export interface RestartPlan {
  /** The nodes of each round. The list repeats. */
  readonly groups: readonly (readonly NodeId[])[];
  /** For each round, how long its nodes are down, and how long all nodes are up afterwards. */
  readonly beats: readonly FlapCycle[];
  readonly restart?: (node: NodeId) => Promise<void>;
  /** Undoes what `restart` has changed, when the rounds are over. */
  readonly revert?: () => Promise<void>;
}

export class RestartRounds extends RepeatingFault<RestartPlan> {
  readonly #outage = createOutage(this.ledger);
  #roundsBegun = 0;
  /** Rounds whose nodes were seen to go down and to come back. */
  #confirmedRounds = 0;
  /** Rounds in which at least one killed node could be observed despite other faults. */
  #observedRounds = 0;
  /** The latest rounds in a row whose nodes were all held down by other faults. */
  #emptyRounds = 0;

  protected async confirm(): Promise<Confirmation> {
    // Stops waiting if other faults hold all nodes down, because the nemesis may be unable to heal them meanwhile.
    const areAllHeldDown = (): boolean => this.#emptyRounds >= this.plan.groups.length;
    await this.loop.waitUntil(
      CONFIRM_MS,
      () => this.#confirmedRounds >= ROUNDS_TO_CONFIRM || areAllHeldDown(),
    );
    if (this.loop.failure !== undefined) return this.loop.failure;
    const evidence = `${this.#confirmedRounds} times down and back`;
    if (this.#observedRounds === 0) return maskedBecause(`${evidence}: other faults have the nodes`);
    return { confirmed: this.#confirmedRounds > 0, evidence };
  }

  /** Restarts the nodes that did not come back in the last round. */
  protected async restore(): Promise<Confirmation> {
    const { groups, restart, revert } = this.plan;
    await this.#outage.end(groups.flat(), restart);
    await revert?.();
    return confirmAnswering([...new Set(groups.flat())], this.ledger);
  }

  /** Whether the node answers. Undefined if another fault has killed it, slowed it, or broken its disk. */
  #isBack(node: NodeId): Promise<Observation> {
    const { cluster } = this.ledger;
    if (isInOutage(node, this.ledger)) return Promise.resolve(undefined);
    const answers = (): Promise<boolean> => probeHealth(cluster, node, ANSWER_MS);
    const probe = async (): Promise<Observation> =>
      (await eventually(cluster.time, RECOVERY_MS, answers)) || undefined;
    return observeNode(node, this.ledger, probe);
  }

  /** One round. Nodes that another fault holds down are left out. */
  protected async step(): Promise<void> {
    const { groups, beats, restart } = this.plan;
    const { cluster } = this.ledger;
    const round = this.#roundsBegun++;
    const { onMs, offMs } = beats[round % beats.length];
    const victims = (groups.at(round % groups.length) ?? []).filter((node) => !isInOutage(node, this.ledger));
    this.#emptyRounds = victims.length === 0 ? this.#emptyRounds + 1 : 0;
    if (this.#emptyRounds > 0) {
      await this.loop.pause(EMPTY_ROUND_MS);
      return;
    }
    await this.#outage.begin(victims, ALIVE, (node) => cluster.kill(node));
    const down = await Promise.all(victims.map((node) => isDown(node, cluster)));
    await this.loop.pause(onMs);
    await this.#outage.end(victims, restart);
    const back = await Promise.all(victims.map((node) => this.#isBack(node)));
    const observed = back.filter((observation) => observation !== undefined);
    if (observed.length > 0) this.#observedRounds++;
    if (observed.length > 0 && [...down, ...observed].every(Boolean)) this.#confirmedRounds++;
    await this.loop.pause(offMs);
  }
}
