/**
 * Messages that arrive seconds late: after an election, a partition or a restart. They are chosen by type. Each type
 * has the same allowance, so a vote is late far more often than any one heartbeat.
 *
 * A stale message does harm only while its receiver expects a fresh one. So half of the late messages wait, once they
 * are old enough, until the next message of their type is sent to their receiver, and arrive just before it.
 */
import { getOrInsert } from '../base/collections.ts';
import { fnv1a } from '../base/fnv.ts';
import type { Json } from '../base/json.ts';
import { createRandom, type Random } from '../base/random.ts';
import { typeOf } from '../node/message-type.ts';
import type { NodeId } from '../node/program.ts';
import type { SimEntry, SimObserver } from './observer.ts';
import type { LateRule } from './options.ts';

/** A type can save up its allowance for this many messages, so that a whole round of votes can be late. */
const BURST = 3;
/** The most old messages of a type that wait for one receiver. */
const WAITING_MAX = 8;

/** What happens to a late message. */
export interface Lateness {
  readonly ms: number;
  /** Whether a copy arrives in time as well. */
  readonly isCopy: boolean;
  /** Call after `ms`. It calls `deliver` now or later. */
  readonly due: (deliver: () => void) => void;
}

interface Type {
  /** The rules that have chosen this type, each with the time up to which its allowance is spent. */
  readonly rules: readonly { readonly rule: LateRule; spentMs: number }[];
  readonly waiting: Map<NodeId, (() => void)[]>;
}

export class LateMessages {
  readonly #rules: readonly LateRule[];
  readonly #types = new Map<string, Type>();

  constructor(rules: readonly LateRule[]) {
    this.#rules = rules;
  }

  /** Sees every message that is sent. Delivers the old messages that waited for it, and says whether it is late. */
  see(to: NodeId, message: Json, nowMs: number, random: Random): Lateness | undefined {
    const { rules, waiting } = this.#typeOf(message);
    if (rules.length === 0) return undefined;
    const old = waiting.get(to);
    if (old !== undefined && waiting.delete(to)) for (const deliver of old) deliver();
    for (const chosen of rules) {
      const { everyMs, chance, mostMs, untilMs, copies } = chosen.rule;
      if (nowMs < chosen.spentMs || nowMs > untilMs || !random.chance(chance)) continue;
      chosen.spentMs = Math.max(chosen.spentMs, nowMs - (BURST - 1) * everyMs) + everyMs;
      const wait = (deliver: () => void): void => {
        waiting.set(to, [...(waiting.get(to) ?? []), deliver].slice(-WAITING_MAX));
      };
      // Squared, because short delays differ more in their effect than long ones.
      const ms = mostMs * random.next() ** 2;
      return { ms, isCopy: copies, due: random.chance(0.5) ? wait : (deliver) => deliver() };
    }
    return undefined;
  }

  #typeOf(message: Json): Type {
    const name = typeOf(message);
    return getOrInsert(this.#types, name, () => {
      const rules = this.#rules.filter((rule) => chooses(rule, name));
      return { rules: rules.map((rule) => ({ rule, spentMs: -Infinity })), waiting: new Map() };
    });
  }
}

/** Collects the types of the messages of a run. */
export class TypesSent implements SimObserver {
  readonly types = new Set<string>();

  note(entry: SimEntry): void {
    if (entry.what === 'send') this.types.add(typeOf(entry.message));
  }
}

/** The rule with the names of the types that it chooses among these. A run that sends no other type stays the same. */
export function byName(rule: LateRule, types: readonly string[]): LateRule {
  return { ...rule, types: types.filter((type) => chooses(rule, type)).sort() };
}

function chooses({ types }: LateRule, type: string): boolean {
  if (Array.isArray(types)) return types.includes(type);
  return createRandom(String(fnv1a(type, types.seed))).chance(types.share);
}
