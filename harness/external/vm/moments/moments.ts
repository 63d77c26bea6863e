/**
 * Watches the moments at which a node in the guest can be crashed (node/moments.ts): its changes of files, and the
 * messages that it sends. The guest has one processor, and the agent has the highest priority. So the node's program
 * runs no instruction between a moment and the host's response to it.
 */
import { asPromise } from '../../../base/settle.ts';
import type { CrashPoint } from '../../../cluster/cluster.ts';
import type { Ambush } from '../../../node/fault-state.ts';
import { CrashPoints } from '../../../simulator/application/crash-points.ts';
import type { Simulation } from '../../../simulator/application/simulation.ts';
import { nameMessage } from '../../../simulator/application/message-names.ts';
import { GATEWAY } from '../guest/layout.ts';
import { PING_PORT } from '../network.ts';
import type { NodeContext } from '../process.ts';
import { type CallRulesPlan, CallRules } from './call-rules.ts';
import { FileEvents, type FileVerb } from './file-events.ts';
import { type SentMessage, SentMessages } from './sent-messages.ts';
import { createSyncTimes } from './sync-times.ts';
import type { HeldSync } from '../guest/syncs.ts';

const SIZE_CLASS_MIN = 16;

interface NodeControl extends Pick<CallRulesPlan, 'freeze'> {
  isPaused(): boolean;
  /** Resolves when the node can be restarted. */
  die(byPowerFailure: boolean): Promise<void>;
}

export class NodeMoments {
  readonly rules: CallRules;
  /** Whether the program has been seen to listen since its start. */
  isUp = false;
  readonly #node: NodeControl;
  readonly #points: CrashPoints;
  readonly #fileEvents: FileEvents;
  readonly #messages: SentMessages;
  /** The files that were written while writes were reported, and not synced since. */
  readonly #unsynced = new Set<string>();
  #isArmed = false;
  /** Resolves when the node can be restarted after its latest crash. */
  #death = Promise.resolve();

  constructor(
    { id, guest, files, slot }: NodeContext,
    simulation: Simulation,
    data: string,
    node: NodeControl,
  ) {
    const { world, time, settings } = simulation;
    this.#node = node;
    const random = world.random(`syncs/${id}`);
    this.rules = new CallRules({ ...node, time, drawSyncMs: createSyncTimes(settings, random) });
    this.#points = new CrashPoints(simulation, {
      id,
      isUp: () => this.isUp,
      hasUnsyncedData: () => this.#unsynced.size > 0,
      die: (_, byPowerFailure) => {
        this.#death = node.die(byPowerFailure);
        // `callOff` and `arm` report the error.
        this.#death.catch(() => undefined);
      },
    });
    this.#fileEvents = new FileEvents(guest, files, data, (verb, file) => this.#passFile(verb, file));
    this.#messages = new SentMessages(guest, slot, (message) => this.#passMessage(message));
  }

  /** Responds to the probe `points`. */
  get passes(): Readonly<Record<string, number>> {
    return { ...this.#points.passes };
  }

  /** Call before each start of the program. */
  begin(): void {
    this.isUp = false;
    this.#unsynced.clear();
    this.rules.endTraps();
    this.#points.begin();
    this.#fileEvents.begin();
  }

  /** Call when the node is about to die. */
  end(): void {
    this.#points.ambushes.end();
    this.#fileEvents.end();
  }

  async sync(sync: HeldSync, file: string): Promise<void> {
    if (!(await this.rules.performSync(sync, file))) return;
    this.#unsynced.delete(file);
    // A crash would end the pause before its probe has seen it.
    if (!this.#node.isPaused()) this.#points.passFile('disk', 'synced', file);
  }

  async arm(crash: CrashPoint | undefined): Promise<void> {
    this.#isArmed = crash !== undefined;
    this.#points.arm(crash);
    this.#updateWatchers();
    await this.#death;
  }

  ambush(ambush: Ambush, died: (moment: string) => void): Promise<void> {
    return asPromise(() => {
      const report = (moment: string): void =>
        void this.#death.finally(() => died(moment)).catch(() => undefined);
      this.#points.ambushes.lay(ambush, report);
      this.#updateWatchers();
    });
  }

  async callOff(ambush: Ambush): Promise<void> {
    this.#points.ambushes.callOff(ambush);
    this.#updateWatchers();
    await this.#death;
  }

  /** Each report costs CPU time, so writes and messages are reported only while a crash waits for them. */
  #updateWatchers(): void {
    const { isWaiting } = this.#points.ambushes;
    if (!isWaiting) this.#unsynced.clear();
    this.#fileEvents.reportWrites(isWaiting || this.#isArmed);
    this.#messages.report(isWaiting);
  }

  #passFile(verb: FileVerb, file: string): void {
    const isCompaction = verb === 'renamed' || verb === 'removed';
    if (isCompaction) this.rules.meetTraps(verb === 'renamed' ? 'rename' : 'unlink', file);
    if (verb === 'wrote') this.#unsynced.add(file);
    if (verb === 'removed') this.#unsynced.delete(file);
    this.#points.passFile(isCompaction ? 'compaction' : 'disk', verb, file);
  }

  #passMessage({ address, port, content }: SentMessage): void {
    // For a paused node, the kernel only sends old messages again.
    if (port === PING_PORT || this.#node.isPaused()) return;
    if (address === GATEWAY) this.#points.pass('answer', 'sent a response');
    else this.#points.pass('send', `sent ${describeMessage(content)}`);
  }
}

/** In a binary protocol, only its size tells a vote from a heartbeat. */
function describeMessage(content: Buffer): string {
  const name = nameMessage(content);
  return name === 'data'
    ? `up to ${Math.max(SIZE_CLASS_MIN, 2 ** Math.ceil(Math.log2(content.length)))} bytes`
    : name;
}
