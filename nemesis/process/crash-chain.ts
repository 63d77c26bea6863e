/**
 * Chains of crashes. Each begins with a node that dies at a moment of its own choice (harness/node/moments.ts), and
 * goes on with what makes such a death dangerous: a quick restart, the loss of the other copies, a second crash.
 *
 * A chain waits in the background, so it holds up no other fault, and it repeats for as long as its fault lasts. A
 * waiting node counts as healthy. A death at a moment counts when the runtime has seen the node down and the node has
 * named the moment. Other deaths are confirmed like kills.
 */
import { createRandom, type Random } from '../../harness/base/random.ts';
import { Bell } from '../../harness/base/time.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import { probeHealth } from '../../harness/cluster/probe.ts';
import type { Ambush, MomentClass } from '../../harness/node/fault-state.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { BackgroundLoop } from '../common/background-loop.ts';
import { confirmHealed, eventually, isDown, maskedBecause } from '../common/confirm.ts';
import { drawWhole, type Range } from '../common/family.ts';
import { ALIVE, createOutage, noteStarting, type Outage } from '../common/outage.ts';

const RECOVERY_MS = 3000;
/** How long `confirm` waits for the first crash. */
const FIRST_MS = 6000;
/** Time between two chains, in which clients give the nodes something new to lose. */
const REST_MS: Range = [100, 900];
/** Mean time until a waiting node dies. */
const MEAN_MS = [10, 30, 100, 300];
/** How long a node that has just started may still die of the ambush for its start. */
const STARTED_MS = 30;
/** Time in which a runtime reports a death. */
const REPORTED_MS = 2000;
const STEPS_TOLD = 12;
export const EVERY_MOMENT: readonly MomentClass[] = ['answer', 'send', 'disk', 'compaction', 'point'];

/** The moments at which nodes are to die. After `patienceMs`, any moment will do. */
export interface Wish {
  readonly on: readonly MomentClass[];
  readonly patienceMs: number;
  /** The node dies this many moments after the chosen one; default: at that one. */
  readonly later?: number;
  /** Mean time until a node dies; default: drawn. 0 takes the first such moment. */
  readonly meanMs?: number;
  /** See `Ambush.except`. */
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

/** The steps that chains are made of, and their record. */
export class CrashChain {
  readonly random: Random;
  readonly #plan: ChainPlan;
  readonly #ledger: FaultLedger;
  readonly #outage: Outage;
  readonly #loop: BackgroundLoop;
  readonly #down = new Set<NodeId>();
  readonly #struck = new Set<NodeId>();
  readonly #told: string[] = [];
  #crashes = 0;
  #survivors = 0;
  #bell = new Bell();
  #isOver = false;

