/**
 * Keeps the rules of one node in force (cluster/file-calls.ts). A traced program pays for every system call, so strace
 * is attached only while there is a rule. A thread can have only one tracer, so all rules share one strace, which is
 * replaced when their combined effect changes.
 *
 * A trap does not use strace's own `signal=KILL`. That counts calls by thread, kills only one process of a node, and
 * cannot tell files apart whose names are not known yet. Instead, strace delays each call, and this class
 * stops the node at the right one.
 *
 * This class runs where it sees the node's processes: in the harness, or in a helper container (tracer-main.ts).
 */
import { HarnessError } from '../../base/errors.ts';
import { oneAtATime } from '../../base/settle.ts';
import {
  type CallRule,
  type FileCall,
  type MetCalls,
  type Trap,
  filePattern,
} from '../../cluster/file-calls.ts';
import { isExiting } from '../../platform/process-table.ts';
import type { TracedCall } from './output.ts';
import { type Injections, Strace } from './strace.ts';

/** A process that begins while strace attaches is missed, and needs another attempt. */
const ATTEMPTS = 4;
const TRAP_DELAY_MS = 10;
/** Over half an hour. Older versions of strace take at most 2^31 microseconds. */
const HOLD_MS = 2_000_000;

export interface TracerSite {
  /** The node's data directory, as its program sees it. */
  readonly data: string;
  /** The node's living processes, with the one that was started first at the front. */
  readonly listPids: () => number[];
  readonly started?: (stracePid: number) => void;
}

interface Entry {
  readonly rule: CallRule;
  met: MetCalls;
  /** For a trap: the matching calls so far. It stops the node at the `nth`. */
  passes: number;
  isActive: boolean;
}

interface Attached {
  readonly strace: Strace;
  readonly firstPid: number;
  readonly injections: Injections;
  /** The rules that it enforces. They count the calls that it prints while it detaches, too. */
  entries: readonly Entry[];
  /** The trap that has stopped the node, or is about to. */
  sprungTrap?: Entry | undefined;
}

export class Tracer {
  readonly #site: TracerSite;
  readonly #entries = new Map<number, Entry>();
  readonly #removed = new Map<number, Entry>();
  readonly #serially = oneAtATime();
  #attached: Attached | undefined;

  constructor(site: TracerSite) {
    this.#site = site;
  }

  add(id: number, rule: CallRule): Promise<void> {
    this.#entries.set(id, { rule, met: { count: 0, file: '' }, passes: 0, isActive: true });
    return this.#update();
  }

  met(id: number): MetCalls {
    const removed = this.#removed.get(id);
    if (removed !== undefined) return removed.met;
    if (this.#attached?.strace.hasEnded === true && !isExiting(this.#attached.firstPid))
      throw new HarnessError(`strace ended early: ${this.#attached.strace.complaint}`);
    const entry = this.#entries.get(id);
    if (entry === undefined) throw new HarnessError(`there is no rule ${id}`);
    return entry.met;
  }

  remove(id: number): Promise<void> {
    const entry = this.#entries.get(id);
    if (entry !== undefined) {
      entry.isActive = false;
      this.#removed.set(id, entry);
    }
    this.#entries.delete(id);
    return this.#update();
  }

  /** Call when the node has started again. This ends all traps, which would otherwise block the restart. */
  restarted(): Promise<void> {
    for (const entry of this.#entries.values()) entry.isActive = entry.rule.effect !== 'trap';
    return this.#update();
  }

  /** While syncs are held, other rules are ignored, because replacing strace would release the held calls. */
  get #inForce(): Entry[] {
    const active = [...this.#entries.values()].filter(({ isActive }) => isActive);
    const holds = active.filter(({ rule }) => rule.effect === 'hold');
    return holds.length > 0 ? holds : active;
  }

  #update(): Promise<void> {
    return this.#serially(async () => {
      const entries = this.#inForce;
      const injections = combineRules(entries.map(({ rule }) => rule));
      const old = this.#attached;
      if (old !== undefined && isUpToDate(old, injections)) {
        old.entries = entries;
        return;
      }
      this.#attached = undefined;
      await old?.strace.detach();
      if (injections.length > 0) await this.#attach(injections, entries);
    });
  }

  async #attach(injections: Injections, entries: readonly Entry[]): Promise<void> {
    const { listPids, started } = this.#site;
    for (let attempt = 1; ; attempt++) {
      const pids = listPids();
      if (pids.length === 0) return;
      const strace = new Strace(pids, injections, (call) => this.#onCall(call, attached));
      const attached: Attached = { strace, firstPid: pids[0], injections, entries };
      this.#attached = attached;
      if (strace.pid !== undefined) started?.(strace.pid);
      await strace.awaitAttached(pids);
      if (strace.covers(listPids()) || attached.sprungTrap !== undefined) return;
      this.#attached = undefined;
      await strace.detach();
      if (attempt === ATTEMPTS)
        throw new HarnessError(
          `strace cannot attach (${strace.complaint}). End any debugger or tracer of the program, or run as root`,
        );
    }
  }

  #onCall(traced: TracedCall, attached: Attached): void {
    const { data } = this.#site;
    const { call, path } = traced;
    const file = `${path}/`.startsWith(`${data}/`) ? path.slice(data.length + 1) || '.' : path;
    for (const entry of attached.entries) {
      const { rule, isActive } = entry;
      if (call !== affectedCall(rule)) continue;
      if (rule.effect !== 'trap') entry.met = { count: entry.met.count + 1, file };
      else if (isActive && attached === this.#attached && isTrapped(file, rule)) {
        entry.passes++;
        if (entry.passes >= rule.nth) void springTrap(entry, attached, traced, file);
      }
    }
  }
}

function isTrapped(file: string, { only = '', except }: Trap): boolean {
  return file.includes(only) && !except.includes(filePattern(file));
}

/** If the call returns before the node is frozen, as it may on a busy machine, the trap waits for the next call. */
async function springTrap(entry: Entry, attached: Attached, call: TracedCall, file: string): Promise<void> {
  if (attached.sprungTrap !== undefined) return;
  attached.sprungTrap = entry;
  if (await attached.strace.freezeIn(call)) entry.met = { count: 1, file };
  else attached.sprungTrap = undefined;
}

function isUpToDate({ strace, firstPid, injections, sprungTrap }: Attached, wanted: Injections): boolean {
  if (strace.hasEnded || isExiting(firstPid)) return false;
  // A node stays in its trap, whatever other rules come and go.
  if (sprungTrap !== undefined) return sprungTrap.isActive;
  return injections.join() === wanted.join();
}

function affectedCall(rule: CallRule): FileCall {
  return rule.effect === 'trap' ? rule.call : 'sync';
}

function combineRules(rules: readonly CallRule[]): Injections {
  return [...Map.groupBy(rules, affectedCall)].map(([call, callRules]) => {
    const delays = callRules.map((rule) =>
      rule.effect === 'delay' ? rule.delayMs : { hold: HOLD_MS, trap: TRAP_DELAY_MS, fail: 0 }[rule.effect],
    );
    const delayUs = Math.ceil(1000 * Math.min(HOLD_MS, Math.max(...delays)));
    const error = callRules.some(({ effect }) => effect === 'fail') ? ['error=EIO'] : [];
    return [call, [...error, ...(delayUs > 0 ? [`delay_enter=${delayUs}`] : [])].join(':')];
  });
}
