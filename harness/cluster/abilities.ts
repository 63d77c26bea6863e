/**
 * The table of abilities: the basic disturbances from which nemesis/ builds its faults. A row says how each platform
 * provides the ability, and has the traits by which other code selects abilities. The manual's table follows from it.
 *
 * A column is the most that its platform can do. A runtime starts from its column, and removes what the machine or the
 * target does not allow (`withoutAbilities`). So a new ability needs a row here, its method in `Parts` (cluster.ts)
 * for the platforms that have it, and a fault that uses it.
 */

/** Where nodes run. The first three platforms run node programs, and the other platforms run external systems. */
export type Platform =
  | 'docker'
  | 'process'
  | 'sim'
  | 'externalDocker'
  | 'externalProcess'
  | 'externalSim'
  | 'vm'
  | 'maelstrom'
  | 'kubernetes'
  | 'running';

type Trait =
  /** It disturbs the links between nodes. */
  | 'link'
  /** It works on the node's data directory. */
  | 'disk'
  /** The harness edits the files in that directory. */
  | 'files'
  /** It intercepts system calls. */
  | 'strace'
  /** Only applications have it. */
  | 'application'
  /** It ends the node's process. */
  | 'fatal'
  /** It may leave damage that healing does not undo. */
  | 'damaging'
  /** It changes which nodes the cluster has, or which program they run. */
  | 'reshaping';

export interface Way {
  /** `native`: by the same mechanism as in production, or by the simulator. `emulated`: by splitbrain's code. */
  readonly means: 'native' | 'emulated';
  /** In a few words: "SIGSTOP and SIGCONT". */
  readonly how: string;
}

export const native = (how: string): Way => ({ means: 'native', how });
export const emulated = (how: string): Way => ({ means: 'emulated', how });

type Ways = Readonly<Partial<Record<Platform, Way>>>;
type Row = Ways & { readonly traits?: readonly Trait[] };

const SIMULATED = native('the simulator itself');
const IN_SIMULATOR: Ways = { sim: SIMULATED, externalSim: SIMULATED };
const BY_PACKET_AGENT = emulated("a helper container disturbs the sender's IP packets");
const WITH_UPGRADE = native("the node restarts with the target's `upgrade` settings");
const BY_NETEM = native("netem disturbs the sender's IP packets at the receiver's port");
const BY_PROXY_WITHOUT_NETEM = emulated(
  'a proxy next to the sender delays messages; a kernel with netem does this natively',
);

const inRealPrograms = (way: Way): Ways => ({ docker: way, process: way });
const inRealSystems = (way: Way): Ways => ({ externalDocker: way, externalProcess: way });
const inStartedSystems = (way: Way): Ways => ({ ...inRealSystems(way), externalSim: way });
const inAllSystems = (way: Way): Ways => ({
  ...inStartedSystems(way),
  vm: way,
  kubernetes: way,
  running: way,
});

const editFiles = (how: string): Row => ({
  traits: ['disk', 'files', 'damaging'],
  ...inRealPrograms(native(how)),
  ...inRealSystems(native(how)),
  ...IN_SIMULATOR,
});

/** What a proxy between two node programs does to their messages. */
const byLinkProxy = (action: string): Row => ({
  traits: ['link'],
  docker: emulated(`a proxy next to the sender ${action}`),
  process: emulated(`the link's proxy ${action}`),
  ...IN_SIMULATOR,
});

