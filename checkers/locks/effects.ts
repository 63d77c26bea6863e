/**
 * Reads from a history the effects on a resource that a lock guards. The holder of the lock reads the resource's
 * value, computes a new one and writes it: an `update`. A `cas-update` does the same without a lock, on condition
 * that no other client wrote in between. Both return
 *
 *     { id, token, base, version }
 *
 * These are: the item that was added to the value, the fencing token of the write (null without a lock), the
 * version that was read, and the version that the write made. The resource counts the writes that it accepts. A
 * `read` returns `{ value, version, effects }`. The value lists the ids, and each effect is `{ id, token, base,
 * version, holder }`, as the resource recorded it. So reads also show updates whose outcome is unknown.
 */
import { canonical, isJsonObject, asList, type Json } from '../../harness/base/json.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { byKey, hasUnknownOutcome } from '../common/calls.ts';
import { hasNumbers } from '../common/vocabulary.ts';
import { UPDATES } from './holds.ts';

export interface Effect {
  readonly id: string;
  readonly token: number | null;
  readonly base: number;
  readonly version: number;
  /** The operation that shows it. */
  readonly call: Call;
}

export interface ReadOfResource {
  readonly ids: ReadonlySet<string>;
  /** An id that occurs more than once in the value. */
  readonly repeated: string | undefined;
  readonly call: Call;
}

export interface ResourceHistory {
  readonly acknowledged: readonly Effect[];
  /** Each accepted write once, by version. A version occurs twice if the resource forgot a write. */
  readonly effects: readonly Effect[];
  readonly reads: readonly ReadOfResource[];
  /** Number of updates whose outcome is unknown. */
  readonly unsure: number;
}

function effectOf(value: Json, call: Call): Effect[] {
  if (!isJsonObject(value)) return [];
  const { id, token = null, base, version } = value;
  if (typeof id !== 'string' || typeof base !== 'number' || typeof version !== 'number') return [];
  return [{ id, token: typeof token === 'number' ? token : null, base, version, call }];
}

const isEffect = (result: Json): boolean =>
  hasNumbers(result, 'base', 'version') && isJsonObject(result) && typeof result['id'] === 'string';

/** The results that `listResources` can read. */
export const RESOURCE_RESULTS = {
  ...Object.fromEntries(UPDATES.map((f) => [f, isEffect])),
  read: isJsonObject,
};

function resourceOf(calls: readonly Call[]): ResourceHistory {
  const done = calls.filter(({ completion }) => completion?.type === 'ok');
  const acknowledged = done
    .filter(({ invoke: { f } }) => UPDATES.includes(f))
    .flatMap((call) => effectOf(call.completion?.value ?? null, call));
  const reads: ReadOfResource[] = [];
  /** Keyed by version and id, because many reads show the same effects. */
  const effects = new Map(acknowledged.map((effect) => [`${effect.version} ${effect.id}`, effect]));
  for (const call of done.filter(({ invoke: { f } }) => f === 'read')) {
    const found = call.completion?.value ?? null;
    if (!isJsonObject(found)) continue;
    const items = asList(found['value']);
    const ids = new Set<string>();
    let repeated: string | undefined;
    for (const item of items) {
      const id = canonical(item);
      if (ids.has(id)) repeated ??= show(item);
      ids.add(id);
    }
    reads.push({ ids, repeated, call });
    for (const effect of asList(found['effects']).flatMap((listed) => effectOf(listed, call)))
      effects.getOrInsert(`${effect.version} ${effect.id}`, effect);
  }
  const unsure = calls.filter((call) => UPDATES.includes(call.invoke.f) && hasUnknownOutcome(call)).length;
  const byVersion = [...effects.values()].sort((a, b) => a.version - b.version);
  return { acknowledged, effects: byVersion, reads, unsure };
}

export function listResources(history: History): ResourceHistory[] {
  return byKey(pairCalls(history)).map(resourceOf);
}
