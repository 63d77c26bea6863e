/** A pass says how far it has got: which routes write the same table, and were never raced with each other. */
import { plural } from '../../../../base/words.ts';
import { hasTable } from '../../../observation/state.ts';
import { isSelected } from '../../../planning/selection.ts';
import { namePair } from '../../../planning/starting-state.ts';
import type { SearchContext } from '../../../search/context.ts';
import type { Memory } from './memory.ts';
import { ratePair } from './pairs.ts';

/** The report's page has the rest. */
const LISTED_MAX = 4;

export function noteUnpaired(memory: Memory, { tally, options, profile }: SearchContext): void {
  const planned = new Set(tally.planned.map(namePair));
  const routes = [...memory.routes]
    .filter(([name]) => !profile.ignored.hasTable(name))
    .map(([name, samples]) => ({
      name,
      latest: samples[0],
      tables: samples.flatMap(({ recorded }) => recorded.tables),
    }));
  const rated = routes.flatMap((route, at) =>
    routes.slice(at + 1).flatMap((other) => {
      const requests = [route.name, other.name].sort() as [string, string];
      const shared = route.tables.find((table) => hasTable(other.tables, table));
      if (shared === undefined || planned.has(namePair(requests))) return [];
      return { requests, table: shared.table, promise: ratePair(route.latest, other.latest) };
    }),
  );
  tally.unpaired = rated
    .filter(({ requests }) => isSelected(requests, options.settings))
    .sort((a, b) => b.promise - a.promise)
    .map(({ requests, table }) => ({ requests, table }));
  const listed = tally.unpaired.map(({ requests, table }) => `${requests.join(' and ')} (\`${table}\`)`);
  if (listed.length > LISTED_MAX)
    listed.splice(LISTED_MAX, Infinity, `and ${plural(listed.length - LISTED_MAX, 'more pair')}`);
  if (listed.length > 0)
    tally.note(`Never paired, although they write the same table: ${listed.join('; ')}.`);
}
