/**
 * One node of a service, across restarts: its ports, its directories, and its current processes. The directories lie
 * outside the run's, because files may hold secrets.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isPortFree } from '../../cluster/ports.ts';
import type { ProcessEntry } from '../../platform/process-table.ts';
import { LocalNode } from '../../platform/process/local-node.ts';
import type { RunMarks } from '../../platform/process/marks.ts';
import { NodeDirectory } from '../../platform/process/node-disk.ts';
import { NodeProcess, requireDown } from '../../platform/process/node-process.ts';
import { type LocalUser, chownRecursively } from '../../platform/process/user.ts';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { eventually } from '../../base/polling.ts';
import type { NodeId } from '../../node/program.ts';
import { AssertionFile, SDK_OUTPUT } from '../assertions/file.ts';
import type { ProcessStart } from '../barrier.ts';
import type { Site } from '../deployment.ts';
import { type Launch, inheritVariables } from '../launch.ts';
import type { Service } from '../system.ts';
import { socketsOf } from '../../platform/process/socket-table.ts';

/** Time that a node waits for a port that another program holds. */
const PORT_MS_MAX = 5000;
const POLL_MS = 20;
/** How long a program with a `stopSignal` may take to exit at the end of a run. */
const STOP_MS = 2000;

export interface Program {
  /** An absolute path. */
  readonly command: string;
  readonly cwd: string;
  readonly user: LocalUser | undefined;
  readonly stopSignal: NodeJS.Signals | undefined;
  readonly prepareData: Service['prepareData'];
}

export class ServiceNode extends LocalNode {
  readonly config: string;
  readonly disk: NodeDirectory;
  /** Set by the deployment: wraps each start of the program in the barrier, if the run has one. */
  enclose: ((start: ProcessStart) => ProcessStart | undefined) | undefined;
  #program: Program;
  readonly #marks: RunMarks;
  readonly #site: Site;
  #launch: Launch | undefined;

  constructor(id: NodeId, program: Program, marks: RunMarks, site: Site, data: string) {
    super(id);
    this.config = marks.privateDirectory(id, 'config');
    this.disk = new NodeDirectory(data, marks.privateDirectory(id, 'saved'));
    this.#program = program;
    this.#marks = marks;
    this.#site = site;
  }

  pids(table?: ProcessEntry[]): number[] {
    return this.process?.members(table).map(({ pid }) => pid) ?? [];
  }

  /** Writes the files, and keeps the arguments and variables for every start. */
  install(launch: Launch, program = this.#program): void {
    this.#program = program;
    this.#launch = launch;
    for (const [path, content] of Object.entries(launch.files)) {
      const file = resolve(this.config, path);
      if (![this.config, this.disk.path].some((directory) => file.startsWith(`${directory}/`))) {
        throw new UsageError(
          `system.files of ${this.id}: the absolute path ${path} works only in a container; ` +
            'put the file below `config` or `data`, or use --runtime docker',
        );
      }
      mkdirSync(dirname(file), { recursive: true });
      const isScript = Buffer.from(content.slice(0, 2)).toString() === '#!';
      writeFileSync(file, content, { mode: isScript ? 0o700 : 0o600 });
    }
  }

  async start(): Promise<void> {
    requireDown(this.id, this.state(), 'restarts');
    await this.process?.ended;
    await this.#awaitPorts();
    requireDown(this.id, this.state(), 'restarts');
    if (this.#site.stopped.aborted)
      throw new HarnessError(`${this.id} cannot start: its cluster was stopped`);
    const log = this.#site.log(this.id);
    const { command, cwd, user } = this.#program;
    // At each start, because disk faults replace files.
    if (user !== undefined)
      for (const directory of [this.config, this.disk.path]) {
        this.#marks.openPathTo(directory);
        chownRecursively(directory, user);
      }
    const assertions = new AssertionFile(join(this.config, '.assertions.jsonl'));
    const env = {
      ...inheritVariables(),
      ...(user !== undefined && { HOME: this.config, USER: undefined }),
      ...this.#launch?.env,
      [SDK_OUTPUT]: assertions.path,
    };
    const isFirstStart = this.process === undefined;
    if (isFirstStart) this.#program.prepareData?.(env, user);
    const start = { command, args: this.#launch?.args ?? [], env, user };
    const incarnation = new NodeProcess({
      ...(this.enclose?.(start) ?? start),
      node: this.id,
      cwd,
      stdio: ['ignore', 'pipe', 'pipe'],
      marks: this.#marks,
    });
    this.process = incarnation;
    log.started();
    log.assertions.follow((hasExited) => assertions.take(hasExited));
    for (const pipe of [incarnation.pipes.stdout, incarnation.pipes.stderr])
      if (pipe !== null) log.follow(pipe);
    void incarnation.ended.then(() => {
      void log.assertions.read(true);
      if (!incarnation.wasKilled) log.ended('error', describeExit(incarnation));
    });
  }

  async terminate(graceMs: number): Promise<void> {
    await this.process?.terminate(this.#program.stopSignal ?? 'SIGTERM', graceMs);
  }

  async isListening(): Promise<boolean> {
    const [first] = this.ports.values();
    return (await this.#listeningPorts()).includes(first.port);
  }

  /** Says where the program listens, if that is not where it was told to. */
  async hint(): Promise<string | undefined> {
    const [[name, { port }]] = this.ports;
    const found = await this.#listeningPorts();
    if (found.length === 0 || found.includes(port)) return undefined;
    return `it listens on port ${found.join(', ')}, and not on ${port}: pass it \`listen.${name}\``;
  }

  async ending(): Promise<string> {
    const { incarnation } = this;
    await incarnation.ended;
    return describeExit(incarnation);
  }

  async hasSucceeded(): Promise<boolean> {
    await this.incarnation.ended;
    return this.incarnation.exitCode === 0;
  }

  /** Leaves out the target's own `files`, which may hold secrets. */
  storeData(directory: string): Promise<void> {
    const files = Object.keys(this.#launch?.files ?? {}).map((path) => resolve(this.config, path));
    return this.whileStill(() => this.disk.copyTo(directory, files));
  }

  async stop(): Promise<void> {
    // A killed program may leave things behind that no directory holds, as PostgreSQL does with its shared memory.
    await (this.#program.stopSignal === undefined ? this.kill() : this.terminate(STOP_MS));
    this.releasePorts();
  }

  async #listeningPorts(): Promise<number[]> {
    const sockets = await socketsOf(this.pids());
    return [...new Set(sockets.filter(({ peerPort }) => peerPort === undefined).map(({ port }) => port))];
  }

  async #awaitPorts(): Promise<void> {
    const deadline = performance.now() + PORT_MS_MAX;
    for (const [name, { port }] of this.ports) {
      const canGoOn = async (): Promise<boolean> => (await isPortFree(port)) || this.#site.stopped.aborted;
      if (await eventually(canGoOn, { withinMs: deadline - performance.now(), everyMs: POLL_MS })) continue;
      throw new HarnessError(
        `${this.id} cannot listen: another program has held its port ${port} (${name}) for ${PORT_MS_MAX} ms. ` +
          `Find it with 'lsof -i :${port}', stop it, and run again.`,
      );
    }
  }
}

function describeExit({ end, exitCode, leftOthers }: NodeProcess): string {
  if (exitCode !== 0 || !leftOthers) return end;
  return (
    `${end}; it went into the background, and its processes were killed. ` +
    'Keep it in the foreground: turn its daemon option off, or end its script with `wait`'
  );
}
