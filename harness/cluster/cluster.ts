/**
 * The cluster's contract: how the harness runs nodes, reaches them and injects faults. Every runtime implements it.
 *
 * It has a small core, and optional parts (`Parts`) for faults of links, disks, clocks and so on. `withEveryPart`
 * (full-cluster.ts) refuses calls to missing parts. A runtime also declares its abilities (abilities.ts), so that a
 * test that needs a missing one is refused before anything starts. A method resolves when its action is complete, and
 * probes (probe.ts) tell whether the action had its effect.
 */
import assert from 'node:assert';
import type { Json, JsonObject } from '../base/json.ts';
import type { StartTrouble } from '../history/external/startup.ts';
import type { NodeId, NodeStatus } from '../node/program.ts';
import type { Ambush, ClockSkew, CrashPoint, DiskTrouble } from '../node/fault-state.ts';
import type { Abilities, Ability, Lacks } from './abilities.ts';
import type { SystemAccess } from './access.ts';
import type { CallRule, Interception } from './file-calls.ts';
import type { ClusterTime } from '../base/time.ts';

export type { ClockSkew, CrashPoint, DiskTrouble };

/** A directed link: messages that `from` sends to `to`. */
export interface Link {
  /** The node that sends. */
  readonly from: NodeId;
  /** The node that receives. */
  readonly to: NodeId;
}

/** The key of a link in maps and sets: `n1>n2`. */
export function linkName({ from, to }: Link): string {
  return `${from}>${to}`;
}

export function allLinks(nodes: readonly NodeId[]): Link[] {
  return nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => ({ from, to })));
}

/** The faults of a network link. An absent field means no disturbance. */
export interface LinkShape {
  /** Milliseconds added to each message. */
  readonly delayMs?: number;
  /** The maximum of an extra delay, which is picked at random for each message. */
  readonly jitterMs?: number;
  /** Maximum bytes per second. */
  readonly rate?: number;
  /** Share of the messages that are lost. */
  readonly loss?: number;
  /** Share of the messages that arrive twice. */
  readonly duplicate?: number;
  /** Holds back a share of the messages for `byMs`, so that later messages overtake them. */
  readonly reorder?: { readonly share: number; readonly byMs: number };
  /** Share of the messages that arrive damaged. The receiver detects the damage and breaks the connection. */
  readonly corrupt?: number;
  /** The milliseconds until one end of a connection learns that the other end has closed it or died. */
  readonly closeMs?: number;
  /** If true, the sender cannot resolve the receiver's name. Open connections stay open, and new connections fail. */
  readonly unresolved?: boolean;
}

/** A flipped bit, with the value of its whole byte before and after. */
export interface FlippedBit {
  /** The file that contains the bit. */
  readonly file: string;
  /** Position of the byte in the file. */
  readonly offset: number;
  /** The value of the byte before the flip. */
  readonly was: number;
  /** The value of the byte after the flip. */
  readonly is: number;
}

/** Unsynced bytes of a file that a kill or a power loss has destroyed in the simulator. */
export interface LostBytes {
  /** The node that died. */
  readonly node: NodeId;
  /** The file that the bytes were written to. */
  readonly file: string;
  /** Position of the first lost byte in the file. */
  readonly offset: number;
  /** The number of lost bytes. */
  readonly length: number;
  /** Present if a write was torn: the number of its bytes that were kept. They end at `offset`. */
  readonly kept?: number;
  /** Present if the file has zeros in place of the first lost bytes: the number of those zeros. */
  readonly zeros?: number;
}

/** A truncated file, with its length in bytes before and after. */
export interface TruncatedFile {
  /** The file that was truncated. */
  readonly file: string;
  /** The file's length in bytes before the fault. */
  readonly was: number;
  /** The file's length in bytes after the fault. */
  readonly is: number;
}

/** Two blocks on a node's disk that were exchanged. */
export interface SwappedBlocks {
  /** The size of each block. */
  readonly bytes: number;
  /** The file and the offset of each block. */
  readonly blocks: readonly [BlockPlace, BlockPlace];
}

export interface BlockPlace {
  readonly file: string;
  readonly offset: number;
}

/** A handle for a copy of a node's disk. The cluster keeps the copy. */
export interface SavedDisk {
  /** The node whose disk was copied. */
  readonly node: NodeId;
  /** The number by which the cluster finds the copy. */
  readonly id: number;
}

