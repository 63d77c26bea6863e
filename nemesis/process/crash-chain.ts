/**
 * A chain begins with a node that crashes right after one of its own events (harness/node/moments.ts). It continues
 * with what makes such a crash dangerous: a quick restart, the loss of the other copies, or a second crash.
 *
 * Chains wait in the background and repeat while the fault lasts. A waiting node counts as healthy. A crash at a moment
 * counts when the node has named the moment and the runtime has seen it down. Other crashes are confirmed like kills.
 */
import { createRandom } from '../../harness/base/random.ts';
import { Bell } from '../../harness/base/time.ts';
import type { Confirmation } from '../../harness/cluster/fault.ts';
import type { Ambush, MomentClass } from '../../harness/node/fault-state.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { confirmAnswering, eventually, isDown, maskedBecause } from '../common/confirm.ts';
import { drawWhole, perRun, type Range } from '../common/family.ts';
import { ALIVE, createOutage, noteStarting } from '../common/outage.ts';
import { RepeatingFault } from '../common/repeating-fault.ts';

const FIRST_CRASH_MS = 6000;
/** Time between two chains, in which clients write new data. */
const REST_MS: Range = [100, 900];
/** Mean time until a waiting node dies. */
const MEAN_MS = [10, 30, 100, 300];
/** How long a node that has just started may still die of the ambush for its start. */
const STARTED_MS = 30;
const DEATH_REPORT_MS = 2000;
const POLL_MS: Range = [10, 20];
const STEPS_SHOWN = 12;
export const EVERY_MOMENT: readonly MomentClass[] = ['answer', 'send', 'disk', 'compaction', 'point'];

export interface CrashTrigger {
  readonly on: readonly MomentClass[];
  readonly patienceMs: number;
  /** The node dies this many moments after the chosen one; default: at that one. */
  readonly later?: number;
  /** Mean time until a node dies; default: drawn. 0 takes the first such moment. */
  readonly meanMs?: number;
  readonly except?: readonly string[];
}

export interface ChainPlan {
  /** The nodes at which a chain may begin. */
  readonly nodes: readonly NodeId[];
  readonly seed: string;
  /** Whether nodes die as by a power failure. */
  readonly torn: boolean;
  /** One chain. Nodes that it leaves down are restarted afterwards. */
  readonly steps: (chain: CrashChain) => Promise<void>;
}

export type CrashKind = 'killed' | 'torn';
type Death = Readonly<{ node: NodeId; moment: string }>;

const usedMomentsOfRun = perRun(() => new Map<CrashKind, string[]>());

export class CrashChain extends RepeatingFault<ChainPlan> {
  readonly random = createRandom(this.plan.seed);
  readonly crashKind: CrashKind = this.plan.torn ? 'torn' : 'killed';
  readonly #outage = createOutage(this.ledger);
  readonly #down = new Set<NodeId>();
  readonly #victims = new Set<NodeId>();
  readonly #log: string[] = [];
  #confirmed = 0;
  #unconfirmed = 0;
  #currentSleep = new Bell();
  #isOver = false;

  /** The nodes at which a chain may begin now. With `prefersLeader`, only the leader, if it is one of them. */
  async candidates({ prefersLeader = false } = {}): Promise<readonly NodeId[]> {
    const leader = prefersLeader ? await this.ledger.leader() : undefined;
    const { nodes } = this.plan;
    return leader !== undefined && nodes.includes(leader) ? [leader] : nodes;
  }