  constructor(plan: ChainPlan, ledger: FaultLedger) {
    this.random = createRandom(plan.seed);
    this.#plan = plan;
    this.#ledger = ledger;
    this.#outage = createOutage(ledger);
    this.#loop = new BackgroundLoop(ledger.cluster.time, async () => {
      await plan.steps(this);
      // Once the fault is over, `heal` restarts the nodes.
      await this.restart(this.down);
      await this.pause(REST_MS);
    });
  }

  /** The nodes that have died so far. */
  get struck(): NodeId[] {
    return [...this.#struck];
  }

  /** The nodes at which a chain may begin now. `leads`: only the leader, if it is one of them. */
  async candidates(leads: boolean): Promise<readonly NodeId[]> {
    const leader = leads ? await this.#ledger.leader() : undefined;
    const { nodes } = this.#plan;
    return leader !== undefined && nodes.includes(leader) ? [leader] : nodes;
  }

  get members(): readonly NodeId[] {
    return this.#ledger.members();
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The nodes that this chain holds down, in the order of their deaths. */
  get down(): NodeId[] {
    return [...this.#down];
  }

  async pause(range: Range): Promise<void> {
    await this.#doze(drawWhole(this.random, range), new Bell());
  }

  /** Waits until one of these nodes has died at a moment, and returns it. Undefined if none has. */
  async ambush(nodes: readonly NodeId[], wish: Wish): Promise<NodeId | undefined> {
    const death =
      (await this.death(nodes, wish)) ?? (await this.death(nodes, { on: EVERY_MOMENT, patienceMs: 1000 }));
    return death?.node;
  }

  /** Like `ambush`, but takes no other moment when its patience ends. */
  async death(among: readonly NodeId[], wish: Wish): Promise<{ node: NodeId; moment: string } | undefined> {
    if (this.#isOver) return undefined;
    const { crashes } = this.#ledger.cluster;
    const nodes = this.#ledger.healthy().filter((node) => among.includes(node));
    // Several nodes together must not die sooner than one, or no rare moment would come in time.
    const meanMs = wish.meanMs ?? this.random.pick(MEAN_MS) * nodes.length;
    const except = wish.except && { except: [...wish.except] };
    const laid = nodes.map((node) => ({
      node,
      ambush: { ...this.#ambushOf(wish.on, meanMs, wish.later ?? 0), ...except },
    }));
    const deaths = new Map<NodeId, string>();
    const bell = new Bell();
    try {
      await Promise.all(
        laid.map(({ node, ambush }) =>
          crashes.ambush(node, ambush, (moment) => {
            deaths.set(node, moment);
            bell.ring();
          }),
        ),
      );
      await this.#doze(wish.patienceMs, bell);
    } finally {
      await Promise.all(laid.map(({ node, ambush }) => crashes.callOff(node, ambush)));
    }
    await this.#hold([...deaths.keys()], () => Promise.resolve());
    for (const [node, moment] of deaths) this.#tell(`${node} died just after it ${moment}`, true);
    return [...deaths].map(([node, moment]) => ({ node, moment })).at(0);
  }

  /** Takes these nodes down at once. */
  async takeDown(nodes: readonly NodeId[]): Promise<void> {
    if (nodes.length === 0) return;
    const { cluster } = this.#ledger;
    const { torn } = this.#plan;
    await this.#hold(nodes, (node) => (torn ? cluster.power.cut(node) : cluster.kill(node)));
    await this.#confirmDown(nodes, `${nodes.join(' ')} ${torn ? 'lost power' : 'died'} with it`);
  }

  /** Restarts these nodes. Each dies again while it recovers, `crashes` times at most. */
  async restart(nodes: readonly NodeId[], crashes = 0): Promise<void> {
    if (this.#isOver || nodes.length === 0) return;
    await this.#release(nodes, async (node) => {
      for (let crash = 0; crash < crashes; crash++) if (!(await this.#diesRecovering(node))) return;
      await this.#ledger.restart(node);
    });
  }

  begin(): Promise<void> {
    return this.#loop.start();
  }

  /** Waits for the first crash. */
  async confirm(): Promise<Confirmation> {
    const hasStruck = (): Promise<boolean> => Promise.resolve(this.#crashes + this.#survivors > 0);
    await eventually(this.#ledger.cluster.time, FIRST_MS, hasStruck);
    return this.#seen() ?? { confirmed: false, evidence: `no node died within ${FIRST_MS} ms` };
  }

  /** Ends the waiting, and tells what has happened. */
  async conclude(): Promise<Confirmation> {
    this.#isOver = true;
    this.#bell.ring();
    await this.#loop.stop();
    return this.#seen() ?? maskedBecause('no node came to such a moment');
  }

  async heal(): Promise<Confirmation> {
    await this.conclude();
    await this.#release(this.down, (node) => this.#ledger.restart(node));
    if (this.#loop.failure !== undefined) throw new Error(this.#loop.failure);
    return confirmHealed(this.struck, 'answering', this.#ledger, (node) =>
      probeHealth(this.#ledger.cluster, node, RECOVERY_MS),
    );
  }

  #seen(): Confirmation | undefined {
    if (this.#told.length === 0) return undefined;
    const more = this.#told.length - STEPS_TOLD;
    const steps = [...this.#told.slice(0, STEPS_TOLD), ...(more > 0 ? [`${more} more steps`] : [])];
    return { confirmed: this.#crashes > 0 && this.#survivors === 0, evidence: steps.join('; ') };
  }

  /** Starts a node with an ambush for its start. Returns true if the node has died of it and is still down. */
  async #diesRecovering(node: NodeId): Promise<boolean> {
    const { crashes, time } = this.#ledger.cluster;
    // Most programs do only a few things while they recover.
    const ambush = this.#ambushOf(['start'], 0, Math.floor(12 ** this.random.next()) - 1);
    const died = new Bell();
    await crashes.ambush(node, ambush, (moment) => {
      this.#tell(`${node} restarted, and died just after it ${moment}`, true);
      died.ring();
    });
    try {
      await this.#ledger.restart(node);
      await time.doze(STARTED_MS, died);
    } catch (error) {
      await time.doze(REPORTED_MS, died);
      if (!died.aborted) throw error;
    } finally {
      await crashes.callOff(node, ambush);
    }
    // The ledger repeats a failed start if a broken disk was mended during it.
    return died.aborted && (await this.#ledger.cluster.state(node)) === 'down';
  }

  #ambushOf(on: readonly MomentClass[], meanMs: number, later: number): Ambush {
    return { on, meanMs, later, torn: this.#plan.torn, seed: String(this.random.int(2 ** 30)) };
  }

  async #hold(nodes: readonly NodeId[], kill: (node: NodeId) => Promise<void>): Promise<void> {
    for (const node of nodes) {
      this.#down.add(node);
      this.#struck.add(node);
    }
    await this.#outage.begin(nodes, ALIVE, kill);
  }

  async #release(nodes: readonly NodeId[], restart: (node: NodeId) => Promise<void>): Promise<void> {
    const back: NodeId[] = [];
    const ended = this.#outage.end(nodes, async (node) => {
      await restart(node);
      if ((await this.#ledger.cluster.state(node)) !== 'down') back.push(node);
    });
    noteStarting(nodes, ended, this.#ledger);
    await ended;
    for (const node of nodes) this.#down.delete(node);
    if (back.length > 0) this.#told.push(`${back.join(' ')} came back`);
  }

  async #confirmDown(nodes: readonly NodeId[], words: string): Promise<void> {
    const down = await Promise.all(nodes.map((node) => isDown(node, this.#ledger.cluster)));
    this.#tell(words, down.includes(true));
  }

  #tell(words: string, isSeen: boolean): void {
    if (isSeen) this.#crashes++;
    else this.#survivors++;
    this.#told.push(isSeen ? words : `no probe saw that ${words}`);
  }

  /** Waits until the time is up, the bell rings or the fault is over. */
  async #doze(ms: number, bell: Bell): Promise<void> {
    this.#bell = bell;
    if (!this.#isOver) await this.#ledger.cluster.time.doze(ms, bell);
  }
}