/** The state of a node as the runtime observes it. */
export type NodeState = 'running' | 'paused' | 'down';

/**
 * The outcome of a request to a node's client port. `mistake` describes a bug in the node's program that is independent
 * of the request.
 */
export type Reply =
  | { readonly kind: 'answer'; readonly body: Json }
  /**
   * The request had no effect and never will. Either the node said so, with `details` of its own, or nothing listens on
   * its port (`unreachable`).
   */
  | {
      readonly kind: 'refused';
      readonly error: string;
      readonly details: JsonObject;
      readonly unreachable?: boolean;
      readonly mistake?: string;
    }
  /** The request was sent and its outcome is unknown: a timeout, a broken connection, an error of the node. */
  | { readonly kind: 'lost'; readonly error: string; readonly mistake?: string };

export interface ClusterPlan {
  /** Marks everything that belongs to this run, on disk and in labels. */
  readonly runId: string;
  readonly nodes: readonly NodeId[];
  /** Nodes that can be started later. All nodes know their addresses from the beginning. */
  readonly spares?: readonly NodeId[];
  /** URL of the module that exports `node` (a NodeProgram). Absent for an external system. */
  readonly nodeModule?: string;
  /** Modules with other versions of the program, by the name that `restart` takes. */
  readonly versions?: Readonly<Record<string, string>>;
  /** Abilities that the test needs, if known. A runtime may have to prepare for some of them. */
  readonly abilities?: ReadonlySet<Ability>;
  /** Every node gets these as `NodeContext.options`. */
  readonly options: JsonObject;
  /** The share of the program's `rarely` calls that are enabled. Default: none. */
  readonly rarePaths?: number;
  /** Seeds the nodes' randomness. */
  readonly seed: string;
  /** Settings for this runtime, which checks them itself. */
  readonly settings?: JsonObject;
  /** The run's directory. The cluster may use `nodes/<id>/` in it. */
  readonly directory: string;
  /** Reports progress to the user, a line at a time: "building the base image". */
  readonly progress: (line: string) => void;
  /**
   * Present if the cluster only shows whether the system can start. With `alone`, that node's replicas stay down, and
   * so do the roles that come after it.
   */
  readonly startAttempt?: { readonly alone?: NodeId | undefined };
  /** Whether an application's Node instances can be asked for the lines behind their statements. */
  readonly tracesOrigins?: boolean;
  /**
   * Present if an application's local programs must be kept from changing files at times. The barrier does that. On a
   * machine without it, the function returns a script for the Node instances to preload.
   */
  readonly prepareFileGuard?: () => Promise<string | undefined>;
  readonly startTrouble?: StartTrouble;
  /** Whether an application's instance is restarted after a crash, which still fails the run. */
  readonly keepsGoing?: boolean;
}

/** A change that a node has made to a file, or its death at a crash point. */
export interface Activity {
  /** The node that acted. */
  readonly node: NodeId;
  /** `replaced` stands for a rename and a removal too. */
  readonly what: 'synced' | 'replaced' | 'died';
  /** The name of the file, without its numbers. */
  readonly file?: string;
}

/** What a simulator knows without asking the nodes. Reading it takes no time, so it can confirm the briefest fault. */
export interface ClusterRecord {
  /** Returns the present faults of the link, and how often its connections were reset. */
  readLink(link: Link): {
    readonly isCut: boolean;
    readonly delayMs: number;
    readonly isUnresolved: boolean;
    readonly resets: number;
  };
}

/** Calls `listener` after each activity of a node, in place of the previous listener. */
export type WatchActivity = (listener: ((activity: Activity) => void) | undefined) => void;

export function requireProgram({ nodeModule }: ClusterPlan): string {
  assert(nodeModule !== undefined, 'a runtime of node programs was given an external system');
  return nodeModule;
}

/** The state inside all running nodes at one moment. */
export interface Inspection {
  /** What the `status` function of each node returned. */
  readonly statuses: Readonly<Record<NodeId, NodeStatus>>;
  /** For each node on which an `always` has failed, the name of the first such assertion. */
  readonly failures: Readonly<Record<NodeId, { readonly name: string }>>;
}