  /** Waits until one of the candidates is healthy, because another fault may hold them all down. */
  async awaitCandidates(): Promise<readonly NodeId[]> {
    const { nodes } = this.plan;
    while (!this.#isOver && !this.ledger.healthy().some((node) => nodes.includes(node)))
      await this.pause(POLL_MS);
    return nodes;
  }

  /** The moments at which nodes of this run have died in the same way. The run's chains share the list. */
  get usedMoments(): string[] {
    return usedMomentsOfRun(this.ledger).getOrInsert(this.crashKind, []);
  }

  get members(): readonly NodeId[] {
    return this.ledger.members();
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The nodes that this chain holds down, in the order of their deaths. */
  get down(): NodeId[] {
    return [...this.#down];
  }

  async pause(range: Range): Promise<void> {
    await this.#sleepUnlessOver(drawWhole(this.random, range), new Bell());
  }

  /** Waits until one of these nodes has died at a moment, and returns it. Undefined if none has. */
  async crashOne(nodes: readonly NodeId[], trigger: CrashTrigger): Promise<NodeId | undefined> {
    const death =
      (await this.awaitCrash(nodes, trigger)) ??
      (await this.awaitCrash(nodes, { on: EVERY_MOMENT, patienceMs: 1000 }));
    return death?.node;
  }

  /** Like `crashOne`, but does not fall back to other moments when `patienceMs` has passed. */
  async awaitCrash(among: readonly NodeId[], trigger: CrashTrigger): Promise<Death | undefined> {
    if (this.#isOver) return undefined;
    const { crashes } = this.ledger.cluster;
    const nodes = this.ledger.healthy().filter((node) => among.includes(node));
    // The mean grows with the number of nodes, or one of them would always crash before a rare moment comes.
    const meanMs = trigger.meanMs ?? this.random.pick(MEAN_MS) * nodes.length;
    const except = trigger.except && { except: [...trigger.except] };
    const ambushes = nodes.map((node) => ({
      node,
      ambush: { ...this.#createAmbush({ on: trigger.on, meanMs, later: trigger.later ?? 0 }), ...except },
    }));
    const deaths = new Map<NodeId, string>();
    const bell = new Bell();
    try {
      await Promise.all(
        ambushes.map(({ node, ambush }) =>
          crashes.ambush(node, ambush, (moment) => {
            deaths.set(node, moment);
            bell.ring();
          }),
        ),
      );
      await this.#sleepUnlessOver(trigger.patienceMs, bell);
    } finally {
      await Promise.all(ambushes.map(({ node, ambush }) => crashes.callOff(node, ambush)));
    }
    // These nodes have killed themselves, so only their outage is left to record.
    await this.#holdDown([...deaths.keys()], () => Promise.resolve());
    for (const [node, moment] of deaths) this.#recordCrash(`${node} died just after it ${moment}`);
    return [...deaths].map(([node, moment]) => ({ node, moment })).at(0);
  }

  async takeDown(nodes: readonly NodeId[]): Promise<void> {
    if (nodes.length === 0) return;
    const { cluster } = this.ledger;
    const { torn } = this.plan;
    await this.#holdDown(nodes, (node) => (torn ? cluster.power.cut(node) : cluster.kill(node)));
    const down = await Promise.all(nodes.map((node) => isDown(node, cluster)));
    const text = `${nodes.join(' ')} ${torn ? 'lost power' : 'died'} with it`;
    this.#recordCrash(text, { isSeen: down.includes(true) });
  }

  /** Restarts these nodes. Each dies again while it recovers, `crashes` times at most. */
  async restart(nodes: readonly NodeId[], { crashes = 0 } = {}): Promise<void> {
    if (this.#isOver || nodes.length === 0) return;
    await this.#endOutage(nodes, async (node) => {
      for (let crash = 0; crash < crashes; crash++) if (!(await this.#diesRecovering(node))) return;
      await this.ledger.restart(node);
    });
  }

  protected async step(): Promise<void> {
    await this.plan.steps(this);
    // Once the fault is over, `restore` restarts the nodes.
    await this.restart(this.down);
    await this.pause(REST_MS);
  }

  protected async confirm(): Promise<Confirmation> {
    const hasCrashed = (): Promise<boolean> => Promise.resolve(this.#confirmed + this.#unconfirmed > 0);
    await eventually(this.ledger.cluster.time, FIRST_CRASH_MS, hasCrashed);
    return this.#summarize() ?? { confirmed: false, evidence: `no node died within ${FIRST_CRASH_MS} ms` };
  }

  async conclude(): Promise<Confirmation & { readonly nodes: NodeId[] }> {
    await this.stop();
    const confirmation = this.#summarize() ?? maskedBecause('no node came to such a moment');
    return { ...confirmation, nodes: [...this.#victims] };
  }

  protected override stop(): Promise<void> {
    this.#isOver = true;
    this.#currentSleep.ring();
    return super.stop();
  }

  protected async restore(): Promise<Confirmation> {
    await this.#endOutage(this.down, (node) => this.ledger.restart(node));
    if (this.loop.failure !== undefined) throw new Error(this.loop.failure.evidence);
    return confirmAnswering([...this.#victims], this.ledger, 'answering');
  }

  #summarize(): Confirmation | undefined {
    if (this.#log.length === 0) return undefined;
    const more = this.#log.length - STEPS_SHOWN;
    const steps = [...this.#log.slice(0, STEPS_SHOWN), ...(more > 0 ? [`${more} more steps`] : [])];
    return { confirmed: this.#confirmed > 0 && this.#unconfirmed === 0, evidence: steps.join('; ') };
  }

  /** Starts a node with an ambush for its start. Returns true if the node has died of it and is still down. */
  async #diesRecovering(node: NodeId): Promise<boolean> {
    const { crashes, time } = this.ledger.cluster;
    // From 0 to 10, and mostly small, because most programs do only a few things while they recover.
    const later = Math.floor(12 ** this.random.next()) - 1;
    const ambush = this.#createAmbush({ on: ['start'], meanMs: 0, later });
    const died = new Bell();
    await crashes.ambush(node, ambush, (moment) => {
      this.#recordCrash(`${node} restarted, and died just after it ${moment}`);
      died.ring();
    });
    try {
      await this.ledger.restart(node);
      await time.doze(STARTED_MS, died);
    } catch (error) {
      // The start may have failed because of the ambush, whose report comes later.
      await time.doze(DEATH_REPORT_MS, died);
      if (!died.aborted) throw error;
    } finally {
      await crashes.callOff(node, ambush);
    }
    // The ledger repeats a failed start if a broken disk was repaired during it.
    return died.aborted && (await this.ledger.cluster.state(node)) === 'down';
  }

  #createAmbush({ on, meanMs, later }: Pick<Ambush, 'on' | 'meanMs' | 'later'>): Ambush {
    return { on, meanMs, later, torn: this.plan.torn, seed: String(this.random.int(2 ** 30)) };
  }

  async #holdDown(nodes: readonly NodeId[], kill: (node: NodeId) => Promise<void>): Promise<void> {
    for (const node of nodes) {
      this.#down.add(node);
      this.#victims.add(node);
    }
    await this.#outage.begin(nodes, ALIVE, kill);
  }

  async #endOutage(nodes: readonly NodeId[], restart: (node: NodeId) => Promise<void>): Promise<void> {
    const back: NodeId[] = [];
    const ended = this.#outage.end(nodes, async (node) => {
      await restart(node);
      if ((await this.ledger.cluster.state(node)) !== 'down') back.push(node);
    });
    noteStarting(nodes, ended, this.ledger);
    await ended;
    for (const node of nodes) this.#down.delete(node);
    if (back.length > 0) this.#log.push(`${back.join(' ')} came back`);
  }

  #recordCrash(text: string, { isSeen = true } = {}): void {
    if (isSeen) this.#confirmed++;
    else this.#unconfirmed++;
    this.#log.push(isSeen ? text : `no probe saw that ${text}`);
  }

  async #sleepUnlessOver(ms: number, bell: Bell): Promise<void> {
    this.#currentSleep = bell;
    if (!this.#isOver) await this.ledger.cluster.time.doze(ms, bell);
  }
}
