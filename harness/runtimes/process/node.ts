/** One node of a process cluster, across restarts: its ports, its disk, its log, and its current process, if any. */
import type { Agent } from 'node:http';
import {
  appendFileSync,
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { HarnessError } from '../../base/errors.ts';
import { eventually } from '../../base/polling.ts';
import { EXIT_PORT_TAKEN, NODE_CONFIG_VARIABLE, type NodeConfig } from '../../node/config.ts';
import { isJsonObject } from '../../base/json.ts';
import type { NodeId } from '../../node/program.ts';
import { sleep } from '../../base/time.ts';
import { callNode } from '../../cluster/call.ts';
import type { ClusterPlan, NodeState } from '../../cluster/cluster.ts';
import { notStarted } from '../../cluster/not-started.ts';
import { silentExitLine } from '../../cluster/silent-exit.ts';
import { limitDescriptors } from './descriptors.ts';
import type { RunMarks } from '../../engine/process/marks.ts';
import { NodeDirectory } from '../../engine/process/node-disk.ts';
import { NodeProcess, requireDown } from '../../engine/process/node-process.ts';
import { reservePort, type ReservedPort, LOOPBACK } from '../../cluster/ports.ts';

/** Timeout for a node to answer after its start. */
const START_MS_MAX = 10_000;
/** Time that a restarted node waits for its old ports. */
const PORT_MS_MAX = 3000;
/** Timeout of one request, after which the node's process is checked. */
const ANSWER_MS_MAX = 500;
const POLL_MS = 20;
/** Number of times that other ports are tried at the first start. */
const PORT_ATTEMPTS_MAX = 5;

export interface ProcessNodeOptions {
  readonly id: NodeId;
  readonly plan: ClusterPlan;
  /** The bundled program, until `restart` gets another. */
  readonly script: string;
  readonly marks: RunMarks;
  readonly agent: Agent;
}

export class ProcessNode {
  readonly #options: ProcessNodeOptions;
  readonly #directory: string;
  readonly #disk: NodeDirectory;
  #script: string;
  #peers: Readonly<Record<NodeId, string>> = {};
  #ports = { peer: 0, client: 0 };
  /** Keeps other runs away from the ports, also while the node is down. */
  readonly #reserved: ReservedPort[] = [];
  #process: NodeProcess | undefined;
  #incarnation = 0;
  #stopped = false;
  /** Share of a processor. */
  #share = 1;
  #descriptorsLimited = false;

  constructor(options: ProcessNodeOptions) {
    this.#options = options;
    this.#directory = join(options.plan.directory, 'nodes', options.id);
    this.#disk = new NodeDirectory(join(this.#directory, 'data'));
    this.#script = options.script;
  }

  get dataDirectory(): string {
    return this.#disk.path;
  }

  get peerPort(): number {
    return this.#ports.peer;
  }

  get hostsFile(): string {
    return join(this.#directory, 'hosts');
  }

  get endpoint(): string {
    return `http://${LOOPBACK}:${this.#ports.client}`;
  }

  get isDown(): boolean {
    return this.#process?.isDown ?? true;
  }

  state(): NodeState {
    return this.#process?.state() ?? 'down';
  }

  /**
   * Gives the node an empty disk and free ports. Rejects with a HarnessError when the disk holds files.
   *
   * @param peers addresses of the proxies of the node's links
   */
  async prepare(peers: Readonly<Record<NodeId, string>>): Promise<void> {
    this.#peers = peers;
    mkdirSync(this.dataDirectory, { recursive: true });
    if (readdirSync(this.dataDirectory).length > 0) {
      throw new HarnessError(
        `${this.#options.id} would not begin empty: there are files in ${this.dataDirectory}`,
      );
    }
    for (const file of [this.#faultFile, `${this.#faultFile}.fired`]) rmSync(file, { force: true });
    await this.#choosePorts();
  }

  /** Starts the node for the first time, on other ports if another program has taken the chosen ones. */
  async start(): Promise<void> {
    for (let attempt = 1; attempt <= PORT_ATTEMPTS_MAX; attempt++) {
      if (attempt > 1) await this.#choosePorts();
      if ((await this.#run()) === 'up') return;
    }
    throw this.#portTaken(`in ${PORT_ATTEMPTS_MAX} attempts on different ports`);
  }

  /**
   * Restarts the node on the same ports and disk.
   *
   * @param script another program from now on
   */
  async restart(script = this.#script): Promise<void> {
    requireDown(this.#options.id, this.state(), 'restarts');
    this.#script = script;
    if (this.#incarnation === 0) {
      await this.start();
      return;
    }
    const starts = async (): Promise<boolean> => (await this.#run()) === 'up';
    // The start does not wait, because another fault could find the node down meanwhile and start it too.
    const [, isUp] = await Promise.all([
      this.#recordExit(),
      eventually(starts, { withinMs: PORT_MS_MAX, everyMs: POLL_MS }),
    ]);
    if (!isUp) throw this.#portTaken(`for ${PORT_MS_MAX} ms`);
  }

  async kill(): Promise<void> {
    await this.#process?.kill();
  }

  async pause(): Promise<void> {
    await this.#running().pause();
  }

  async resume(): Promise<void> {
    await this.#running().resume();
  }

  async throttle(share: number): Promise<void> {
    this.#share = share;
    if (this.state() !== 'down') await this.#process?.throttle(share);
  }

  async limitDescriptors(limited: boolean): Promise<void> {
    this.#descriptorsLimited = limited;
    const { pid } = this.#process ?? {};
    if (pid === undefined || this.state() === 'down') return;
    try {
      await limitDescriptors(pid, limited);
    } catch (error) {
      // A program may end itself when it can open nothing.
      if (this.state() !== 'down') throw error;
    }
  }

  /** Works on the node's files while the process is stopped. */
  async withDisk<T>(act: (disk: NodeDirectory) => T): Promise<T> {
    const onDisk = (): T => act(this.#disk);
    return this.#process === undefined ? onDisk() : this.#process.whileStill(onDisk);
  }

  /** Writes the node's fault state (harness/node/fault-state.ts). */
  async writeFaultFile(text: string): Promise<void> {
    mkdirSync(this.#directory, { recursive: true });
    writeFileSync(`${this.#faultFile}.new`, text);
    renameSync(`${this.#faultFile}.new`, this.#faultFile);
    return Promise.resolve();
  }

  log(): string {
    return existsSync(this.#logFile) ? readFileSync(this.#logFile, 'utf8') : '';
  }

  savedDirectory(number: number): string {
    return join(this.#directory, 'saved', String(number));
  }

  /** Ends the node for good, also in the middle of a start, and removes its temporary files. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.kill();
    this.#release();
    for (const name of ['saved', 'hosts', 'trouble.json', 'trouble.json.new', 'trouble.json.fired'])
      rmSync(join(this.#directory, name), { recursive: true, force: true });
  }

  /** Limits that the system imposes end with a process, so they are applied again after each start. */
  async #settleIn(): Promise<void> {
    if (this.#share < 1) await this.throttle(this.#share);
    if (this.#descriptorsLimited) await this.limitDescriptors(true);
  }

  async #recordExit(): Promise<void> {
    const last = this.#process;
    if (last === undefined || last.wasKilled) return;
    const log = this.log();
    await last.ended;
    appendFileSync(this.#logFile, silentExitLine(log, last.end));
  }

  async #choosePorts(): Promise<void> {
    this.#release();
    this.#ports = { peer: await this.#reserve(), client: await this.#reserve() };
    if (this.#stopped) this.#release();
  }

  async #reserve(): Promise<number> {
    const reserved = await reservePort();
    this.#reserved.push(reserved);
    return reserved.port;
  }

  /** Starts a new incarnation and waits until the node answers. */
  async #run(): Promise<'up' | 'port taken'> {
    const { id } = this.#options;
    if (this.#stopped) throw new HarnessError(`${id} does not start: its cluster was stopped`);
    const node = this.#spawn();
    this.#process = node;
    this.#incarnation++;
    const deadline = Date.now() + START_MS_MAX;
    while (Date.now() < deadline) {
      if (node.state() === 'down') {
        await node.ended;
        if (node.exitCode === EXIT_PORT_TAKEN) return 'port taken';
        throw this.#notStarted(`it ended by ${node.end}`);
      }
      if (await this.#answersAs(node)) {
        await this.#settleIn();
        return 'up';
      }
      await sleep(POLL_MS);
    }
    await node.kill();
    throw this.#notStarted(`it did not answer on ${this.endpoint} within ${START_MS_MAX} ms`);
  }

  /**
   * The log goes straight to a file, so that no line is lost when the harness dies. Standard input comes from the
   * harness, so that the node ends when the harness does (harness/node/main.ts).
   */
  #spawn(): NodeProcess {
    const log = openSync(this.#logFile, 'a');
    try {
      return new NodeProcess({
        node: this.#options.id,
        command: process.execPath,
        args: ['--enable-source-maps', this.#script],
        // Nodes do not inherit settings of the harness's own Node.js (NODE_OPTIONS, coverage).
        env: { PATH: process.env['PATH'], [NODE_CONFIG_VARIABLE]: JSON.stringify(this.#config()) },
        stdio: ['pipe', log, log],
        marks: this.#options.marks,
      });
    } finally {
      closeSync(log);
    }
  }

  /** Whether this process answers, rather than another program on its port. */
  async #answersAs(node: NodeProcess): Promise<boolean> {
    const reply = await callNode(this.endpoint, '_/health', {}, ANSWER_MS_MAX, this.#options.agent);
    return reply.kind === 'answer' && isJsonObject(reply.body) && reply.body['pid'] === node.pid;
  }

  #config(): NodeConfig {
    const { id, plan } = this.#options;
    return {
      id,
      peers: this.#peers,
      ...(plan.spares === undefined ? {} : { spares: plan.spares }),
      hostsFile: this.hostsFile,
      host: LOOPBACK,
      peerPort: this.#ports.peer,
      clientPort: this.#ports.client,
      dataDirectory: this.dataDirectory,
      // The seed differs in each incarnation. Otherwise a restarted node would repeat its random draws.
      seed: `${plan.seed}/${id}/${this.#incarnation}`,
      options: plan.options,
      ...(plan.rarePaths === undefined ? {} : { rarePaths: { seed: plan.seed, share: plan.rarePaths } }),
      exitWithParent: true,
      troubleFile: this.#faultFile,
    };
  }

  #running(): NodeProcess {
    if (this.#process !== undefined && this.state() !== 'down') return this.#process;
    throw new HarnessError(`${this.#options.id} is down: it cannot be paused or resumed`);
  }

  get #faultFile(): string {
    return join(this.#directory, 'trouble.json');
  }

  get #logFile(): string {
    return join(this.#directory, 'node.log');
  }

  #notStarted(seen: string): Error {
    const log = this.log();
    return notStarted({ node: this.#options.id, seen, log, isFirst: this.#incarnation === 1 });
  }

  #portTaken(howLong: string): HarnessError {
    const { peer, client } = this.#ports;
    return new HarnessError(
      `${this.#options.id} cannot listen: another program held port ${client} (clients) or ${peer} (peers) of ` +
        `${LOOPBACK} ${howLong}. Find it with 'ss -ltnp', end it, and run again.`,
    );
  }

  #release(): void {
    for (const reserved of this.#reserved.splice(0)) reserved.release();
  }
}
