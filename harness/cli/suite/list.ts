/** `splitbrain suite --list`: the plan of a shard, without running it. */
import { formatCount, plural, printable } from '../../base/words.ts';
import { formatDuration } from '../../base/time.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import type { SuitePlan } from '../../tasks/suite/plan.ts';

export function formatPlan({ header, entries }: SuitePlan, json: boolean): string {
  const inShard = entries.filter(({ share }) => share.count > 0);
  const listed = inShard.map((entry) => ({
    name: entry.about.name,
    runtime: entry.about.runtime,
    kind: describeKind(entry),
    runs: entry.share.count,
    firstSeed: entry.seedAt(entry.share.first),
    runMs: Math.round(entry.runMs),
  }));
  const { shard, plan, profile, checkout, seed, seedFrom, budgetMs } = header;
  if (json)
    return JSON.stringify({ shard, plan, profile, checkout, seed, seedFrom, budgetMs, entries: listed });
  const rows = [
    ['kind', 'runs', 'each', 'first seed', 'entry'],
    ...listed.map(({ name, kind, runs, firstSeed, runMs }) => [
      kind,
      `${kind === 'caught' ? '≤' : ''}${formatCount(runs)}`,
      formatDuration(runMs),
      firstSeed,
      name,
    ]),
  ];
  const widths = rows[0].map((_, column) => Math.max(...rows.map((row) => row[column].length)));
  const facts = [
    plural(listed.length, 'entry', 'entries'),
    ...(shard.count === 1 ? [] : [`shard ${shard.index} of ${shard.count}`]),
    `seed ${seed} (${seedFrom})`,
    budgetMs === undefined ? 'no budget' : `budget ${formatDuration(budgetMs)}`,
  ];
  const lines = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column])).join('  '));
  return [...lines, `${facts.join(', ')}. Times are estimates.`]
    .map((line) => printable(line.trimEnd()))
    .join('\n');
}

function describeKind({ about, kind, isSearched }: SuitePlan['entries'][number]): string {
  if (kind !== 'test') return kind;
  return isSearched === true ? 'search' : findRunTraits(about).name;
}
