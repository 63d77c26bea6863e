/** What runs in the pods of a cluster. A service and a compose file are both translated into these types. */
import type { NodeId } from '../../node/program.ts';
import type { Stage } from '../launch.ts';
import type { PlacedRole } from '../roles.ts';
import type { Image } from '../system.ts';

export type Mount =
  /** A volume of this run, which starts with the image's files at `target`. Pods share a volume of the same name. */
  | { readonly type: 'volume'; readonly name: string; readonly target: string; readonly readOnly?: boolean }
  /** An absolute path of this machine. A test never changes the user's files, so it is read-only. */
  | { readonly type: 'bind'; readonly source: string; readonly target: string }
  /** A copy of a path of this machine, which the program may change. A directory becomes the volume of this name. */
  | { readonly type: 'copy'; readonly name: string; readonly source: string; readonly target: string };

/** `local` names an image that must not be pulled. `place` is the file, the line and the field that say so. */
export type PodImage = Image | { readonly local: string; readonly place: string };

export interface Permissions {
  readonly mode?: number;
  readonly uid?: number;
  readonly gid?: number;
}

/** An undefined field keeps the setting of the image, or else the engine's default. */
export interface Healthcheck {
  /** As the engine takes it: `['CMD', …]`, `['CMD-SHELL', '…']` or `['NONE']`. */
  readonly test?: readonly string[] | undefined;
  readonly intervalMs?: number | undefined;
  readonly timeoutMs?: number | undefined;
  /** For this long after a start, the check also runs every `startIntervalMs`, until it passes. */
  readonly startPeriodMs?: number | undefined;
  readonly startIntervalMs?: number | undefined;
}

/** A TCP port that a compose file publishes on the host. */
export interface HostPort {
  readonly outer: number;
  /** The address on the host, if it is a loopback address other than 127.0.0.1. */
  readonly loopback?: string | undefined;
  readonly pod: NodeId;
  readonly inner: number;
  /** Whether drivers may be sent to this port. Only then does the test publish it. */
  readonly isAdvertised: boolean;
  /** Whether the compose file clearly advertises the port. Then the test does not run without this port. */
  readonly isNeeded: boolean;
  /** The file, the line and the field, for messages. */
  readonly place: string;
}

/** The user's container. An undefined field keeps the default of the image. */
export interface ContainerSpec {
  readonly entrypoint?: readonly string[] | undefined;
  readonly args?: readonly string[] | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Contents by absolute path. They are written once. */
  readonly files?: Readonly<Record<string, string | Uint8Array>> | undefined;
  /** Permissions of `files`, by path. By default, they belong to the container's user. */
  readonly permissions?: Readonly<Record<string, Permissions>> | undefined;
  readonly user?: string | undefined;
  readonly workingDirectory?: string | undefined;
  readonly memoryMiB?: number | undefined;
  readonly stopSignal?: string | undefined;
  /** Whether a program that has exited by itself is started again. Does not apply to kills by the nemesis. */
  readonly restart?: 'always' | 'on-failure' | undefined;
  /** Without this field, not even the image's check runs. */
  readonly healthcheck?: Healthcheck | undefined;
  readonly tty?: boolean | undefined;
  readonly stdinOpen?: boolean | undefined;
  /** Further fields of the engine's `HostConfig`, such as `ShmSize` and `Ulimits`. */
  readonly hostConfig?: Readonly<Record<string, unknown>> | undefined;
}

export interface PodSpec {
  /** A node of the plan, or else a bystander. */
  readonly id: NodeId;
  /** Default: the id. All pods resolve the id, the host name and the aliases. */
  readonly hostname?: string | undefined;
  readonly aliases?: readonly string[];
  /** Further host entries of this pod: `name:address`. */
  readonly extraHosts?: readonly string[];
  /** Any path in it is absolute. */
  readonly image: PodImage;
  /** The image of the second version, if it is another one. */
  readonly upgradeImage?: Image | undefined;
  /** TCP ports inside the pod, the first port first. All are published. Several names may share a number. */
  readonly ports: ReadonlyMap<string, number>;
  readonly hostPorts?: readonly HostPort[];
  readonly mounts?: readonly Mount[] | undefined;
  /**
   * Where the node's volume is mounted. That is the volume in `mounts` with this target, or else a new one. Disk faults
   * damage it, and the run keeps its files.
   */
  readonly data?: string | undefined;
  readonly diskMiB?: number | undefined;
  /** A directory of this machine, with whose files `data` begins. */
  readonly initialData?: string | undefined;
  /** A bystander that runs once. The test begins after its end. */
  readonly isJob?: boolean;
  /** Advice to add to the message if the program exits with code 0: the node may really be a job. */
  readonly ifCompleted?: string | undefined;
  /** The program first starts when each of these pods has reached the given stage. */
  readonly after?: Readonly<Record<NodeId, 'started' | 'healthy' | 'completed'>>;
  /** @param ips the address of each pod */
  container(ips: ReadonlyMap<NodeId, string>, stage?: Stage): ContainerSpec;
}

export interface PodsSpec {
  readonly pods: readonly PodSpec[];
  /** The pods that are nodes. Default: all. */
  readonly nodes?: readonly NodeId[];
  /** As `Deployment.entries`. */
  readonly entries?: readonly NodeId[];
  /** The roles of the nodes. Default: all are alike. */
  readonly roles?: readonly PlacedRole[];
}
