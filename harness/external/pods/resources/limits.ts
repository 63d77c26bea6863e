/**
 * Limits the CPU time and memory of one user's container. The engine sets the limits, and a script beside the
 * program (tools.ts) runs into them.
 *
 * A low memory limit alone kills no program: cgroup v1 refuses a limit below the present use, and an idle program never
 * reaches one above it. So the script takes the memory that is left, after it has made all other processes of the
 * container the first victims of the kernel's OOM killer.
 */
import type Docker from 'dockerode';
import type { Container } from '../../../platform/docker/container.ts';
import type { DockerEngine } from '../../../platform/docker/engine.ts';
import { diedOfMemory, stateAfterFailure } from '../../../platform/docker/container-state.ts';
import { createCpuLimits, setLimits } from '../../../platform/docker/quota.ts';
import { HarnessError, messageOf } from '../../../base/errors.ts';
import type { NodeId } from '../../../node/program.ts';
import { runBeside } from './tools.ts';

const MIB = 2 ** 20;
/** Room for the script to start, and for a program that grows meanwhile. */
const HEADROOM_MIB = 32;
/** The script is slow in a container that is throttled as well. */
const EXHAUST_MS_MAX = 60_000;
const ENDED_MS_MAX = 10_000;
/** The unit of CPU time in /proc. */
const TICK_MS = 10;

/**
 * A script that uses $1 ticks of CPU time, and prints the elapsed, user and kernel seconds. It gives up after two
 * seconds, because a busy program leaves the script little of the container's quota.
 */
const COMPUTE = `
used() { read -ra stat < /proc/self/stat; ticks=$((stat[13] + stat[14])); now=\${EPOCHREALTIME/.}; }
used; goal=$((ticks + $1)) deadline=$((now + 2000000)) TIMEFORMAT='took %3R %3U %3S'
time while ((ticks <= goal && now < deadline)); do used; done`;

/**
 * A script that allocates memory, at most twice the limit of $1 MiB, so the machine is safe even if the limit has no
 * effect. It uses eight processes, because the OOM killer would choose one big process over a tiny program. Each
 * process blocks on a full pipe, and so keeps its memory.
 */
const ALLOCATE = `
for process in /proc/[0-9]*; do
  [[ $process == /proc/$$ ]] || echo 1000 > $process/oom_score_adj
done
printf -v mebibyte %${MIB}s
take() { for ((i = 0; i < $1; i++)); do kept[i]=$mebibyte; done; echo; echo "$mebibyte$mebibyte"; }
for part in {1..8}; do exec {pipe}< <(take $(($1 / 4))); read -u $pipe; done`;

export class Limits {
  readonly #engine: DockerEngine;
  readonly #node: NodeId;
  readonly #container: Container;
  /** The settings before the first fault. */
  #original: Docker.HostConfig | undefined;

  constructor(engine: DockerEngine, node: NodeId, container: Container) {
    this.#engine = engine;
    this.#node = node;
    this.#container = container;
  }

  /** A share of 1 restores the container's own limit. */
  async throttle(share: number): Promise<void> {
    const { CpuQuota = 0, CpuPeriod } = await this.#readOriginalSettings();
    const restoresOwnLimit = share >= 1 && CpuQuota > 0;
    await this.#set(
      restoresOwnLimit ? { CpuQuota, CpuPeriod } : createCpuLimits(share * (await this.#readNormalSpeed())),
    );
  }

  /** Computes for about `cpuMs` at the container's own speed, and measures how long that takes. */
  async compute(cpuMs: number): Promise<{ cpuMs: number; ms: number }> {
    const speed = await this.#readNormalSpeed();
    const ticks = Math.ceil((cpuMs * speed) / TICK_MS);
    const { output } = await runBeside(this.#engine, this.#container.id, COMPUTE, [ticks]);
    const times = /^took (.*)$/m.exec(output)?.[1];
    if (times === undefined)
      throw new HarnessError(
        `The script that measures CPU speed failed on node ${this.#node}: ${output.trim()}`,
      );
    const [ms, userMs, kernelMs] = times.split(' ').map((seconds) => 1000 * Number(seconds));
    return { cpuMs: (userMs + kernelMs) / speed, ms };
  }

  /** Resolves when the program is down: the kernel has ended it for lack of memory, unless it ended just before. */
  async exhaust(): Promise<void> {
    const { Memory = 0, MemorySwap } = await this.#readOriginalSettings();
    const stats = await this.#container.ask('measure', (container) =>
      container.stats({ stream: false, 'one-shot': true }),
    );
    const { usage, limit } = stats.memory_stats;
    if ((await this.#container.state()) === 'down') return;
    const tightBytes = Math.min(limit, usage + HEADROOM_MIB * MIB);
    try {
      await this.#set({ Memory: tightBytes, MemorySwap: tightBytes });
      await this.#allocate(Math.ceil(tightBytes / MIB));
    } finally {
      // The engine cannot remove a limit. A container that had none gets all memory of the machine.
      await this.#set(Memory > 0 ? { Memory, MemorySwap } : { Memory: limit, MemorySwap: -1 });
    }
  }

  async #allocate(limitMiB: number): Promise<void> {
    const container = this.#container;
    const outcome = await runBeside(this.#engine.within(EXHAUST_MS_MAX), container.id, ALLOCATE, [
      limitMiB,
    ]).then(({ exitCode, output }) => `exit code ${exitCode} ${output}`.trim(), messageOf);
    const failure = new HarnessError(`The out-of-memory fault did not kill node ${this.#node} (${outcome})`);
    await stateAfterFailure(failure, 'running', () => container.state(), ENDED_MS_MAX);
    if (!diedOfMemory(await container.inspect())) throw failure;
  }

  /** The container's normal speed as a share of one processor: 0.5 if its own limit is half of one, and at most 1. */
  async #readNormalSpeed(): Promise<number> {
    const { CpuQuota = 0, CpuPeriod = 0 } = await this.#readOriginalSettings();
    return CpuQuota > 0 ? Math.min(1, CpuQuota / CpuPeriod) : 1;
  }

  async #readOriginalSettings(): Promise<Docker.HostConfig> {
    return (this.#original ??= (
      await this.#container.ask('inspect', (container) => container.inspect())
    ).HostConfig);
  }

  #set(limits: Docker.HostConfig): Promise<void> {
    return setLimits(this.#node, this.#container, limits);
  }
}
