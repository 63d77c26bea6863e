/**
 * Chains of attacks on the leader (attacks.ts). One failover shows the simplest bugs. The others need a certain
 * history, which a chain makes likely: the old leader returns just when its successor is hit, a follower has fallen
 * behind, or a node crashes while it catches up.
 *
 * Some bugs need the next attack between two rounds of messages, such as after a vote and before the winner's first
 * entry. On a fast network that gap lasts a millisecond. So some chains slow all links down, which widens every such
 * gap, and begin most steps as soon as the previous step has reached its event.
 *
 * The schedule's clock stands still during each failover, so faults with the same planned time happen together.
 */
import { getOrInsert } from '../base/collections.ts';
import type { Random } from '../base/random.ts';
import type { FaultPlan } from '../cluster/fault.ts';
import type { NemesisPart } from '../run/faults/nemesis-spec.ts';
import { type ScheduledFault, mergeParameters } from '../run/faults/schedule.ts';
import {
  ANY_NODE,
  LEADER,
  type AttackRequest,
  type Attacks,
  listAttackParts,
  planAttack,
} from './attacks.ts';
import { type ChainStyle, type LogRange, WEIGHTS, logBetween } from './weights.ts';

const CUT = 'partition';
const CRASHES = ['kill', 'power'];
/** Only a part with this kind may cut links in one direction. */
const ONE_WAY = 'one-way';

export interface ChainRequest extends AttackRequest {
  /** The latest planned end. */
  readonly limitMs: number;
  /** Whether each step is one failover of a cluster whose nodes are all ready, and the families take turns. */
  readonly isPlain?: boolean;
}

export function drawChain(request: ChainRequest, random: Random): Attacks {
  return new Chain(request, random).draw();
}

type Draft = { -readonly [Field in keyof ScheduledFault]: ScheduledFault[Field] };
type Feature = keyof ChainStyle;

class Chain {
  readonly #request: ChainRequest;
  readonly #random: Random;
  readonly #attacks: readonly NemesisPart[];
  readonly #crashes: readonly NemesisPart[];
  readonly #style: ChainStyle;
  readonly #shares = new Map<Feature, number>();
  readonly #faults: Draft[] = [];
  #nowMs: number;
  #turn: number;

