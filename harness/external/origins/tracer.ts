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
import { moduleBeside } from '../../base/module-url.ts';
import { within } from '../../base/settle.ts';
import type { TracedWrite } from '../../cluster/access.ts';
import type { NodeId } from '../../node/program.ts';
import type { Launch } from '../launch.ts';

const MAIN = fileURLToPath(moduleBeside(import.meta.url, './preload-main'));
/** In the instance's own directory, because its user may be unable to read splitbrain's files. */
const FILE = '.splitbrain-origins.cjs';
/** A process that waits for its child with `execSync` never responds. */
const RESPONSE_MS = 5000;

type Command = 'begin' | 'end';
type Lines = AsyncIterator<string, undefined>;

export class OriginTracer {
  readonly #server = createServer((socket) => void this.#accept(socket));
  readonly #sockets = new Set<Socket>();
  readonly #processes = new Map<Socket, Lines>();
  /** Keeps other programs of this machine from naming files for the report. */
  readonly #secret = randomUUID();
  #script = '';
  #isTracing = false;

  async open(): Promise<void> {
    const { build } = await import('esbuild');
    const { outputFiles } = await build({
      entryPoints: [MAIN],
      absWorkingDir: dirname(MAIN),
      bundle: true,
      write: false,
      platform: 'node',
      target: 'node16',
      // stack.ts recognizes the frames of the harness by its own address.
      define: { 'import.meta.url': JSON.stringify(moduleBeside(import.meta.url, '../../base/stack')) },
    });
    this.#script = outputFiles[0].text;
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  addPreload(launch: Launch, node: NodeId, directory: string): Launch {
    const { NODE_OPTIONS: own = '' } = launch.env as Partial<Launch['env']>;
    // With these flags, Node would refuse to load the script, or to let it capture stacks.
    if (/--((experimental-)?permission|frozen-intrinsics)\b/.test([own, launch.args].join(' ')))
      return launch;
    const { port } = this.#server.address() as AddressInfo;
    const settings = JSON.stringify({ port, secret: this.#secret, node });
    return {
      ...launch,
      env: {
        ...launch.env,
        NODE_OPTIONS: `--require ${JSON.stringify(join(directory, FILE))} ${own}`.trim(),
      },
      files: { ...launch.files, [FILE]: `const SETTINGS = ${settings};\n${this.#script}` },
    };
  }

  begin(): Promise<unknown> {
    return this.#askAll('begin');
  }

  end(): Promise<TracedWrite[]> {
    return this.#askAll('end');
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #accept(socket: Socket): Promise<void> {
    this.#sockets.add(socket);
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      this.#processes.delete(socket);
    });
    const lines = createInterface(socket)[Symbol.asyncIterator]();
    const greeting = await lines.next().catch(() => undefined);
    if (greeting?.value !== this.#secret) return void socket.destroy();
    // A trial may begin with a restart. The process responds only after loading its code, so don't wait.
    if (this.#isTracing) {
      socket.write('begin\n');
      lines.next().catch(() => undefined);
    }
    this.#processes.set(socket, lines);
  }

  async #askAll(command: Command): Promise<TracedWrite[]> {
    this.#isTracing = command === 'begin';
    const responses = [...this.#processes].map(([socket, lines]) => ask(socket, lines, command));
    return (await Promise.all(responses)).flat();
  }
}

async function ask(socket: Socket, lines: Lines, command: Command): Promise<TracedWrite[]> {
  try {
    socket.write(`${command}\n`);
    const { value = '' } = await within(RESPONSE_MS, lines.next());
    return JSON.parse(value) as TracedWrite[];
  } catch {
    // Its late response would be taken for the next one.
    socket.destroy();
    return [];
  }
}
