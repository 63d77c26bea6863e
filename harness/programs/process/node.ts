/** One node of a process cluster, across restarts: its ports, its disk, its log, and its current process, if any. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { HarnessError } from '../../base/errors.ts';
import { eventually } from '../../base/polling.ts';
import { writeWholeFile } from '../../base/files/run-file.ts';
import { DESCRIPTOR_SCRIPTS } from '../../platform/descriptors.ts';
import { runCommand } from '../../platform/run-command.ts';
import { LocalNode } from '../../platform/process/local-node.ts';
import { withFile } from '../../platform/process/with-file.ts';
import { EXIT_PORT_TAKEN, NODE_CONFIG_VARIABLE, type NodeConfig } from '../../node/config.ts';
import { isJsonObject } from '../../base/json.ts';
import type { NodeId } from '../../node/program.ts';
import { sleep } from '../../base/time.ts';
import { callNode } from '../../cluster/call.ts';
import type { HttpPool } from '../../cluster/http-pool.ts';
import type { ClusterPlan } from '../../cluster/cluster.ts';
import { createStartError } from '../../cluster/not-started.ts';
import { silentExitLine } from '../silent-exit.ts';
import type { RunMarks } from '../../platform/process/marks.ts';
import { NodeDirectory } from '../../platform/process/node-disk.ts';
import { NodeProcess, requireDown } from '../../platform/process/node-process.ts';
import { LOOPBACK } from '../../cluster/ports.ts';

const START_TIMEOUT_MS = 10_000;
/** Time that a restarted node waits for its old ports. */
const PORT_MS_MAX = 3000;
const HEALTH_TIMEOUT_MS = 500;
const POLL_MS = 20;
const PRLIMIT_TIMEOUT_MS = 15_000;
const PORT_ATTEMPTS_MAX = 5;

export interface ProcessNodeOptions {
  readonly id: NodeId;
  readonly plan: ClusterPlan;
  /** The bundled program, until `restart` gets another. */
  readonly script: string;
  readonly marks: RunMarks;
  readonly pool: HttpPool;
}

export class ProcessNode extends LocalNode {
  readonly #options: ProcessNodeOptions;
  readonly #directory: string;
  readonly disk: NodeDirectory;
  #script: string;
  #peers: Readonly<Record<NodeId, string>> = {};
  #starts = 0;
  #stopped = false;
  #cpuShare = 1;
  #descriptorsLimited = false;