  constructor(request: ChainRequest, random: Random) {
    const { included, firstStepMs, styles } = WEIGHTS.attacks;
    const parts = listAttackParts(request);
    const some = parts.filter(
      ({ family }) => request.isPlain === true || random.chance(included[family.name]),
    );
    this.#request = request;
    this.#random = random;
    this.#attacks = some.length > 0 ? some : parts.slice(0, 1);
    this.#crashes = parts.filter(
      ({ family, kinds }) => CRASHES.includes(family.name) && kinds.includes('all'),
    );
    this.#nowMs = Math.min(firstStepMs, Math.floor(request.limitMs / 4));
    this.#turn = random.int(request.nodes.length);
    this.#style = request.isPlain === true ? {} : random.pick(styles);
  }

  draw(): Attacks {
    const { limitMs, isPlain } = this.#request;
    const { restMs, plainMs, steps, slowLinks } = WEIGHTS.attacks;
    const lastMs = Math.max(limitMs - restMs.high, this.#nowMs + 1);
    // Until the first attack, clients show who leads.
    const afterFirstMs = this.#nowMs + 1;
    let returning: Draft | undefined;
    for (let step = 0; step < steps && this.#nowMs < lastMs; step++) {
      if (this.#has('restarts')) this.#restartFollowers();
      const fault = this.#hit(step);
      if (returning !== undefined) returning.end = fault.start;
      returning = this.#has('swap') ? fault : undefined;
      this.#nowMs = fault.end;
      if (returning !== undefined) continue;
      if (this.#has('crash')) this.#crashDuringCatchUp();
      this.#nowMs += this.#drawMs(isPlain === true ? plainMs : restMs);
    }
    const endMs = Math.min(limitMs, this.#nowMs + restMs.high);
    if (this.#has('slowLinks')) this.#slowDown('all', slowLinks.delayMs, afterFirstMs, endMs);
    if (this.#has('moments')) this.#crashAtMoments(endMs);
    if (this.#has('slowNode')) this.#slowNodesInTurn(endMs);
    const faults = this.#faults
      .filter(({ start }) => start < endMs)
      .map((fault, id) => ({ ...fault, id, end: Math.min(fault.end, endMs) }));
    return { faults, endMs };
  }

  #has(feature: Feature): boolean {
    const pickShare = (): number => this.#random.pick(this.#style[feature] ?? [0]);
    return this.#random.chance(getOrInsert(this.#shares, feature, pickShare));
  }

  /** Takes the leader or a follower away, until the others serve and for a while longer. Returns the longest fault. */
  #hit(step: number): Draft {
    const { nodes, isPlain } = this.#request;
    const { unitMs, plainMs, dwellMs, earlyMs, lagMs } = WEIGHTS.attacks;
    const random = this.#random;
    const part = isPlain === true ? this.#attacks[step % this.#attacks.length] : random.pick(this.#attacks);
    const turn = this.#turn++;
    const attack = planAttack(part, this.#request, turn, random);
    const isFollower = part.kinds.includes(ANY_NODE) && this.#has('follower');
    const isEarly = this.#has('early');
    const usualMs = isPlain === true ? plainMs : isFollower ? lagMs : dwellMs;
    const isMuted = !isFollower && this.#mayMute(part) && this.#has('fade');
    const fading = isMuted ? this.#delayLeader() : undefined;
    const event = isEarly && !isFollower ? 'new-leader' : 'failover';
    const fault: Draft = {
      ...attack,
      ...(isFollower && { plan: part.family.plan('follower', nodes, random) }),
      ...(isMuted && { plan: part.family.plan('muted-leader', nodes, random) }),
      id: 0,
      start: this.#nowMs,
      end: this.#nowMs + this.#drawMs(isEarly ? earlyMs : usualMs),
      until: { event, unitMs, ...(isPlain && { needsAllReady: true }) },
    };
    if (fading !== undefined) fading.end = fault.end;
    const cut = listAttackParts(this.#request).find(
      ({ family }) => family.name === CUT && family !== part.family,
    );
    if (cut === undefined || isFollower || !this.#has('cutOff')) return this.#push(fault);
    const { until: _until, ...inner } = fault;
    const { plan } = planAttack(cut, this.#request, turn, random);
    const outer = this.#push({ ...fault, plan, end: fault.end + this.#drawMs(dwellMs) });
    this.#push(inner);
    return outer;
  }

  /** A slow node may prevent an election. The wait for that election is short only after an earlier failover. */
  #mayMute({ kinds }: NemesisPart): boolean {
    const isFailover = ({ plan, until }: Draft): boolean => until !== undefined && plan.kind === LEADER;
    return kinds.includes(ONE_WAY) && this.#faults.some(isFailover);
  }

  /** A leader that is muted afterwards gets responses to its old messages while the others replace it. */
  #delayLeader(): Draft | undefined {
    const { delayMs, leadMs } = WEIGHTS.attacks.fade;
    const fault = this.#slowDown(LEADER, delayMs, this.#nowMs, this.#nowMs);
    this.#nowMs += this.#drawMs(leadMs);
    return fault;
  }

  /** At the moment of the attack, followers lose what they have not stored: a vote, a lease, the last entries. */
  #restartFollowers(): void {
    if (this.#crashes.length === 0) return;
    const { nodes } = this.#request;
    const { family } = this.#random.pick(this.#crashes);
    const count = this.#random.pick([1, nodes.length - 1, nodes.length - 1]);
    for (let crashed = 0; crashed < count; crashed++)
      this.#add(family.plan('follower', nodes, this.#random), 0);
  }

  #crashDuringCatchUp(): void {
    if (this.#crashes.length === 0) return;
    const { catchUpMs, crashed } = WEIGHTS.attacks;
    const random = this.#random;
    this.#nowMs += this.#drawMs(catchUpMs);
    const plan = random.pick(this.#crashes).family.plan(random.pick(crashed), this.#request.nodes, random);
    this.#nowMs = this.#add(plan, this.#drawMs(catchUpMs));
  }

  /** From the first step on, nodes also die just after a sync or a message, and restart at once. */
  #crashAtMoments(endMs: number): void {
    const { parts, nodes } = this.#request;
    const choices = parts.flatMap(({ family, kinds }) =>
      kinds.flatMap((kind) => (WEIGHTS.attacks.moments.includes(kind) ? { family, kind } : [])),
    );
    if (choices.length === 0) return;
    const { family, kind } = this.#random.pick(choices);
    this.#nowMs = this.#faults[0].start + 1;
    this.#add(family.plan(kind, nodes, this.#random), endMs);
  }

  /**
   * One node's messages come last, and another node takes its place at a few random steps. This follows the priorities
   * and change points of PCT (Burckhardt and others, ASPLOS 2010).
   */
  #slowNodesInTurn(endMs: number): void {
    const { changes, delayMs } = WEIGHTS.attacks.slowNode;
    const random = this.#random;
    const steps = this.#faults.flatMap(({ until, start }) => (until === undefined ? [] : start));
    const starts = [steps[0] + 1, ...random.shuffle(steps.slice(1)).slice(0, changes)].sort((a, b) => a - b);
    for (const [at, start] of starts.entries())
      this.#slowDown(ANY_NODE, delayMs, start, starts.at(at + 1) ?? endMs);
  }

  /** Adds nothing if the search does not have this kind of slow link. */
  #slowDown(kind: string, delayMs: LogRange, start: number, end: number): Draft | undefined {
    const { parts, nodes } = this.#request;
    const part = parts.find(({ family, kinds }) => family.name === 'slow-link' && kinds.includes(kind));
    if (part === undefined) return undefined;
    const plan = part.family.plan(kind, nodes, this.#random);
    const parameters = mergeParameters(plan.parameters, { delayMs: this.#drawMs(delayMs), sized: true });
    return this.#push({ id: 0, start, end, plan: { ...plan, parameters } });
  }

  /** Adds a fault that waits for nothing, and returns its end. */
  #add(plan: FaultPlan, lengthMs: number): number {
    return this.#push({ id: 0, start: this.#nowMs, end: this.#nowMs + lengthMs, plan }).end;
  }

  #push(fault: Draft): Draft {
    this.#faults.push(fault);
    return fault;
  }

  #drawMs(range: LogRange): number {
    return Math.round(logBetween(this.#random, range));
  }
}