/**
 * Controls the nodes under test. Call `start` first. `stop` is always safe, also twice and after a failed start. Cuts,
 * link shapes, disk faults and other lasting faults stay active when a node restarts.
 */
export interface Cluster extends Partial<Parts> {
  /** The name of the runtime, such as `sim`, `process` or `docker`. */
  readonly runtime: string;
  /** The names of the nodes. */
  readonly nodes: readonly NodeId[];
  /** Nodes that are down until `restart` starts them for the first time, on an empty disk. */
  readonly spares: readonly NodeId[];
  /** Names of the versions that `restart` accepts. */
  readonly versions?: readonly string[];
  /** The cluster's clock, which is simulated in the simulator. */
  readonly time: ClusterTime;
  /** Internal: access to an external system through its own protocol. Absent for node programs. */
  readonly system?: SystemAccess;
  /** Whether the network delays messages for seconds, or loses many, even while no fault is active. */
  readonly hasBadNetwork?: boolean;
  /** Notes for the run's reports, one sentence each. */
  readonly notes?: readonly string[];
  /** The reasons why a run on this cluster cannot pass, each with its remedy. */
  readonly caveats?: readonly string[];
  /** The faults that the runtime supports, but cannot inject into this system. Each has a reason or a remedy. */
  readonly lacks?: Lacks | undefined;
  /** Internal: present if sockets and timers are simulated only for work that is passed to this function. */
  readonly enter?: (<T>(work: () => Promise<T>) => Promise<T>) | undefined;
  /** Internal: present if `start` has loaded a copy of the target, which this run must use. */
  readonly target?: unknown;
  /** Internal: whether something asks which operation the running code belongs to. Following that costs time. */
  readonly followsCallers?: boolean;
  /** Internal: present if the simulator's record takes the place of probes in this run. */
  readonly record?: ClusterRecord | undefined;
  /** Internal: present if the cluster sees what its nodes do to their files. */
  readonly watchActivity?: WatchActivity | undefined;
  /**
   * Internal: call at the end of a run. A probe shows that a fault was in force, but not that the system depends on
   * what it disturbed. Tells why a fault with these abilities has missed the system on these nodes, if it has.
   */
  findMiss?(abilities: readonly Ability[], nodes: readonly NodeId[]): Promise<Miss | undefined>;
  /** Starts all nodes. Resolves when every node responds on its client port. */
  start(): Promise<void>;
  /**
   * Waits until all nodes accept client requests. A node may pass its health check before it accepts requests. If a
   * node does not become ready, returns a message about that node.
   */
  awaitReady?(signal: AbortSignal): Promise<string | undefined>;
  /** Address of the node's client port, for display: `http://127.0.0.1:41001`. */
  endpoint(node: NodeId): string;
  /** Sends `POST /<path>` to the node's client port. It never throws. */
  call(node: NodeId, path: string, body: JsonObject, timeoutMs: number): Promise<Reply>;
  /**
   * Calls `look` whenever an `always` has failed. With `everyMs`, it also calls `look` at that interval, and includes
   * the nodes' statuses. Present only if the cluster can inspect its nodes without changing the run.
   */
  inspect?(look: (seen: Inspection) => void, everyMs?: number): void;
  /** Calls `look` once, before any time passes. A node that is down has no status. Present if `inspect` is present. */
  peek?(look: (node: NodeId, status: NodeStatus | undefined) => void): void;
  /** Internal: returns the bytes that were lost since the last call. Only the simulator knows them. */
  takeLostBytes?(): LostBytes[];
  /** Returns whether the node is running, paused or down. */
  state(node: NodeId): Promise<NodeState>;
  /** Kills the node immediately, as SIGKILL does, even if it is paused. A node program loses its unsynced writes. */
  kill(node: NodeId): Promise<void>;
  /**
   * Starts a node that is down, on its old disk, and resolves when the node responds. If you pass one of the cluster's
   * `versions`, the node runs that version from then on.
   */
  restart(node: NodeId, version?: string): Promise<void>;
  /** Freezes the node, as SIGSTOP does. */
  pause(node: NodeId): Promise<void>;
  /** Resumes a paused node, as SIGCONT does. */
  resume(node: NodeId): Promise<void>;
  /**
   * Writes the nodes' logs to `nodes/<id>/node.log`. With `disks`, also copies their files to `nodes/<id>/data/`.
   * `except` names the databases of an application whose files are not wanted.
   */
  collect(options: { readonly disks: boolean; readonly except?: readonly NodeId[] }): Promise<void>;
  /** Removes everything that belongs to this cluster. */
  stop(): Promise<void>;
}