  constructor(options: ProcessNodeOptions) {
    super(options.id);
    this.#options = options;
    this.#directory = join(options.plan.directory, 'nodes', options.id);
    this.disk = new NodeDirectory(join(this.#directory, 'data'), join(this.#directory, 'saved'));
    this.#script = options.script;
  }

  /** 0 before `prepare`. */
  port(name: 'peer' | 'client'): number {
    return this.ports.get(name)?.port ?? 0;
  }

  get hostsFile(): string {
    return join(this.#directory, 'hosts');
  }

  get endpoint(): string {
    return `http://${LOOPBACK}:${this.port('client')}`;
  }

  /** Another program may listen on the port of a node that is down. */
  get unreachableReason(): string | undefined {
    return this.isDown ? `${this.id} is down` : undefined;
  }

  /** Gives the node an empty disk and free ports. `peers` has the addresses of the proxies of its links. */
  async prepare(peers: Readonly<Record<NodeId, string>>): Promise<void> {
    this.#peers = peers;
    mkdirSync(this.disk.path, { recursive: true });
    if (readdirSync(this.disk.path).length > 0) {
      throw new HarnessError(
        `${this.id} must start with an empty data directory, but there are files in ${this.disk.path}; remove them`,
      );
    }
    for (const file of [this.#faultFile, `${this.#faultFile}.fired`]) rmSync(file, { force: true });
    await this.#choosePorts();
  }

  /** Starts the node for the first time, on other ports if another program has taken the chosen ones. */
  async start(): Promise<void> {
    for (let attempt = 1; attempt <= PORT_ATTEMPTS_MAX; attempt++) {
      if (attempt > 1) await this.#choosePorts();
      if ((await this.#launch()) === 'up') return;
    }
    throw this.#createPortError(`in ${PORT_ATTEMPTS_MAX} attempts on different ports`);
  }

  /** Restarts the node on the same ports and disk, and with `script` as another version of the program. */
  async restart(script = this.#script): Promise<void> {
    requireDown(this.id, this.state(), 'restarts');
    this.#script = script;
    if (this.#starts === 0) {
      await this.start();
      return;
    }
    const tryLaunch = async (): Promise<boolean> => (await this.#launch()) === 'up';
    // The launch does not wait for `#recordExit`, or another fault could find the node down meanwhile and start it too.
    const [, isUp] = await Promise.all([
      this.#recordExit(),
      eventually(tryLaunch, { withinMs: PORT_MS_MAX, everyMs: POLL_MS }),
    ]);
    if (!isUp) throw this.#createPortError(`for ${PORT_MS_MAX} ms`);
  }

  async throttle(share: number): Promise<void> {
    this.#cpuShare = share;
    if (this.state() !== 'down') await this.process?.throttle(share);
  }

  async limitDescriptors(limited: boolean): Promise<void> {
    this.#descriptorsLimited = limited;
    const { pid } = this.process ?? {};
    if (pid === undefined || this.state() === 'down') return;
    const script = DESCRIPTOR_SCRIPTS[limited ? 'limit' : 'restore'];
    const options = { environment: { pid: String(pid) }, timeoutMs: PRLIMIT_TIMEOUT_MS };
    const { code, output } = await runCommand('sh', ['-e', '-c', script], options);
    // A program may end itself when it can open nothing.
    if (code !== 0 && !this.isDown)
      throw new HarnessError(`Could not change the open-file limit of process ${pid}: ${output.trim()}`);
  }

  writeFaultFile(text: string): void {
    writeWholeFile(this.#directory, 'trouble.json', text);
  }

  log(): string {
    return existsSync(this.#logFile) ? readFileSync(this.#logFile, 'utf8') : '';
  }

  /** Ends the node for good, also in the middle of a start, and removes its temporary files. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.kill();
    this.releasePorts();
    for (const name of ['saved', 'hosts', 'trouble.json', 'trouble.json.fired'])
      rmSync(join(this.#directory, name), { recursive: true, force: true });
  }

  /** Limits that the system imposes end with a process, so they are applied again after each start. */
  async #reapplyLimits(): Promise<void> {
    if (this.#cpuShare < 1) await this.throttle(this.#cpuShare);
    if (this.#descriptorsLimited) await this.limitDescriptors(true);
  }

  /** Adds a line to the log if the previous process has exited by itself without logging why. */
  async #recordExit(): Promise<void> {
    const last = this.process;
    if (last === undefined || last.wasKilled) return;
    const log = this.log();
    await last.ended;
    appendFileSync(this.#logFile, silentExitLine(log, last.end));
  }

  async #choosePorts(): Promise<void> {
    await this.reservePorts(['peer', 'client']);
    if (this.#stopped) this.releasePorts();
  }

  async #launch(): Promise<'up' | 'port taken'> {
    if (this.#stopped) throw new HarnessError(`${this.id} cannot start: its cluster was stopped`);
    const node = withFile(this.#logFile, 'a', (log) => this.#spawn(log));
    this.process = node;
    this.#starts++;
    const deadline = Date.now() + START_TIMEOUT_MS;
    while (Date.now() < deadline) {
      if (node.state() === 'down') {
        await node.ended;
        if (node.exitCode === EXIT_PORT_TAKEN) return 'port taken';
        throw this.#createStartError(`it exited with ${node.end}`);
      }
      if (await this.#isServedBy(node)) {
        await this.#reapplyLimits();
        return 'up';
      }
      await sleep(POLL_MS);
    }
    await node.kill();
    throw this.#createStartError(`it did not respond on ${this.endpoint} within ${START_TIMEOUT_MS} ms`);
  }

  /**
   * The log goes straight to a file, so that no line is lost when the harness dies. Standard input comes from the
   * harness, so that the node ends when the harness does (harness/node/main.ts).
   */
  #spawn(log: number): NodeProcess {
    return new NodeProcess({
      node: this.id,
      command: process.execPath,
      args: ['--enable-source-maps', this.#script],
      // Nodes do not inherit settings of the harness's own Node.js (NODE_OPTIONS, coverage).
      env: { PATH: process.env['PATH'], [NODE_CONFIG_VARIABLE]: JSON.stringify(this.#config()) },
      stdio: ['pipe', log, log],
      marks: this.#options.marks,
    });
  }

  /** Whether this process answers, rather than another program on its port. */
  async #isServedBy(node: NodeProcess): Promise<boolean> {
    const reply = await callNode(this.endpoint, '_/health', {}, HEALTH_TIMEOUT_MS, this.#options.pool);
    return reply.kind === 'answer' && isJsonObject(reply.body) && reply.body['pid'] === node.pid;
  }

  #config(): NodeConfig {
    const { id, plan } = this.#options;
    return {
      id,
      peers: this.#peers,
      spares: plan.spares ?? [],
      hostsFile: this.hostsFile,
      host: LOOPBACK,
      peerPort: this.port('peer'),
      clientPort: this.port('client'),
      dataDirectory: this.disk.path,
      // The seed differs in each incarnation. Otherwise a restarted node would repeat its random draws.
      seed: `${plan.seed}/${id}/${this.#starts}`,
      options: plan.options,
      ...(plan.rarePaths === undefined ? {} : { rarePaths: { seed: plan.seed, share: plan.rarePaths } }),
      exitWithParent: true,
      troubleFile: this.#faultFile,
    };
  }

  get #faultFile(): string {
    return join(this.#directory, 'trouble.json');
  }

  get #logFile(): string {
    return join(this.#directory, 'node.log');
  }

  #createStartError(seen: string): Error {
    return createStartError({ node: this.id, seen, log: this.log(), isFirst: this.#starts === 1 });
  }

  #createPortError(howLong: string): HarnessError {
    const peer = this.port('peer');
    const client = this.port('client');
    return new HarnessError(
      `${this.id} cannot listen: another program held port ${client} (clients) or ${peer} (peers) of ` +
        `${LOOPBACK} ${howLong}. Find it with 'ss -ltnp', stop it, and run again.`,
    );
  }
}
