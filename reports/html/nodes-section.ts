/** The table of nodes. Its last row has the sums that the evidence for the verdict names. */
import { sum } from '../../harness/base/collections.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import { findRunTraits } from '../../harness/history/external/run-traits.ts';
import { PHASES, sumSuccesses } from '../../harness/history/service/phases.ts';
import { buildAuditModel } from '../../harness/store/audit-model.ts';
import { compact } from '../compact.ts';
import { type NodeRow, listNodeRows } from '../nodes.ts';
import type { ReportedRun } from '../shrunk-run.ts';
import { type Markup, markup, numberCells, scrollingTable, section } from './markup.ts';

const PHASE_COLUMNS = ['#Served before', '#During faults', '#Between faults', '#Served after'];

type Counts = Pick<NodeRow, 'successes' | 'audited' | 'repeated'>;

export function nodesSection(record: ReportedRun): Markup | undefined {
  if (!findRunTraits(record.plan).hasClients || record.isSketch) return undefined;
  const audit = buildAuditModel(record);
  const rows = listNodeRows(record, audit);
  const keyCount = audit?.result.keyCount ?? 0;
  const hasRepeats = record.results.repeats !== undefined;
  const hasLeader = rows.some(({ hasLed }) => hasLed);
  const drawCounts = ({ successes, audited, repeated }: Counts): Markup => {
    const counts = compact([
      ...PHASES.map((phase) => successes[phase]),
      audit && audited,
      hasRepeats && repeated,
    ]);
    return numberCells(...counts.map((count) => formatCount(count)));
  };
  const drawRow = (row: NodeRow): Markup => {
    const words = compact([
      keyCount > 0 && `${formatCount(row.readBack)} of ${plural(keyCount, 'key')}`,
      hasLeader && (row.hasLed ? 'Yes' : 'No'),
      row.recovery,
    ]);
    const cells = words.map((word) => markup`<td>${row.node === undefined ? '' : word}</td>`);
    return markup`<tr><th scope="row">${row.node ?? 'No node named'}</th>${drawCounts(row)}${cells}</tr>`;
  };
  const total = drawCounts({
    successes: sumSuccesses(rows.map(({ successes }) => successes)),
    audited: sum(rows.map(({ audited }) => audited)),
    repeated: sum(rows.map(({ repeated }) => repeated)),
  });
  const countColumns = compact([
    ...PHASE_COLUMNS,
    audit && '#Of these, in the audit',
    hasRepeats && '#Repeats',
  ]);
  const wordColumns = compact([keyCount > 0 && 'Data read back', hasLeader && 'Led', 'Came back']);
  const totalRow = markup`<tr><th scope="row">All</th>${total}<td colspan="${wordColumns.length}"></td></tr>`;
  const caption = compact([
    'The successful operations in the history: before the first confirmed fault, during and between faults, and ' +
      'after the last.',
    hasRepeats && 'Repeats are successes of the audit outside the history. No other count includes them.',
    hasLeader && 'A follower may rightly serve nothing.',
  ]).join(' ');
  const columns = ['Node', ...countColumns, ...wordColumns];
  const table = scrollingTable('Table of nodes', columns, [rows.map(drawRow), totalRow], caption);
  return section('nodes', record.original === undefined ? 'Nodes' : 'Nodes of the shrunk run', table);
}