const TABLE = {
  kill: {
    traits: ['fatal'],
    docker: native('docker kill -s KILL, docker start'),
    process: native('SIGKILL'),
    externalDocker: native('docker kill -s KILL, docker start'),
    externalProcess: native('SIGKILL to every process of the node'),
    maelstrom: native('SIGKILL; the restarted node gets the messages init and topology again'),
    vm: native("SIGKILL to every process of the node's cgroup"),
    kubernetes: native('the pod is deleted, with a grace period of 1 s'),
    running: native("the target's faults.kill"),
    ...IN_SIMULATOR,
  },
  /** Crashes that leave torn writes on the disk. */
  power: {
    traits: ['disk', 'fatal', 'damaging'],
    ...inRealPrograms(
      emulated('the node writes only part of its unsynced data, then kills itself with SIGKILL'),
    ),
    ...inRealSystems(
      emulated(
        'the data is stored on a loop device, and writes that have not reached the device are discarded',
      ),
    ),
    vm: emulated("the node's disk holds back its writes and then fails them, and ext4 recovers"),
    ...IN_SIMULATOR,
  },
  /** Crashes at a named point in the program, or at a moment such as just after a response. */
  'crash-point': {
    traits: ['disk'],
    ...inRealPrograms(native('the node kills itself with SIGKILL at the crash point')),
    vm: native('SIGKILL, just after the system call or the packet'),
    ...IN_SIMULATOR,
  },
  memory: {
    traits: ['fatal', 'damaging'],
    docker: native("the node exceeds its container's memory limit, and the kernel kills it"),
    process: emulated('the node allocates memory up to a limit, then kills itself with SIGKILL'),
    sim: SIMULATED,
    externalDocker: native(
      "the container's memory limit is lowered until the kernel's out-of-memory killer acts",
    ),
  },
  /** A request to shut down, as in a deployment. */
  terminate: {
    traits: ['fatal'],
    externalDocker: native("the container's stop signal"),
    externalProcess: native('SIGTERM to the first process of the node'),
    externalSim: SIMULATED,
    vm: native('the stop signal to the first process of the node'),
  },
  pause: {
    vm: native('the cgroup freezer'),
    docker: native('docker pause (the cgroup freezer)'),
    process: native('SIGSTOP and SIGCONT'),
    externalDocker: native('docker pause (the cgroup freezer)'),
    externalProcess: native('SIGSTOP and SIGCONT to every process of the node'),
    maelstrom: native('SIGSTOP and SIGCONT'),
    running: native("the target's faults.pause"),
    ...IN_SIMULATOR,
  },
  cut: {
    ...byLinkProxy('stops forwarding data'),
    docker: native('iptables drops the packets in the containers at both ends of the link'),
    externalDocker: native("iptables drops the packets in the receiver's network namespace"),
    externalProcess: emulated('the proxies stop forwarding data on the link'),
    vm: native("netem drops the sender's packets at the receiver's port"),
    maelstrom: emulated('the harness drops all messages of the link'),
    kubernetes: native('an ephemeral container adds iptables rules to the pod'),
    running: native("the target's faults.partition"),
  },
  reset: {
    traits: ['link'],
    docker: native("ss --kill closes the sender's sockets, or iptables sends a TCP reset"),
    process: native("the link's proxy sends a TCP reset"),
    externalDocker: native('ss --kill closes the sockets, or iptables sends a TCP reset'),
    externalProcess: native('the proxies send a TCP reset'),
    ...IN_SIMULATOR,
  },
  /** Connections that one end forgets and the other end keeps. */
  'half-open': {
    ...byLinkProxy("closes the receiver's side and discards the sender's data"),
    docker: native(
      "the receiver's socket is closed, and iptables drops the TCP reset that would tell the sender",
    ),
  },
  // The next eight rows are the fields of `LinkShape`.
  delay: {
    ...byLinkProxy('delays messages'),
    docker: BY_PROXY_WITHOUT_NETEM,
    externalDocker: BY_PACKET_AGENT,
    externalProcess: emulated('the proxies delay data'),
    vm: BY_NETEM,
    maelstrom: emulated('the harness delays messages'),
  },
  rate: {
    ...byLinkProxy('limits bandwidth with a token bucket'),
    docker: BY_PROXY_WITHOUT_NETEM,
    externalDocker: BY_PACKET_AGENT,
    externalProcess: emulated('the proxies limit bandwidth with a token bucket'),
    vm: BY_NETEM,
  },
  loss: {
    ...byLinkProxy('drops messages'),
    externalDocker: BY_PACKET_AGENT,
    vm: BY_NETEM,
    maelstrom: emulated('the harness drops some messages'),
  },
  duplicate: {
    ...byLinkProxy('sends messages twice'),
    externalDocker: BY_PACKET_AGENT,
    maelstrom: emulated('the harness delivers some messages twice'),
  },
  reorder: {
    ...byLinkProxy('reorders messages'),
    externalDocker: BY_PACKET_AGENT,
    maelstrom: emulated('the harness delays some messages so that they arrive out of order'),
  },
  corrupt: byLinkProxy('flips bits in messages'),
  'slow-close': byLinkProxy('delays the closing of connections'),
  names: {
    traits: ['link'],
    docker: native("the receiver's name is removed from /etc/hosts in the sender's container"),
    process: emulated("the receiver's name is removed from the sender's hosts file"),
    ...IN_SIMULATOR,
  },
  'client-proxy': inAllSystems(emulated('a proxy in front of each address that clients connect to')),
  statements: {
    traits: ['application'],
    ...inStartedSystems(emulated('a proxy between the instances and each database')),
  },
  steps: {
    traits: ['application'],
    ...inStartedSystems(emulated('splitbrain holds the instance in its call of step()')),
  },
  /** Wrong wall clocks. Monotonic clocks stay correct. */
  clock: {
    traits: ['damaging'],
    docker: native('libfaketime makes the clock jump, and the node itself imitates drift and strobe'),
    process: emulated('the node changes the wall-clock time that its program sees'),
    externalDocker: native('libfaketime changes the time that the program sees'),
    ...IN_SIMULATOR,
  },
  // A real disk that is full, fails or is slow needs a prepared host, so node programs emulate the next three rows.
  'disk-full': {
    traits: ['disk', 'damaging'],
    ...inRealPrograms(emulated("the program's disk writes fail with ENOSPC")),
    externalDocker: native('a filler file uses up a fixed-size, in-memory volume'),
    ...IN_SIMULATOR,
  },
  'disk-failing': {
    traits: ['disk', 'damaging'],
    ...inRealPrograms(emulated("the program's disk operations fail with EIO")),
    ...IN_SIMULATOR,
  },
  'disk-slow': {
    traits: ['disk'],
    ...inRealPrograms(emulated("the program's disk operations are delayed")),
    ...IN_SIMULATOR,
  },
  'sync-delay': {
    traits: ['strace'],
    ...inRealSystems(emulated('strace delays the system calls')),
    vm: emulated('seccomp delays the system calls'),
  },
  'sync-error': {
    traits: ['strace', 'damaging'],
    ...inRealSystems(emulated('strace returns EIO in place of the system call')),
    vm: emulated('seccomp returns EIO in place of the system call'),
  },
  'call-trap': {
    traits: ['strace'],
    ...inRealSystems(emulated('strace stops the node inside the system call')),
    vm: emulated('the cgroup freezer stops the node inside the system call'),
  },
  'bit-flip': editFiles('bytes of the files are changed'),
  truncate: editFiles('the files are truncated'),
  swap: editFiles('blocks of the files are exchanged'),
  rollback: editFiles('the files are copied, and copied back'),
  'slow-node': {
    ...inRealPrograms(emulated("the node's event loop is blocked for a while in each iteration")),
    sim: SIMULATED,
  },
  /** Less CPU time than a node needs. */
  cpu: {
    docker: native('docker update sets a CPU quota'),
    process: emulated('SIGSTOP and SIGCONT in rapid alternation'),
    sim: emulated('each event takes extra simulated time, as on a slow CPU'),
    externalDocker: native('docker update sets a CPU quota'),
  },
  /** No new files or connections. */
  descriptors: {
    docker: native('prlimit --nofile in the container'),
    process: native('prlimit --nofile'),
    sim: SIMULATED,
  },
  upgrade: {
    traits: ['reshaping'],
    docker: native('the container restarts with a different version of the node program'),
    process: native('the node restarts with a different version of the program'),
    sim: SIMULATED,
    ...inStartedSystems(WITH_UPGRADE),
    vm: WITH_UPGRADE,
  },
  maintenance: inAllSystems(native("splitbrain calls the target's `maintenance` functions")),
  /** Nodes that start later, and disks that can be wiped. */
  spares: {
    traits: ['reshaping'],
    docker: native('containers for new nodes are started during the run'),
    process: native('spare nodes are started later as new processes'),
    sim: SIMULATED,
  },
} satisfies Record<string, Row>;

