/**
 * Watches, as etcd's robustness tests save them, and the guarantees that one watch shows by itself: its events match
 * its request, come in order and once, no revision is split, and a progress notification is not overtaken. Whether the
 * events are those of the store, and all of them, is a question for past.ts.
 */
import { isJsonObject, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { asMap, entryFrom, flagAt, mapsAt, numberAt, textAt, unreadable, valueOf } from './requests.ts';
import type { Entry } from './requests.ts';

/** What a revision did to one key. */
export interface Change {
  readonly key: string;
  /** Undefined for a delete. */
  readonly value: string | undefined;
  readonly revision: number;
}

export interface WatchEvent extends Change {
  /** Undefined if the file leaves it out, which means false. Older reports never have it. */
  readonly isCreate: boolean | undefined;
  /** The entry that the event replaced. etcd may leave it out after a compaction. */
  readonly previous: Entry | undefined;
}

interface WatchResponse {
  readonly events: readonly WatchEvent[];
  /** The revision of a progress notification. */
  readonly progress: number | undefined;
}

export interface Watch {
  /** The file and the line. */
  readonly place: string;
  readonly key: string;
  readonly isPrefix: boolean;
  readonly responses: readonly WatchResponse[];
  /** The watch must have each event from `first` to `last`. If it has got nothing, `last` is less than `first`. */
  readonly first: number;
  readonly last: number;
}

export function readWatch(value: Json, place: string): Watch {
  const watch = asMap(value, 'each watch');
  const request = asMap(watch['Request'], 'Request');
  const responses = mapsAt(watch, 'Responses').map((response) => ({
    events: mapsAt(response, 'Events').map(readEvent),
    progress: flagAt(response, 'IsProgressNotify') === true ? numberAt(response, 'Revision') : undefined,
  }));
  const informative = responses.filter(({ events, progress }) => events.length > 0 || progress !== undefined);
  const earliest = informative.at(0);
  const latest = informative.at(-1);
  const requested = numberAt(request, 'Revision');
  // Without a revision, a watch begins when the server gets the request. Only its first response tells when that was.
  const observedFirst = earliest?.events.at(0)?.revision ?? (earliest?.progress ?? 0) + 1;
  return {
    place,
    key: textAt(request, 'Key'),
    isPrefix: flagAt(request, 'WithPrefix') === true,
    responses: informative,
    first: requested > 0 ? requested : observedFirst,
    last: latest?.progress ?? latest?.events.at(-1)?.revision ?? 0,
  };
}

function readEvent(event: JsonObject): WatchEvent {
  const { Type: type, PrevValue: previous } = event;
  if (type !== 'put-operation' && type !== 'delete-operation')
    throw unreadable('Type', 'put-operation or delete-operation', type);
  return {
    key: textAt(event, 'Key'),
    value: type === 'put-operation' ? valueOf(event) : undefined,
    revision: numberAt(event, 'Revision'),
    isCreate: flagAt(event, 'IsCreate'),
    previous: isJsonObject(previous) ? entryFrom(previous) : undefined,
  };
}

export function isWatched({ key: watched, isPrefix }: Watch, key: string): boolean {
  return isPrefix ? key.startsWith(watched) : key === watched;
}

export function describeWatch({ key, isPrefix, place }: Watch): string {
  return `The watch of ${isPrefix ? `the prefix ${JSON.stringify(key)}` : key} (${place})`;
}

export function describeChange({ key, value, revision }: Change): string {
  return `${value === undefined ? `delete ${key}` : `put ${key} ${value}`} of revision ${revision}`;
}

export function findBrokenGuarantee(watch: Watch): string | undefined {
  const seen = new Set<string>();
  let latest = 0;
  let notified = 0;
  const findFlaw = ({ key, revision }: WatchEvent, isFirstOfResponse: boolean): string | undefined => {
    if (!isWatched(watch, key)) return 'though it does not watch that key';
    if (seen.has(`${revision} ${key}`)) return 'twice';
    if (revision < latest) return `after an event of revision ${latest}`;
    if (revision <= notified) return `after a progress notification for revision ${notified}`;
    if (revision < watch.first) return `though it began at revision ${watch.first}`;
    if (revision <= 1) return 'but the first change of a store has revision 2';
    if (isFirstOfResponse && revision === latest) return 'in another response than the rest of that revision';
    return undefined;
  };
  for (const { events, progress } of watch.responses) {
    for (const [place, event] of events.entries()) {
      const flaw = findFlaw(event, place === 0);
      if (flaw !== undefined) return `${describeWatch(watch)} got the ${describeChange(event)} ${flaw}.`;
      seen.add(`${event.revision} ${event.key}`);
      latest = event.revision;
    }
    const reached = Math.max(latest, notified);
    if (progress !== undefined && progress < reached)
      return `${describeWatch(watch)} got a progress notification for revision ${progress} after revision ${reached}.`;
    notified = progress ?? notified;
  }
  return undefined;
}
