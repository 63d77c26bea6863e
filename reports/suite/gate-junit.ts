/**
 * junit.xml of a suite: one case for each entry, under the entry's name. So one bug counts once, and GitLab, which
 * drops cases of equal names, shows all. Missing or incomplete shards add a case. The file is red when the gate is.
 */
import { placeLines } from '../../harness/history/code-place.ts';
import { findRunTraits } from '../../harness/history/external/run-traits.ts';
import { ENTRY_STATES, type EntryVerdict, type GateFinding, type Gate } from '../../harness/suite/gate.ts';
import { listCauses } from '../findings/finding.ts';
import { type TestCase, junitText } from '../junit.ts';
import { entryWords, findingLines, findingTitle } from './gate-words.ts';
import { SIGNATURE } from './view.ts';
import { sum } from '../../harness/base/collections.ts';

export function gateJunit(gate: Gate): string {
  const { problems, entries, headline, origin } = gate;
  const hasOnlyShardsFailed = gate.valid === false && entries.every(({ state }) => ENTRY_STATES[state].valid);
  const kind = hasOnlyShardsFailed ? 'failure' : 'error';
  const shards = problems.slice(0, 1).map((message): TestCase => ({
    name: 'all shards are whole',
    seconds: 0,
    outcome: { kind, message, text: problems.join('\n') },
  }));
  const byName = entries.toSorted((left, right) => left.name.localeCompare(right.name, 'en'));
  const cases = [...byName.flatMap((entry) => listCases(entry, gate)), ...shards];
  const seconds = sum(cases.map((testCase) => testCase.seconds));
  const properties = { verdict: headline, origin, madeBy: SIGNATURE };
  return junitText({ name: 'splitbrain', seconds, properties, cases });
}

/** In a search with findings, each cause is a case of its own. */
function listCases(entry: EntryVerdict, gate: Gate): TestCase[] {
  const findings = listCauses(gate).filter(({ entries }) => entries.includes(entry.name));
  const hasFindings = findings.length > 0 && findRunTraits(findings[0]).search !== undefined;
  if (!hasFindings || !['failed', 'old', 'known'].includes(entry.state)) return [toTestCase(entry, findings)];
  return findings.map((finding) => {
    const { failure, blocks, status, sentence } = finding;
    const excuse = status === 'old' ? 'old' : 'known';
    const state = blocks ? 'failed' : excuse;
    const name = `${entry.name}: ${failure}`;
    return toTestCase({ ...entry, name, state, words: sentence, ms: entry.ms / findings.length }, [finding]);
  });
}

function toTestCase(entry: EntryVerdict, findings: readonly GateFinding[]): TestCase {
  const { name, state, ms, command } = entry;
  const { valid, word } = ENTRY_STATES[state];
  // CI services show a case's output, but few show the properties of the suite.
  const output = state === 'passed' && entry.runs.noTime > 0 ? entryWords(entry) : entry.notes?.join('\n');
  const about = { name, seconds: ms / 1000, output };
  if (state === 'passed' || state === 'caught') return { ...about, outcome: { kind: 'passed' } };
  const findingTexts = findings.map((finding) => [
    findingTitle(finding),
    ...findingLines(finding),
    finding.event,
    ...placeLines(finding.place),
    finding.report,
    finding.command,
  ]);
  const text = [[entryWords(entry), command], ...findingTexts]
    .map((lines) => lines.filter(Boolean).join('\n'))
    .join('\n\n');
  // Many services show only the message.
  const sentence = findings.find(({ blocks }) => blocks)?.sentence;
  const message = [...new Set([`${word}:`, entry.words, sentence ?? ''])].join(' ').trimEnd();
  const kind = ({ true: 'skipped', false: 'failure', unknown: 'error' } as const)[`${valid}`];
  return { ...about, place: findings.at(0)?.place, outcome: { kind, message, text } };
}
