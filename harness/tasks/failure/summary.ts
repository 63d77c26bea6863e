/** A failure as the summary of a search and the journal of a suite describe it. */
import { join } from 'node:path';
import type { ExplorationReport } from '../../../reports/index.ts';
import { formatExchanges } from '../../../reports/terminal/exchange-lines.ts';
import { formatProofTable } from '../../../reports/proof-table.ts';
import { describeDecidingEvent, buildGroupStory, buildStory } from '../../../reports/story.ts';
import { defined } from '../../base/json.ts';
import { fromHere } from '../../base/shell.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { listRunVariations } from '../../history/variety.ts';
import { formatCommand } from '../../repro/run/repro.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { FollowedUp } from './follow-up.ts';
import { countFaultsLeft } from './messages.ts';
import type { ShrunkFailure } from './shrink.ts';
import type { StoredFailure } from './store.ts';

export type FailureSummary = Omit<ExplorationReport['found'][number], 'after'>;

const TABLE = { columns: 100, lines: 5 };
const EXCHANGE_LINES = 2;

export function summarizeFailure(
  { scenario, failure, directory, record, file, shrunk, unrepeatable }: StoredFailure & FollowedUp,
  { name, simulates, isOpaque }: Runtime,
): FailureSummary {
  const story = record?.results.valid === false ? buildStory(record) : undefined;
  const isShrunk = shrunk !== undefined && !shrunk.unchanged;
  const repro = { scenario, runtime: name };
  return {
    kind: failure.kind,
    summary: failure.summary,
    seed: scenario.seed,
    drawn: listRandomChoices(shrunk?.scenario ?? scenario),
    directory: fromHere(directory),
    command: formatCommand('replay', file, repro),
    ...defined({
      sentence: story?.problem.sentence,
      evidence: story && formatProofTable(story.scene, TABLE.columns, TABLE.lines),
      exchanges:
        story?.scene.exchanges && formatExchanges(story.scene.exchanges, TABLE.columns, EXCHANGE_LINES),
      clientHint: story?.problem.clientHint,
      cause: story && !isShrunk ? buildGroupStory(story.group, story.run).cause : undefined,
      place: story?.problem.place,
      certain: describeDecidingEvent(story).at(0),
      report: record && fromHere(join(directory, 'report.html')),
      repro: simulates === true && isOpaque !== true ? fromHere(file) : undefined,
      unrepeatable,
      shrunk: shrunk && summarizeShrinking(shrunk, failure),
      further: shrunk?.finished === false ? formatCommand('shrink', file, repro) : undefined,
    }),
  };
}

function summarizeShrinking(
  shrunk: ShrunkFailure,
  failure: StoredFailure['failure'],
): FailureSummary['shrunk'] {
  const { injected, settings } = countFaultsLeft(shrunk, failure);
  const { scenario, outcome, tried, finished, fails, recipe, unchanged, tookMs } = shrunk;
  return {
    operations: outcome.operations,
    faults: injected,
    ...(settings.length > 0 && { settings }),
    nodes: scenario.nodes.length,
    broken: outcome.faults,
    tried,
    tookMs,
    finished,
    ...defined({ fails, recipe, unchanged }),
  };
}

/** Rare paths and options come first, because the summary may have no room for the rest. */
function listRandomChoices(scenario: Scenario): string[] {
  const prefixBySubject = {
    start: '',
    'rare paths': '',
    options: 'options ',
    'late messages': '',
    habit: 'clients ',
  };
  const variety = listRunVariations(scenario);
  return Object.entries(prefixBySubject).flatMap(([subject, prefix]) =>
    variety.filter((choice) => choice.subject === subject).map(({ words }) => prefix + words),
  );
}
