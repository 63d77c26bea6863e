/**
 * Reports the routes that write the same table but were never raced with each other, so that the user knows what a pass
 * does not cover.
 */
import { plural } from '../../../../base/words.ts';
import { type TableRef, hasTable } from '../../../observation/state.ts';
import { isSelected } from '../../../planning/selection.ts';
import { toRequestsKey } from '../../../planning/starting-state.ts';
import type { SearchContext } from '../../../search/context.ts';
import type { RequestMemory } from './memory.ts';
import { ratePair } from './pairs.ts';
import type { Sample } from './sample.ts';

/** How many pairs the note in the summary names. The report's page lists all of them. */
const PAIRS_IN_NOTE_MAX = 4;

interface Route {
  /** Such as `POST /orders`. */
  readonly name: string;
  readonly latestRequest: Sample;
  readonly writtenTables: readonly TableRef[];
}

interface RoutePair {
  readonly requests: [string, string];
  /** A table that both routes write. */
  readonly table: string;
  /** Higher if the routes' statements make a race more likely. */
  readonly priority: number;
}

/** Stores the pairs in the search's tally of results, the likeliest race first, and adds a note about them. */
export function reportUnpairedRoutes(
  memory: RequestMemory,
  { tally, options, profile }: SearchContext,
): void {
  const routes = [...memory.writersByRoute]
    // The target's `ignore` list holds routes as well as tables.
    .filter(([name]) => !profile.ignored.isIgnored(name))
    .map(([name, samples]) => ({
      name,
      latestRequest: samples[0],
      writtenTables: samples.flatMap(({ recorded }) => recorded.tables),
    }));
  const racedPairs = new Set(tally.plannedRequests.map(toRequestsKey));
  const unpaired = listPairsWithSharedTable(routes)
    .filter(
      ({ requests }) => !racedPairs.has(toRequestsKey(requests)) && isSelected(requests, options.settings),
    )
    .sort((a, b) => b.priority - a.priority);
  tally.unpaired = unpaired.map(({ requests, table }) => ({ requests, table }));
  if (unpaired.length > 0)
    tally.addNote(`Never paired, although they write the same table: ${formatPairs(unpaired)}.`);
}

function listPairsWithSharedTable(routes: readonly Route[]): RoutePair[] {
  const pairs: RoutePair[] = [];
  for (const [index, first] of routes.entries())
    for (const second of routes.slice(index + 1)) {
      const shared = first.writtenTables.find((table) => hasTable(second.writtenTables, table));
      if (shared === undefined) continue;
      pairs.push({
        requests: [first.name, second.name].sort() as [string, string],
        table: shared.table,
        priority: ratePair(first.latestRequest, second.latestRequest),
      });
    }
  return pairs;
}

function formatPairs(pairs: readonly RoutePair[]): string {
  const phrases = pairs
    .slice(0, PAIRS_IN_NOTE_MAX)
    .map(({ requests, table }) => `${requests.join(' and ')} (\`${table}\`)`);
  const omittedCount = pairs.length - phrases.length;
  if (omittedCount > 0) phrases.push(`and ${plural(omittedCount, 'more pair')}`);
  return phrases.join('; ');
}
