/**
 * Reads the facts about sagas from a history. The clients' operations have the plans and the outcomes. The last
 * successful `audit` has the services' ledgers, which are the authoritative record of effects.
 *
 * A service may forget old entries. It then logs them as `archived`, with its name as `service`, and its ledger counts
 * them. So the checker has every effect, or knows that some are missing.
 */
import { UsageError } from '../../../harness/base/errors.ts';
import type { CheckContext } from '../../../harness/history/checker.ts';
import { pairCalls, type Call, type History, type Operation } from '../../../harness/history/operation.ts';
import { canonical, isJsonObject, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { show } from '../../../harness/history/words.ts';
import { isPlan, type Plan } from './plan.ts';
import { listLogged } from '../../common/logs.ts';

/** A change of an amount by a saga, as the service has recorded it. */
export interface Effect {
  readonly kind: 'done' | 'undone';
  readonly saga: string;
  /** The node that ran the saga, and the saga's number there. They tell sagas with the same id apart. */
  readonly origin: Json;
  readonly number: Json;
  /** The service. */
  readonly at: string;
  readonly step: string;
  readonly item: string;
  readonly add: number;
  /** The amount afterwards; null if the ledger does not say. */
  readonly left: Json;
  /** The effect's Lamport clock. Every effect that depends on this one has a higher clock. */
  readonly clock: number;
}

export interface Request {
  readonly id: string;
  readonly plan: Plan;
  /** Equal for requests that are copies of each other, if their ids are equal too. */
  readonly content: string;
  readonly ticket: Json;
  readonly call: Call;
}

/** One item of a service: its opening and closing amounts, and its changes in order. */
export interface Account {
  readonly at: string;
  readonly item: string;
  readonly opening: number;
  readonly left: number;
  readonly changes: readonly number[];
  /** False if forgotten changes are known only by their sum, which is then the first change. */
  readonly isWhole: boolean;
}

export interface Ledgers {
  readonly effects: readonly Effect[];
  readonly accounts: readonly Account[];
  /** The number of forgotten effects that are not in the logs. */
  readonly missing: number;
  /** How many outcomes each node guarantees to remember. */
  readonly kept: number;
}

export function requestsIn(history: History): Request[] {
  return pairCalls(history).flatMap((call) => {
    const { value } = call.invoke;
    const fields = isJsonObject(value) ? value : {};
    const { id = null, plan = null, isolated = false, choreographed = false, ticket = null } = fields;
    if (typeof id !== 'string' || plan === null) return [];
    if (!isPlan(plan))
      throw new UsageError(`operation ${call.invoke.index}: expected a saga plan, got ${show(plan)}`);
    return { id, plan, content: canonical([plan, isolated, choreographed]), ticket, call };
  });
}

export function auditsIn(history: History): readonly Call[] {
  return pairCalls(history).filter(({ invoke }) => invoke.f === 'audit');
}

export function readLedgers(audit: Operation, logs: CheckContext['logs']): Ledgers {
  const archives = Map.groupBy(listLogged(logs, 'archived'), ({ entry }) => entry['service']);
  const ledgers = Object.entries(objectIn(audit, audit.value)).map(([at, ledger]) => {
    const logged = (archives.get(at) ?? []).flatMap(({ entry }) =>
      effectsIn(audit, at, entry['entries'] ?? null),
    );
    return readLedger(audit, at, objectIn(audit, ledger), logged);
  });
  return {
    effects: ledgers.flatMap(({ effects }) => effects),
    accounts: ledgers.flatMap(({ accounts }) => accounts),
    missing: ledgers.reduce((sum, { missing }) => sum + missing, 0),
    kept: Math.min(...ledgers.map(({ kept }) => kept)),
  };
}

/** The logged effects that a ledger had already dropped when the audit read it, at `ledgerClock`. */
function listForgotten(logged: readonly Effect[], present: readonly Effect[], ledgerClock: number): Effect[] {
  // A service that crashes while archiving logs an entry twice.
  const byClock = new Map(logged.map((effect) => [effect.clock, effect]));
  for (const { clock } of present) byClock.delete(clock);
  return [...byClock.values()].filter(({ clock }) => clock <= ledgerClock);
}

function readLedger(audit: Operation, at: string, ledger: JsonObject, logged: readonly Effect[]): Ledgers {
  const { entries = null, items = null, archived = 0, clock = 0, kept = Infinity } = ledger;
  const present = effectsIn(audit, at, entries);
  const forgotten = listForgotten(logged, present, Number(clock));
  const missing = Math.max(0, Number(archived) - forgotten.length);
  const isWhole = missing === 0;
  const effects =
    isWhole && forgotten.length > 0 ? [...forgotten, ...present].sort((a, b) => a.clock - b.clock) : present;
  const effectsByItem = Map.groupBy(effects, ({ item }) => item);
  const accounts = Object.entries(objectIn(audit, items)).map(([item, amounts]) => {
    const { opening = null, left = null, archived: sum = 0 } = objectIn(audit, amounts);
    if (typeof opening !== 'number' || typeof left !== 'number') throw unreadable(audit, amounts);
    const known = effectsByItem.get(item)?.map(({ add }) => add) ?? [];
    return { at, item, opening, left, changes: isWhole ? known : [Number(sum), ...known], isWhole };
  });
  return { effects, accounts, missing, kept: Number(kept) };
}

function effectsIn(audit: Operation, at: string, entries: Json): Effect[] {
  if (!Array.isArray(entries)) throw unreadable(audit, entries);
  return (entries as readonly Json[]).flatMap((entry) => {
    const fields = objectIn(audit, entry);
    const { saga, origin = null, number = null, kind, step, item, add, left = null, clock } = fields;
    if (kind !== 'done' && kind !== 'undone') return [];
    if (typeof item !== 'string' || typeof add !== 'number') throw unreadable(audit, entry);
    if (typeof saga !== 'string' || typeof step !== 'string' || typeof clock !== 'number') {
      throw unreadable(audit, entry);
    }
    return { kind, saga, origin, number, at, step, item, add, left, clock };
  });
}

function objectIn(audit: Operation, value: Json): JsonObject {
  if (isJsonObject(value)) return value;
  throw unreadable(audit, value);
}

function unreadable({ index }: Operation, value: Json): UsageError {
  const form =
    '{ service: { entries: [{ saga, kind, step, item, add, clock }], items: { item: { opening, left } } } }';
  return new UsageError(`operation ${index}: expected an audit to return ${form}, got ${show(value)} in it`);
}