/** Why a confirmed fault had no effect on the system. */
export interface Miss {
  /** The reason and the remedy, for the user. */
  readonly why: string;
  /** True if the system was seen to bypass the fault. Otherwise the fault may only have had nothing to disturb. */
  readonly isBypassed?: boolean;
}

/**
 * The optional parts of a cluster. Each method injects one fault. Add the methods of a new ability here.
 *
 * A "place" on a disk is a number in [0, 1): a relative position in the durable content of all files, concatenated.
 */
export interface Parts {
  /** Cuts, heals and disturbs the network links between nodes. */
  readonly links: {
    /** Silently drops all traffic on these links. It has no effect on a link that is already cut. */
    cut(links: readonly Link[]): Promise<void>;
    /** Restores these links after a `cut`. */
    heal(links: readonly Link[]): Promise<void>;
    /** Breaks the connections that are open now on these links. */
    reset?(links: readonly Link[]): Promise<void>;
    /** Makes the receiving nodes forget their open connections on these links, without telling the senders. */
    forget?(links: readonly Link[]): Promise<void>;
    /** Sets the delays and other faults of these links. Pass `{}` to end those faults. */
    shape?(links: readonly Link[], shape: LinkShape): Promise<void>;
  };
  /** Makes a node's disk fail, or damages its files. */
  readonly disks: {
    /** Sets the faults of the node's disk. Pass `{}` to end those faults. Lost data stays lost. */
    break?(node: NodeId, trouble: DiskTrouble): Promise<void>;
    /**
     * Flips one bit for each of `places`. A place is a relative position in the node's durable data, from 0 up to 1. An
     * empty disk has no bits to flip.
     */
    flip?(node: NodeId, places: readonly number[]): Promise<readonly FlippedBit[]>;
    /** Restores the given bits, except the bits that the node has overwritten since. */
    unflip?(node: NodeId, bits: readonly FlippedBit[]): Promise<void>;
    /** Truncates one file for each of `places`, which are positions as in `flip`. The node should be down. */
    truncate?(node: NodeId, places: readonly number[]): Promise<readonly TruncatedFile[]>;
    /** Exchanges two blocks of the node's files for each of `pairs`. The node should be down. */
    swap?(node: NodeId, pairs: readonly (readonly [number, number])[]): Promise<readonly SwappedBlocks[]>;
    /** Copies the durable files of a node, which may be running. */
    save?(node: NodeId): Promise<SavedDisk>;
    /** Restores a saved copy of a node's disk. The node must be down. */
    load?(saved: SavedDisk): Promise<void>;
    /** Removes all files of a node that is down. */
    wipe?(node: NodeId): Promise<void>;
  };
  /** Intercepts the system calls with which an unmodified program makes its files durable. */
  readonly fileCalls: {
    /** Applies the rule to every process of the node, beside its other rules. */
    intercept(node: NodeId, rule: CallRule): Promise<Interception>;
  };
  /** Makes a node's wall clock wrong. */
  readonly clocks: {
    /** Replaces the skew of the node's wall clock. An empty skew corrects the clock. Monotonic time stays correct. */
    skew(node: NodeId, skew: ClockSkew): Promise<void>;
  };
  /** Slows a node down, or limits its CPU time. */
  readonly processors: {
    /**
     * Adds `busyMs` milliseconds to each message, timer, request and disk result that the node's program handles. Other
     * events wait meanwhile. Pass 0 to end the fault.
     */
    slow?(node: NodeId, busyMs: number): Promise<void>;
    /** Limits the node to this share of a CPU. Pass 1 to end the limit. */
    throttle?(node: NodeId, share: number): Promise<void>;
  };
  /** Keeps a node from opening more files and connections. */
  readonly descriptors: {
    /** While `limited`, the node cannot open more files and connections than it has open now. */
    limit(node: NodeId, limited: boolean): Promise<void>;
  };
  /** Makes a node run out of memory. */
  readonly memory: {
    /** Makes the node use up its memory. Resolves when the node has crashed. */
    exhaust(node: NodeId): Promise<void>;
  };
  /** Cuts a node's power, so that it can lose unsynced writes. */
  readonly power: {
    /**
     * Kills the node as a power failure does, so its unsynced writes may be lost or only partly written. Some runtimes
     * need more time after the kill. They call `isOff` as soon as the node is down.
     */
    cut(node: NodeId, isOff?: () => void): Promise<void>;
  };
  /** Asks a node to exit, as SIGTERM does. */
  readonly shutdowns: {
    /** Asks the node to exit, as SIGTERM does, and kills it after `graceMs`. Resolves when it is down. */
    terminate(node: NodeId, graceMs: number): Promise<void>;
  };
  /** Crashes a node program at a call of `failPoint`, or at a random event such as a send or a disk write. */
  readonly crashes: {
    /** Makes the node crash at this fail point, even after a restart. Pass `undefined` to cancel the crash. */
    arm(node: NodeId, crash: CrashPoint | undefined): Promise<void>;
    /**
     * Makes the node crash at a moment that it chooses (harness/node/moments.ts), in place of an earlier ambush. Calls
     * `died` when the node is down and has named the moment.
     */
    ambush?(node: NodeId, ambush: Ambush, died: (moment: string) => void): Promise<void>;
    /** Calls off this ambush object, but no later one. If the node has died in it, `died` is called first. */
    callOff?(node: NodeId, ambush: Ambush): Promise<void>;
  };
}

