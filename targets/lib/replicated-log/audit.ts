/**
 * Logs a digest of everything a replica has applied, so that replicas can be compared
 * (checkers/replication/agreement.ts). Two replicas that applied the same entries up to an index have the same digest
 * there, and so have two incarnations of one replica. Replicas that differ once have different digests ever after.
 *
 * A digest is logged for every entry while entries come slowly, for every 64th entry at any speed, and once
 * when a replica enters a new term or ballot. More digests allow more comparisons, but at full speed they
 * must not drown the log.
 *
 * Each digest comes with the commands since the one before, so that a report can show the two that differ. Their
 * length and their number per second are limited. Beyond that, a difference is known only to within 64 entries.
 *
 * The digest is 32-bit FNV-1a over the JSON of the entries. Each step maps different digests to different
 * digests, so replicas that differ once cannot look alike again. It does not protect against malice.
 */
import { FNV_BASIS, fnv1a } from '../../../harness/base/fnv.ts';
import type { Json } from '../../../harness/base/json.ts';
import type { NodeContext } from '../../../harness/node/program.ts';
import { shortened } from '../user-values.ts';
import type { Command, Outcome, Query, StateMachine } from './state-machine.ts';

/** At full speed, one digest per this many entries. */
const INTERVAL = 64;
/** Above this many digests within `WINDOW_MS`, only every `INTERVAL`th entry gets one. */
const LINES_MAX = 32;
const WINDOW_MS = 1000;
/** The maximum number of commands logged within `WINDOW_MS`, and the maximum length of each in characters. */
const COMMANDS_MAX = 1024;
const TEXT_MAX = 160;

/** The last applied index, and the digest of all entries up to it. */
type Progress = { readonly index: number; readonly digest: number };

/** Wraps a state machine and logs digests of what it applies. */
export class AuditedMachine implements StateMachine {
  readonly #machine: StateMachine;
  readonly #context: Pick<NodeContext, 'log' | 'clock'>;
  #progress: Progress = { index: 0, digest: FNV_BASIS };
  #reported = 0;
  #unsaved = 0;
  /** Start of the current window on the monotonic clock, and the digests and commands logged in it. */
  #window = { began: -Infinity, lines: 0, commands: 0 };
  /** The commands of the last slots that are not logged yet, with their times on the monotonic clock. */
  #recent: (readonly [time: number, text: string])[] = [];

  constructor(machine: StateMachine, context: Pick<NodeContext, 'log' | 'clock'>) {
    this.#machine = machine;
    this.#context = context;
  }

  /** The length of the commands that were applied since the last snapshot, in characters. */
  get unsaved(): number {
    return this.#unsaved;
  }

  apply(index: number, command: Command | null): Outcome {
    const { index: before, digest } = this.#progress;
    if (index !== before + 1) {
      this.#context.log.error('applied-out-of-order', { index, before });
      this.#recent = [];
    }
    const text = JSON.stringify(command);
    this.#progress = { index, digest: fnv1a(text, digest) };
    this.#unsaved += text.length;
    this.#recent.push([this.#context.clock.monotonic(), text]);
    if (index % INTERVAL === 0 || this.#hasRoom()) this.report();
    return this.#machine.apply(index, command);
  }

  read(query: Query): Outcome {
    return this.#machine.read(query);
  }

  #hasRoom(): boolean {
    const now = this.#context.clock.monotonic();
    if (now - this.#window.began >= WINDOW_MS) this.#window = { began: now, lines: 0, commands: 0 };
    return this.#window.lines < LINES_MAX;
  }

  /** Logs the current digest, unless it is in the log already. */
  report(): void {
    const { index, digest } = this.#progress;
    if (index === this.#reported) return;
    this.#reported = index;
    this.#window.lines += 1;
    this.#context.log.info('applied', {
      index,
      digest: digest.toString(16).padStart(8, '0'),
      commands: this.#takeRecent(),
    });
  }

  /**
   * Takes the recent commands, in the format that checkers/replication/differing-slot.ts reads. Returns none once the
   * current window has exceeded `COMMANDS_MAX`.
   */
  #takeRecent(): Json {
    const recent = this.#recent.splice(0);
    this.#window.commands += recent.length;
    if (this.#window.commands > COMMANDS_MAX) return [];
    const now = this.#context.clock.monotonic();
    return recent.map(([time, text]) => [Math.round(now - time), shortened(text, TEXT_MAX)]);
  }

  save(): string {
    this.#unsaved = 0;
    return `${JSON.stringify(this.#progress)}\n${this.#machine.save()}`;
  }

  restore(text: string): void {
    const end = text.indexOf('\n');
    this.#progress = JSON.parse(text.slice(0, end)) as Progress;
    this.#recent = [];
    this.#unsaved = 0;
    this.#machine.restore(text.slice(end + 1));
  }
}
