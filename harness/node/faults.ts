/**
 * Lets a real node cause the faults of its fault state (fault-state.ts) in itself, on the harness's request.
 *
 * This way, the faults need no privileges, no kernel modules and no changes to the host, and work the same in
 * containers and processes. The trade-off: programs that do not use `NodeContext` get no disk errors.
 *
 * A slow node is really busy: it blocks its event loop for each event. A thousand messages may come before the request
 * that ends the slowness, so the node also checks the file at each event.
 */
import { closeSync, openSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { performance } from 'node:perf_hooks';
import { tryReadFile } from '../base/attempt.ts';
import { messageOf } from '../base/errors.ts';
import type { Json, JsonObject } from '../base/json.ts';
import { createRandom, type Random } from '../base/random.ts';
import { skewedClock, usedCpuMs } from './clock.ts';
import type { NodeConfig } from './config.ts';
import { DiskGate } from './disk-gate.ts';
import type { OpenDisk } from './disk.ts';
import { FailPoints } from './fail-points.ts';
import { Moments } from './moments.ts';
import type { NodeClock, RequestHandler } from './program.ts';
import { Refused } from './request-router.ts';
import { parseFaultState, type ArmedCrash, type FaultState } from './fault-state.ts';

const ALLOCATION_BYTES = 8 * 1024 * 1024;
const MIB = 1024 * 1024;
const DESCRIPTORS_TRIED = 64;
/** The exit code that shells and container engines report after SIGKILL. */
const EXIT_KILLED = 137;
const CPU_PROBE_MS = { default: 100, max: 1000, slice: 2 } as const;

export class NodeFaults {
  readonly clock: NodeClock = skewedClock(() => this.#state.clock);
  readonly gate: DiskGate;
  readonly moments = new Moments({
    now: () => performance.now(),
    die: (moment, { torn }) => void this.#dieAfter(moment, torn),
  });
  readonly #file: string | undefined;
  readonly #random: Random;
  readonly #points = new FailPoints((crash) => this.#dieAt(crash));
  readonly #onDeath: (place: string, ambush?: number) => void;
  readonly #onFatalFault: ((family: string) => void) | undefined;
  #disk: OpenDisk | undefined;
  #state: FaultState = { revision: -1 };
  #fileVersion: string | undefined;
  #isDying = false;

  /**
   * Reads the file with the fault state, if there is one. Throws an Error that names the file if it is malformed.
   *
   * @param onDeath called just before the node dies: with the name of the fail point, or the moment and its ambush
   * @param onFatalFault called when the harness asks for a fault that ends the node
   */
  constructor(
    { troubleFile, seed }: Pick<NodeConfig, 'troubleFile' | 'seed'>,
    onDeath: (place: string, ambush?: number) => void,
    onFatalFault?: (family: string) => void,
  ) {
    this.#file = troubleFile;
    this.#onDeath = onDeath;
    this.#onFatalFault = onFatalFault;
    this.#random = createRandom(seed).fork('faults');
    const beforeEvent = (): void => this.beforeEvent();
    this.gate = new DiskGate({ trouble: () => this.#state.disk ?? {}, random: this.#random, beforeEvent });
    this.#applyFileIfChanged();
    // Reading the file has laid its ambush. Unless that aims at a `start`, it was meant for the previous process.
    if (this.#state.ambush?.on.includes('start') !== true) this.moments.lay(undefined);
  }

  /** Whether the node has reported its death, which follows in a later turn of the event loop. */
  get isDying(): boolean {
    return this.#isDying || this.gate.isCut;
  }

  beforeEvent(): void {
    const { busyMs = 0 } = this.#state;
    if (busyMs === 0) return;
    blockThread(busyMs);
    try {
      this.#applyFileIfChanged();
    } catch {
      // The harness is still writing the file. It is read again at the next event.
    }
  }

  failPoint(name: string): void {
    this.#points.pass(name);
  }

  /** The `_/` handlers that only real nodes have. request-router.ts has those that all nodes share. */
  handlers(disk: OpenDisk): Readonly<Record<string, RequestHandler>> {
    this.#disk = disk;
    return {
      '_/trouble': (body) => this.#handleFaultState(body),
      '_/power-cut': async () => {
        this.#isDying = true;
        this.#onFatalFault?.('power');
        await disk.cutPower(this.#random);
        return dieNow();
      },
      '_/eat': ({ limitMiB }) => {
        this.#isDying = true;
        this.#onFatalFault?.('memory');
        return exhaustMemory(limitMiB);
      },
      '_/points': () => this.#points.passes,
      '_/descriptors': () => probeDescriptors(),
      '_/processor': ({ cpuMs }) => burnCpu(cpuMs),
      '_/usage': () => ({ cpuMs: usedCpuMs(process.cpuUsage()) }),
    };
  }

  #handleFaultState(body: JsonObject): Json {
    try {
      this.#apply(parseFaultState(body));
    } catch (error) {
      throw new Refused(400, messageOf(error));
    }
    return { revision: this.#state.revision };
  }

  #apply(state: FaultState): void {
    if (state.revision <= this.#state.revision) return;
    if (state.ambush?.id !== this.#state.ambush?.id) this.moments.lay(state.ambush);
    this.#state = state;
    const { crash } = state;
    this.#points.arm(crash === undefined || this.#hasFired(crash) ? undefined : crash);
  }

  #applyFileIfChanged(): void {
    if (this.#file === undefined) return;
    const stats = statSync(this.#file, { throwIfNoEntry: false });
    // File systems have coarse clocks, so a replaced file may have the same time as its predecessor.
    const version = stats && `${stats.ino} ${stats.mtimeMs} ${stats.size}`;
    if (version === this.#fileVersion) return;
    try {
      this.#apply(parseFaultState(JSON.parse(readFileSync(this.#file, 'utf8')) as Json));
    } catch (error) {
      throw new Error(`${this.#file}: ${messageOf(error)}`, { cause: error });
    }
    this.#fileVersion = version;
  }

  #dieAt(crash: ArmedCrash): never {
    try {
      if (this.#file !== undefined) writeFileSync(getFiredCrashFile(this.#file), String(crash.id));
      this.#onDeath(crash.name);
    } catch {
      // The node dies even if it lacks a descriptor or disk space to record the crash. It may then crash once more.
    }
    return dieNow();
  }

  /** Stops the disk at once, but dies only after this turn of the event loop, when the sent messages have left. */
  async #dieAfter(moment: string, torn: boolean): Promise<void> {
    this.gate.cut();
    try {
      this.#onDeath(moment, this.#state.ambush?.id);
      await new Promise((resolve) => setImmediate(resolve));
      if (torn) await this.#disk?.cutPower(this.#random);
    } finally {
      dieNow();
    }
  }

  /** A file keeps the latest crash's id across restarts. Without the file, the comparison with NaN is false. */
  #hasFired({ id }: ArmedCrash): boolean {
    return this.#file !== undefined && id <= Number.parseInt(tryReadFile(getFiredCrashFile(this.#file)), 10);
  }
}

function getFiredCrashFile(troubleFile: string): string {
  return `${troubleFile}.fired`;
}

function blockThread(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Ends this process like a kill from outside: no code of the program runs any more. */
function dieNow(): never {
  process.kill(process.pid, 'SIGKILL');
  // The first process of a container does not receive this signal from inside the container.
  process.exit(EXIT_KILLED);
}

function exhaustMemory(limitMiB: Json | undefined): Json {
  if (typeof limitMiB !== 'number' || !(limitMiB > 0))
    throw new Refused(400, 'expected a number limitMiB above 0');
  const allocated: Buffer[] = [];
  const allocate = (): void => {
    // Memory is only allocated once it is written.
    allocated.push(Buffer.alloc(ALLOCATION_BYTES, 1));
    if (process.memoryUsage.rss() > limitMiB * MIB) dieNow();
    setImmediate(allocate);
  };
  setImmediate(allocate);
  return { eating: true };
}

/** Tests whether files can be opened. One is not enough, because ended connections may have freed a few descriptors. */
function probeDescriptors(): Json {
  const opened: number[] = [];
  try {
    while (opened.length < DESCRIPTORS_TRIED) opened.push(openSync(devNull, 'r'));
    return { opened: true };
  } catch (error) {
    return { opened: false, error: messageOf(error) };
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}

/** Uses CPU time in slices, so that the node's other work runs between them. */
async function burnCpu(cpuMs: Json = CPU_PROBE_MS.default): Promise<Json> {
  if (typeof cpuMs !== 'number' || !(cpuMs > 0 && cpuMs <= CPU_PROBE_MS.max))
    throw new Refused(400, `expected a number cpuMs above 0 and up to ${CPU_PROBE_MS.max}`);
  const begun = performance.now();
  let burntMs = 0;
  while (burntMs < cpuMs) {
    const before = usedCpuMs();
    while (usedCpuMs() - before < CPU_PROBE_MS.slice);
    burntMs += usedCpuMs() - before;
    await new Promise((resolve) => setImmediate(resolve));
  }
  return { cpuMs: burntMs, ms: performance.now() - begun };
}
