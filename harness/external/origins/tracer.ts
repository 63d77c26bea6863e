/**
 * The harness's end of the script that instances preload (preload-main.ts). Each Node process of an instance connects
 * to it, so it does not matter how many there are, or what has started them. Other programs ignore NODE_OPTIONS.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, type Socket, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { tryParseJson } from '../../base/attempt.ts';
import { getOrInsert } from '../../base/collections.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { within } from '../../base/settle.ts';
import type { Cluster, ClusterPlan } from '../../cluster/cluster.ts';
import type { Position } from '../../cluster/application.ts';
import type { CodePlace } from '../../history/code-place.ts';
import type { Statement } from '../../history/external/statement.ts';
import { placeAt, withoutPasswords } from '../../platform/read-place.ts';
import type { Launch } from '../launch.ts';
import type { TracerSettings } from './client.ts';
import { PRELOAD_FILE } from './frames.ts';
import { Origins } from './origins.ts';
import type { Notes } from './recorder.ts';

const MAIN = fileURLToPath(moduleBeside(import.meta.url, './preload-main'));
/** A process that is paused, or waits for its child with `execSync`, does not respond. */
const RESPONSE_MS = { command: 5000, flush: 200 };

/** Follows the instances of one cluster. */
export interface Tracer {
  readonly origins: Origins;
  /** Resolves when `origins` has the notes of all that has happened. */
  flush(): Promise<unknown> | undefined;
}

/** Whether a run notes the origins of all its statements. Only a run that is stored has a use for them. */
export function tracesRun({ directory, tracesOrigins }: ClusterPlan): boolean {
  return directory !== '' && tracesOrigins !== true && process.env['SPLITBRAIN_NO_ORIGINS'] === undefined;
}

/**
 * Makes the Node instances note the line behind whatever they send during the work. Returns the work's result, and a
 * function that finds those lines. Needs a cluster whose plan has `tracesOrigins`.
 */
export async function withOrigins<T>(
  cluster: Cluster,
  work: () => Promise<T>,
): Promise<[T, (sent: readonly (Statement & Position)[]) => (CodePlace | undefined)[]]> {
  const tracer = cluster.system?.tracer;
  if (!(tracer instanceof ProcessTracer)) return [await work(), () => []];
  await tracer.begin();
  const result = await work().finally(() => tracer.end());
  const { origins } = tracer;
  return [
    result,
    (sent) => {
      const found = new Map(origins.join(sent, true, (statement) => statement));
      return sent.map((statement) => {
        const line = found.get(statement)?.line;
        return line && withoutPasswords(placeAt(line));
      });
    },
  ];
}

const scripts = new Map<string, Promise<string>>();

/** Bundles a module with its imports into one script for `--require`. */
export function bundlePreload(main: string): Promise<string> {
  return getOrInsert(scripts, main, () => buildScript(main));
}

async function buildScript(main: string): Promise<string> {
  const { build } = await import('esbuild');
  const { outputFiles } = await build({
    entryPoints: [main],
    absWorkingDir: dirname(main),
    bundle: true,
    write: false,
    platform: 'node',
    // For an earlier version, `import()` would become `require()`.
    target: 'node12.20',
    // stack.ts recognizes the frames of the harness by its own address.
    define: { 'import.meta.url': JSON.stringify(moduleBeside(import.meta.url, '../../base/stack')) },
  });
  return outputFiles[0].text;
}

export class ProcessTracer implements Tracer {
  origins = new Origins();
  readonly #server = createServer((socket) => this.#accept(socket));
  readonly #sockets = new Set<Socket>();
  /** For each process, the callbacks that wait for it to acknowledge a command, oldest first. */
  readonly #processes = new Map<Socket, (() => void)[]>();
  /** Keeps other programs of this machine from naming files for the report. */
  readonly #secret = randomUUID();
  readonly #tracesRun: boolean;
  #script = '';
  /** True between `begin` and `end`. */
  #isInTrial = false;
  #stopFollowing: (() => void) | undefined;

  /** @param tracesRun whether it traces from the start, and not only between `begin` and `end` */
  constructor(tracesRun: boolean) {
    this.#tracesRun = tracesRun;
  }

  get settings(): TracerSettings {
    const { port } = this.#server.address() as AddressInfo;
    return { port, secret: this.#secret, isTracing: this.#tracesRun };
  }

  async open(): Promise<void> {
    // An old Node, or a runtime that imitates Node, lacks the hooks and must run all the same.
    this.#script = `try {\n${await bundlePreload(MAIN)}} catch {}\n`;
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    if (this.#tracesRun) this.#stopFollowing = this.origins.followClients();
  }

  /** @param otherScript runs after the tracer's own */
  addPreload(launch: Launch, directory: string, otherScript = ''): Launch {
    const { NODE_OPTIONS: nodeOptions = '' } = launch.env as Partial<Launch['env']>;
    // With these flags, Node would refuse to load the script, or to let it capture stacks.
    if (/--((experimental-)?permission|frozen-intrinsics)\b/.test([nodeOptions, launch.args].join(' ')))
      return launch;
    const settings = JSON.stringify(this.settings);
    return {
      ...launch,
      env: {
        ...launch.env,
        NODE_OPTIONS: `--require ${JSON.stringify(join(directory, PRELOAD_FILE))} ${nodeOptions}`.trim(),
      },
      files: {
        ...launch.files,
        [PRELOAD_FILE]: `const SETTINGS = ${settings};\n${this.#script}${otherScript}`,
      },
    };
  }

  begin(): Promise<unknown> {
    this.origins = new Origins();
    this.#isInTrial = true;
    return this.#askAll('begin', RESPONSE_MS.command);
  }

  end(): Promise<unknown> {
    this.#isInTrial = false;
    return this.#askAll('end', RESPONSE_MS.command);
  }

  flush(): Promise<unknown> {
    return this.#askAll('flush', RESPONSE_MS.flush);
  }

  close(): void {
    this.#stopFollowing?.();
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(socket: Socket): void {
    const waiting: (() => void)[] = [];
    this.#sockets.add(socket);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      this.#processes.delete(socket);
      for (const respond of waiting) respond();
    });
    const lines = createInterface(socket).on('error', () => undefined);
    lines.once('line', (greeting) => {
      if (greeting !== this.#secret) return void socket.destroy();
      this.#processes.set(socket, waiting);
      // A trial may begin with a restart. The process responds only after loading its code, so don't wait.
      if (this.#isInTrial) void this.#ask(socket, 'begin');
      lines.on('line', (line) => {
        const isAcknowledgement = line === '';
        if (isAcknowledgement) return waiting.shift()?.();
        // A kill may cut the last line.
        const notes = tryParseJson(line) as Notes | undefined;
        if (notes !== undefined) this.origins.add(notes, socket);
      });
    });
    socket.on('error', () => undefined);
  }

  #ask(socket: Socket, command: string): Promise<void> {
    socket.write(`${command}\n`);
    return new Promise((resolve) => this.#processes.get(socket)?.push(resolve));
  }

  #askAll(command: string, ms: number): Promise<unknown> {
    return Promise.allSettled(
      [...this.#processes.keys()].map((socket) => within(ms, this.#ask(socket, command))),
    );
  }
}
