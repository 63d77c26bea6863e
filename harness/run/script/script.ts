/**
 * A *script* says which faults a run gets. A fault's start and end are lists of *conditions*, which it awaits one after
 * another. Each condition on the system under test has a limit, after which the script goes on without it.
 */
import type { JsonObject } from '../../base/json.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import type { Trigger } from './triggers.ts';

export interface Script {
  readonly faults: readonly ScriptedFault[];
  /** Faults that have not begun by the end are dropped. */
  readonly end: readonly Condition[];
}

export interface ScriptedFault {
  readonly id: number;
  readonly plan: FaultPlan;
  /** The trigger among the conditions of `start`. Reports name it. */
  readonly trigger?: Trigger | undefined;
  /** Absent if the plan itself says which nodes to hit. */
  readonly aim?: Aim | undefined;
  readonly start: readonly Condition[];
  readonly end: readonly Condition[];
  /** Whether the script's clock stops from when the fault is due until it is confirmed. */
  readonly stopsClock?: boolean | undefined;
  readonly details?: JsonObject;
  readonly isUnrecorded?: boolean;
}

export type Aim =
  /**
   * In the plan, the cluster's first node stands for the node that the step attacks. The further nodes stand for the
   * others, beginning with the node that was away last.
   */
  | { readonly at: 'victim' }
  /** The leader or, if no node has been seen to lead, the member with this index. */
  | { readonly at: 'leader'; readonly standIn: number };

/**
 * What shows that the other nodes have taken over from a fault's victims. `new-leader`: one of them leads. `failover`:
 * they also serve each common operation and the recent keys. `update`: one of them has acknowledged an update.
 */
export type Takeover = 'new-leader' | 'failover' | 'update';

/** The conditions on the script itself. Times are on the script's clock, which stops while the script waits. */
export type ScriptCondition =
  | { readonly for: 'time'; readonly atMs: number }
  | { readonly for: 'injected' | 'healed'; readonly id: number };

export type SystemCondition =
  /** The longer of `ms`, and `failovers` times the usual length of this system's failovers. */
  | { readonly for: 'delay'; readonly ms: number; readonly failovers?: number }
  | { readonly for: 'trigger'; readonly trigger: Trigger }
  /** The system has data to lose, and has a leader. If none is required, it may also work without one. */
  | { readonly for: 'leader'; readonly isRequired: boolean }
  /** Holds the fault until the other nodes have taken over. The script's clock stops meanwhile. */
  | { readonly for: 'takeover'; readonly event: Takeover; readonly id: number }
  /** The time limit has passed, apart from the time that stalls have cost. */
  | { readonly for: 'time-limit' }
  /** The closing phase has sent its operations to the nodes that the fault spares. */
  | { readonly for: 'demands' }
  | StepCondition;

/** A condition with `seed` makes its random choices from that, so it keeps them when shrinking removes other steps. */
export type StepCondition =
  /** All faults are healed, and the system serves. Otherwise the script ends. */
  | { readonly for: 'service' }
  | { readonly for: 'all-nodes-ready' }
  /** The clients have tried each operation. */
  | { readonly for: 'exercise' }
  | Turn
  | Survival
  | Work;

/** Holds when the next step may begin, and has chosen its victim. If the time is up, the script ends instead. */
export interface Turn {
  readonly for: 'turn';
  readonly seed: string;
  /** Whether the step begins even if the time is up. */
  readonly isRequired: boolean;
  /** Whether the previous victim must rejoin first, even if the system can do without it. */
  readonly needsAllNodes: boolean;
  /** If present, the victim gets updates this long before the fault. */
  readonly updateLeadMs: number | undefined;
  readonly rejoin: Rejoin | undefined;
}

/** The previous victim comes back before the step, whose fault then hits while that node catches up. */
export interface Rejoin {
  readonly ids: readonly number[];
  /** The step begins after this many changes of that node's files. If the cluster cannot see those, it waits `ms`. */
  readonly changes: number;
  readonly ms: number;
  /** Whether the step attacks that node again, and not the leader. */
  readonly isVictim: boolean;
}

/** Holds when the other nodes have taken over from a step's victims. After several misses, all faults are healed. */
export interface Survival {
  readonly for: 'survival';
  readonly seed: string;
  /** The step's attack. Undefined if the step only restarts nodes, while the victim of an earlier step stays away. */
  readonly mainId: number | undefined;
  /** The faults that last until a later step. */
  readonly ids: readonly number[];
  /** The limit, as a multiple of the usual length of a failover. */
  readonly limitFailovers: number;
  /** The wait also ends after this many syncs to disk, so that the next fault hits the middle of a failover. */
  readonly syncsMax: number;
}

/** Holds when the clients have worked for a while. `ms` and `failovers` give the time, as in the condition `delay`. */
export interface Work {
  readonly for: 'work';
  readonly ms: number;
  readonly failovers: number;
  readonly series?: Series | undefined;
  /** Whether the clients write until the victim needs a snapshot to catch up, and then send their requests to it. */
  readonly leavesVictimBehind?: boolean;
}

/** The clients write until a node does something new to its files, such as a snapshot. The next step hits that node. */
export interface Series {
  /** New activity during this many first writes is ignored. These writes make the victim lag behind. */
  readonly writesMin: number;
  /** The writes go on for this long after the new activity has begun, so that they overlap with it. */
  readonly tailMs: number;
  /** The time from the last write to the next step. */
  readonly restMs: number;
}

export type Condition = ScriptCondition | SystemCondition;
