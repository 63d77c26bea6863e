/**
 * Logs a running digest of the entries that a replica has applied, so that checkers/replication/agreement.ts can
 * compare replicas. The digest is FNV-1a over the JSON of the entries. Once two digests differ, they stay different.
 *
 * More digests allow more comparisons, but must not flood the log. So a replica logs one for every entry while entries
 * come slowly, for every 64th entry at any speed, and when it enters a new term or ballot. Each digest comes with the
 * commands since the previous one, so that a report can show the two that differ. Under load those are left out too.
 */
import { FNV_BASIS, fnv1a } from '../../../harness/base/fnv.ts';
import type { Json } from '../../../harness/base/json.ts';
import type { NodeContext } from '../../../harness/node/program.ts';
import { shortened } from '../user-values.ts';
import type { Command, Outcome, Query, StateMachine } from './state-machine.ts';

const DIGEST_INTERVAL = 64;
const WINDOW_MS = 1000;
/** Above this many digests in a window, only every `DIGEST_INTERVAL`th entry gets one. */
const DIGESTS_PER_WINDOW = 32;
const COMMANDS_PER_WINDOW = 1024;
const COMMAND_LENGTH_MAX = 160;

type Progress = { readonly index: number; readonly digest: number };

export class AuditedMachine implements StateMachine {
  readonly #machine: StateMachine;
  readonly #context: Pick<NodeContext, 'log' | 'clock'>;
  #progress: Progress = { index: 0, digest: FNV_BASIS };
  #reportedIndex = 0;
  #unsaved = 0;
  /** Start of the current window on the monotonic clock, and the digests and commands logged in it. */
  #window = { began: -Infinity, digests: 0, commands: 0 };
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
    if (index % DIGEST_INTERVAL === 0 || this.#mayLogDigest()) this.report();
    return this.#machine.apply(index, command);
  }

  read(query: Query): Outcome {
    return this.#machine.read(query);
  }

  #mayLogDigest(): boolean {
    const now = this.#context.clock.monotonic();
    if (now - this.#window.began >= WINDOW_MS) this.#window = { began: now, digests: 0, commands: 0 };
    return this.#window.digests < DIGESTS_PER_WINDOW;
  }

  /** Logs the current digest, unless it is in the log already. */
  report(): void {
    const { index, digest } = this.#progress;
    if (index === this.#reportedIndex) return;
    this.#reportedIndex = index;
    this.#window.digests += 1;
    this.#context.log.info('applied', {
      index,
      digest: digest.toString(16).padStart(8, '0'),
      commands: this.#takeRecent(),
    });
  }

  /** Takes the recent commands, in the format that checkers/replication/differing-slot.ts reads. */
  #takeRecent(): Json {
    const recent = this.#recent.splice(0);
    this.#window.commands += recent.length;
    if (this.#window.commands > COMMANDS_PER_WINDOW) return [];
    const now = this.#context.clock.monotonic();
    return recent.map(([time, text]) => [Math.round(now - time), shortened(text, COMMAND_LENGTH_MAX)]);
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