/** The names of all parts, as a value that code can inspect at run time. */
export const PARTS: Readonly<Record<keyof Parts, true>> = {
  links: true,
  disks: true,
  fileCalls: true,
  clocks: true,
  processors: true,
  descriptors: true,
  memory: true,
  power: true,
  shutdowns: true,
  crashes: true,
};

/** Whether a runtime works on this machine. */
export type Availability =
  | { readonly available: true; readonly detail: string }
  | { readonly available: false; readonly detail: string; readonly remedy: string };

/** The version of each thing that a run depends on, by its name. With the same setup, a scenario repeats exactly. */
export type Setup = Readonly<Record<string, string>>;

export interface Preparation extends Pick<ClusterPlan, 'progress'> {
  readonly signal?: AbortSignal | undefined;
}

/** A way to run clusters. */
export interface Runtime {
  readonly name: string;
  /** One sentence for `splitbrain list`. */
  readonly summary: string;
  /** What clusters of this runtime can do on this machine. */
  readonly abilities: Abilities;
  /** For some abilities that are missing: how to get them, or why that is impossible. */
  readonly lacks?: Lacks;
  /** The nodes, if the system itself fixes their names. */
  readonly nodes?: readonly NodeId[];
  /** For an application: the roles whose protocol the proxies know. Its instances must use each. */
  readonly services?: readonly string[];
  /** The environment variables that the system's description reads, such as those in a Compose file. */
  readonly variables?: readonly string[];
  /** For local processes: some services run in containers, because this machine lacks their programs. */
  readonly needsDocker?: boolean;
  /** The number in the name of the first node. Default: 1. */
  readonly firstNumber?: number;
  /** The default of `--nemesis`, if it is not the usual one. */
  readonly nemesis?: string;
  /** The default of `--nemesis` for an application whose instances are devices, given which restarts it survives. */
  readonly listDeviceFaults?: (survives: Readonly<Record<'device' | 'server', boolean>>) => string;
  /**
   * Whether time stands still while the harness works. An observer can then take as long as it needs, and its actions
   * are part of the run.
   */
  readonly simulates?: boolean;
  /**
   * Whether the nodes of a simulation run on a machine of their own. The simulator then sees none of their events, so
   * it cannot trace or debug them, and most of its settings do not apply.
   */
  readonly isOpaque?: boolean;
  /** Checks the machine within a few seconds, without changing anything. */
  probe(): Promise<Availability>;
  /** Does the work that all clusters share, such as an application's migration. Await it before `create`. */
  prepare?(watch: Preparation): Promise<void>;
  /**
   * Present if the runtime knows all that a run depends on besides its scenario, such as an image. It prepares the
   * runtime first.
   */
  identify?(watch?: Preparation): Promise<Setup>;
  create(plan: ClusterPlan): Cluster;
  /** Removes what runs of dead harnesses left behind. Returns a line for each thing removed. */
  reap(): Promise<string[]>;
}
