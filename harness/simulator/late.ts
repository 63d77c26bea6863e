/**
 * Makes some messages arrive seconds late, for example after an election or a restart. Each type of message has the
 * same budget of late messages, so a rare vote is late far more often than a frequent heartbeat.
 *
 * A stale message does harm only while its receiver expects a fresh one. So after their delay, half of the late
 * messages wait for the next message of the same type to the same receiver, and arrive just before it.
 */
import { fnv1a } from '../base/fnv.ts';
import type { Json } from '../base/json.ts';
import { createRandom, type Random } from '../base/random.ts';
import { readMessageType } from '../node/message-type.ts';
import type { NodeId } from '../node/program.ts';
import type { SimEntry, SimObserver } from './observer.ts';
import type { LateRule } from './options.ts';

/** A type can save up its budget for this many messages, so that a whole round of votes can be late. */
const BURST = 3;
const WAITING_MAX = 8;

export interface Lateness {
  readonly ms: number;
  /** Whether a copy arrives in time as well. */
  readonly isCopy: boolean;
  /** Call this after `ms`. It calls `deliver` at once, or when the next message of the type is sent. */
  readonly due: (deliver: () => void) => void;
}

interface TypeState {
  /** The rules that apply to this type, each with the time until which its budget is used up. */
  readonly rules: readonly { readonly rule: LateRule; usedUntilMs: number }[];
  readonly waiting: Map<NodeId, (() => void)[]>;
}

export class LateMessages {
  readonly #rules: readonly LateRule[];
  readonly #types = new Map<string, TypeState>();

  constructor(rules: readonly LateRule[]) {
    this.#rules = rules;
  }

  /** Call for every message that is sent. Delivers the late messages that waited for it, and may make it late too. */
  see(to: NodeId, message: Json, nowMs: number, random: Random): Lateness | undefined {
    const { rules, waiting } = this.#getTypeState(message);
    if (rules.length === 0) return undefined;
    const overdue = waiting.get(to) ?? [];
    waiting.delete(to);
    for (const deliver of overdue) deliver();
    for (const budget of rules) {
      const { everyMs, chance, mostMs, untilMs, copies } = budget.rule;
      const mayBeLate = nowMs >= budget.usedUntilMs && nowMs <= untilMs;
      if (!mayBeLate || !random.chance(chance)) continue;
      budget.usedUntilMs = Math.max(budget.usedUntilMs, nowMs - (BURST - 1) * everyMs) + everyMs;
      const waitForNextMessage = (deliver: () => void): void => {
        waiting.set(to, [...(waiting.get(to) ?? []), deliver].slice(-WAITING_MAX));
      };
      // Squaring favours short delays, whose effects vary more than those of long ones.
      const ms = mostMs * random.next() ** 2;
      return { ms, isCopy: copies, due: random.chance(0.5) ? waitForNextMessage : (deliver) => deliver() };
    }
    return undefined;
  }

  #getTypeState(message: Json): TypeState {
    const name = readMessageType(message);
    return this.#types.getOrInsertComputed(name, () => {
      const rules = this.#rules.filter((rule) => selectsType(rule, name));
      return { rules: rules.map((rule) => ({ rule, usedUntilMs: -Infinity })), waiting: new Map() };
    });
  }
}

export class TypesSent implements SimObserver {
  readonly types = new Set<string>();

  note(entry: SimEntry): void {
    if (entry.what === 'send') this.types.add(readMessageType(entry.message));
  }
}

/** Replaces the rule's share of types by the names that it selects from `types`. The run stays the same. */
export function resolveRuleTypes(rule: LateRule, types: readonly string[]): LateRule {
  return { ...rule, types: types.filter((type) => selectsType(rule, type)).sort() };
}

function selectsType({ types }: LateRule, type: string): boolean {
  if (Array.isArray(types)) return types.includes(type);
  return createRandom(String(fnv1a(type, types.seed))).chance(types.share);
}
