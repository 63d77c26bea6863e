/** The section "How commands were decided", for runs whose nodes log their decisions (../decisions.ts). */
import type { RunRecord } from '../../harness/store/reporter.ts';
import { formatDuration } from '../../harness/base/time.ts';
import { delayQuantile, type Collisions, type Decisions, type RoundKind } from '../decisions.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import { distributionChart, percent, type Row } from './distribution.ts';
import { markup, numberCells, scrollingTable, section, type Markup } from './markup.ts';

const SERIES: Partial<Record<string, string>> = { fast: 'series-1', classic: 'series-2' };
const OTHER_SERIES = 'series-3';

const MEANINGS: Partial<Record<string, string>> = {
  fast: 'In a fast round, acceptors vote for commands that come directly from clients.',
  classic: 'In a classic round, clients send commands to a leader, and acceptors vote for its proposals.',
  recovered:
    'In a recovered round, a leader finishes an earlier round, after a collision or a change of leaders.',
};

export function decisionsSection(
  { kinds, collisions }: Decisions,
  { plan }: { readonly plan: Pick<RunRecord['plan'], 'runtime'> },
): Markup {
  const rows = kinds.map((kind): Row => ({
    ...toRow(kind),
    ...(collisions !== undefined && kind.round === 'fast' ? { beside: collisionBar(collisions) } : {}),
  }));
  const meanings = kinds.flatMap(({ round }) => MEANINGS[round] ?? []).join(' ');
  const clock = plan.runtime === 'sim' ? 'in simulated time' : "by the nodes' monotonic clocks";
  const chart = distributionChart(
    rows,
    'Message delays by kind of round; the table below has the same data',
    'message delays from the request until a node knew the outcome',
  );
  const content = markup`
    <p class="hint">Message delays count messages that had to wait for each other, from the client's request until
      the node that got the request knew the outcome. If a client asks several nodes, each one counts. Two delays are
      the minimum, and a leader in between adds a third. ${meanings}
      ${collisions === undefined ? '' : collisionWords(collisions)}</p>
    ${chart}
    <details><summary>Show as a table</summary>${table(kinds, clock)}</details>`;
  return section('decisions', 'How commands were decided', content);
}

function collisionWords({ collided, slots }: Collisions): string {
  const share = percent(collided / Math.max(1, slots));
  return `Votes collided in ${formatCount(collided)} of ${plural(slots, 'slot')} (${share}).`;
}

function collisionBar({ collided, slots }: Collisions): NonNullable<Row['beside']> {
  const share = collided / Math.max(1, slots);
  return { share, words: `${percent(share)} of the slots collided` };
}

function toRow(kind: RoundKind): Row {
  const { round, commands, byDelays } = kind;
  return {
    series: SERIES[round] ?? OTHER_SERIES,
    label: `${round} rounds`,
    note: `${plural(commands, 'command')}, median ${delayQuantile(kind, 0.5)}, 95% ${delayQuantile(kind, 0.95)}`,
    bars: byDelays.map(({ delays, commands: count, meanMs }) => ({
      at: delays,
      share: count / commands,
      words:
        `${round} rounds: ${plural(count, 'command')} took ${plural(delays, 'message delay')} ` +
        `(${percent(count / commands)}), ${formatDuration(meanMs)} on average`,
    })),
  };
}

function table(kinds: readonly RoundKind[], clock: string): Markup {
  const rows = kinds.flatMap(({ round, commands, byDelays }) =>
    byDelays.map(
      ({ delays, commands: count, meanMs }) => markup`<tr>
        <th scope="row">${round}</th>${numberCells(delays, formatCount(count))}
        ${numberCells(percent(count / commands), formatDuration(meanMs))}</tr>`,
    ),
  );
  const columns = ['Round', '#Message delays', '#Commands', '#Share of this round type', '#Mean time'];
  const caption = `Time is measured from when the request reached the node, ${clock}.`;
  return scrollingTable('Commands by message delays', columns, rows, caption);
}
