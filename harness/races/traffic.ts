/**
 * The statements that an application sends, as the search sees them. They tell when a request is held, when it waits,
 * and when its work is over, which may be long after its response.
 */
import { sleep } from '../base/time.ts';
import type { Application, TracedStatement, Wire } from '../cluster/application.ts';
import { PROTOCOLS } from '../external/databases/protocols.ts';

const POLL_MS = 2;
/** Long waits need no precision. */
const SLOW_POLL = { afterMs: 100, ms: 10 };
/** Checks of a connection, and statements that are only prepared. */
const EMPTY_SQL = /^(?:select \?)? ?;?$/;
/** An idle worker stays in one of these for as long as it likes. */
const BLOCKING = /^(?:B[LRZM]\w*(?:POP|MOVE)|XREAD)/;

export interface Sent extends TracedStatement {
  readonly service: string;
  readonly wire: Wire;
  /** The request that was running when the statement came. Absent if both were. */
  readonly turn: number | undefined;
}

export class Traffic {
  /** See `Sent.turn`. Poll before you change it. */
  turn: number | undefined;
  hasQueue = false;
  readonly #application: Application;
  readonly #wires: readonly Wire[];
  readonly #routine: Set<string>;
  readonly #sent = new Map<string, Sent>();
  #uncommitted: readonly string[] = [];
  #activeMs = 0;

  /**
   * @param wires of the application's services
   * @param routine what `learnRoutine` has found; all starts of one application share it
   */
  constructor(application: Application, wires: readonly Wire[], routine: Set<string>) {
    this.#application = application;
    this.#wires = wires;
    this.#routine = routine;
  }

  /** Since `clear`, without the routine. */
  get statements(): Sent[] {
    return [...this.#sent.values()].filter((one) => !this.#isRoutine(one));
  }

  get hasUncommitted(): boolean {
    return this.#uncommitted.length > 0;
  }

  get cued(): Sent | undefined {
    return [...this.#sent.values()].find(({ isCued }) => isCued);
  }

  clear(): void {
    this.#sent.clear();
  }

  /** Takes the statements since `clear` for what the application does by itself, such as polling an empty queue. */
  learnRoutine(): void {
    for (const one of this.statements)
      this.#routine.add(identify(one)).add(`${identify(one)} ${summarize(one.outcome)}`);
  }

  async poll(): Promise<void> {
    const { services } = this.#application;
    const traces = await this.#application.takeTraces();
    for (const [at, { statements }] of traces.entries())
      for (const statement of statements) {
        const key = `${at} ${statement.id}`;
        const { turn } = this.#sent.get(key) ?? this;
        const sent = { ...statement, service: services[at], wire: this.#wires[at], turn };
        this.#sent.set(key, sent);
        if (!this.#isRoutine(sent) && !(sent.isCued && sent.isOpen)) this.#activeMs = performance.now();
      }
    this.#uncommitted = traces.flatMap(({ uncommitted }, at) => uncommitted.map((id) => `${at} ${id}`));
    this.hasQueue = traces.some(({ hasQueue }) => hasQueue);
  }

  /** Polls until the condition holds. Returns false if it does not within the limit. */
  async until(condition: () => boolean | Promise<boolean>, limitMs: number): Promise<boolean> {
    for (const begunMs = performance.now(); ;) {
      await this.poll();
      if (await condition()) return true;
      const waitedMs = performance.now() - begunMs;
      if (waitedMs >= limitMs) return false;
      await sleep(waitedMs > SLOW_POLL.afterMs ? SLOW_POLL.ms : POLL_MS);
    }
  }

  /** Whether no statement or transaction of this turn, or of any, is open, and nothing has come for a while. */
  isQuiet(quietMs: number, sinceMs: number, turn?: number): boolean {
    const open = [
      ...[...this.#sent.values()].filter(({ isOpen }) => isOpen),
      ...this.#uncommitted.flatMap((key) => this.#sent.get(key) ?? []),
    ];
    const isBusy = open.some((one) => (turn === undefined || one.turn === turn) && !this.#isRoutine(one));
    return !isBusy && performance.now() - Math.max(this.#activeMs, sinceMs) >= quietMs;
  }

  /** Waits until it is quiet. Returns false if that takes longer than the limit. */
  settle(quietMs: number, limitMs: number): Promise<boolean> {
    const sinceMs = performance.now();
    return this.until(() => this.isQuiet(quietMs, sinceMs), quietMs + limitMs);
  }

  /** A poll that finds work has another outcome than one that finds none. */
  #isRoutine(statement: Sent): boolean {
    const { wire, template, outcome, isOpen } = statement;
    if (PROTOCOLS[wire].isSql && EMPTY_SQL.test(template)) return true;
    if (wire === 'redis' && /^(?:PING|INFO)/.test(template)) return true;
    if (wire === 'redis' && BLOCKING.test(template)) return isOpen || outcome === 'nil';
    if (this.#routine.size === 0) return false;
    return this.#routine.has(isOpen ? identify(statement) : `${identify(statement)} ${summarize(outcome)}`);
  }
}

/** Beside SQL, a template says too little. So this has the script, or the key or path without its ids. */
function identify({ service, wire, template, text }: Sent): string {
  if (PROTOCOLS[wire].isSql) return `${service} ${template}`;
  const head = text.split(' ', 2).join(' ');
  return `${service} ${head.startsWith('EVALSHA') ? head : head.replaceAll(/[\w-]*\d[\w-]*/g, '*')}`;
}

/** Tells only none from some, because what a poll reads, such as the latest id, changes with any request. */
function summarize(outcome: string): string {
  return outcome.split(':', 1)[0].replaceAll(/[1-9]\d*/g, 'n');
}