/** A kind of fault that a runtime may support, such as `kill`. */
export type Ability = keyof typeof TABLE;
/** The abilities of a runtime, each with the way in which the runtime provides it. */
export type Abilities = ReadonlyMap<Ability, Way>;
/** For abilities that are missing: how to get them, or why that is impossible. */
export type Lacks = Readonly<Partial<Record<Ability, string>>>;

const ROWS = Object.entries(TABLE) as readonly [Ability, Row][];

/** The column of a platform. */
export function getAbilities(platform: Platform): Abilities {
  return new Map(ROWS.flatMap(([ability, { [platform]: way }]) => (way ? [[ability, way] as const] : [])));
}

export function listAbilities(...wanted: Trait[]): Ability[] {
  const rows = ROWS.filter(([, { traits = [] }]) => wanted.some((trait) => traits.includes(trait)));
  return rows.map(([ability]) => ability);
}

export function explainLack(abilities: Iterable<Ability>, why: string): Lacks {
  return Object.fromEntries([...abilities].map((ability) => [ability, why]));
}

/**
 * Removes abilities from a runtime. `obstacle` is the reason that users see. If it is undefined, nothing is removed.
 */
export function withoutAbilities<
  WithAbilities extends { readonly abilities: Abilities; readonly lacks?: Lacks },
>(runtime: WithAbilities, removed: readonly Ability[], obstacle: string | undefined): WithAbilities {
  if (obstacle === undefined) return runtime;
  const abilities = new Map([...runtime.abilities].filter(([ability]) => !removed.includes(ability)));
  return { ...runtime, abilities, lacks: { ...runtime.lacks, ...explainLack(removed, obstacle) } };
}
