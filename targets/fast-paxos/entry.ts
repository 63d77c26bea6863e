/**
 * A log entry: a client's command or query, with an id. Queries need a slot too, because without a leader no node knows
 * whether its state is the latest. A fast round can put one entry into two slots. The id identifies such duplicates,
 * and sessions ensure that the command takes effect once.
 */
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import { isCommand, type Command, type Query } from '../lib/replicated-log/state-machine.ts';

/** At most one of `command` and `query` is not null. */
export type Entry = { readonly id: string; readonly command: Command | null; readonly query: Query | null };

export const NO_OP: Entry = { id: '', command: null, query: null };

const QUERIES: ReadonlySet<Json | undefined> = new Set<Query['f']>(['read', 'contains', 'txn']);

function isQuery(value: Json | undefined): boolean {
  return isJsonObject(value) && QUERIES.has(value.f) && 'key' in value && 'value' in value;
}

export function isEntry(value: Json | undefined): value is Entry {
  return (
    isJsonObject(value) &&
    typeof value.id === 'string' &&
    (value.command === null || isCommand(value.command)) &&
    (value.query === null || isQuery(value.query))
  );
}
