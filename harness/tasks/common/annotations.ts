/**
 * Failures as annotations of GitHub Actions, which shows them on the page of the job and beside their line in a pull
 * request. The runner reads workflow commands from both outputs. These go to standard error, so `--json` stays JSON.
 */
import { relative, resolve } from 'node:path';
import { describeRun } from '../../../reports/run-kinds.ts';
import { findCode, buildStory } from '../../../reports/story.ts';
import { cut, targetWords } from '../../../reports/words.ts';
import { isOfPackage } from '../../base/stack.ts';
import { printableLines } from '../../base/words.ts';
import { placeLines, type CodePlace } from '../../history/code-place.ts';
import { problemSentence } from '../../history/problem-kind.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { withoutSecrets } from '../../store/secrets.ts';

export interface Annotation {
  readonly title: string;
  readonly sentence: string;
  readonly place?: CodePlace | undefined;
  /** The command that repeats the failure. */
  readonly command?: string | undefined;
}

/** GitHub shows ten errors of a step. */
const ANNOTATIONS_MAX = 10;
const LENGTH_MAX = { title: 200, sentence: 1000 };

/** Does nothing outside GitHub Actions. */
export function annotate(annotations: readonly Annotation[]): void {
  const lines = formatAnnotations(annotations);
  if (lines !== '') process.stderr.write(lines);
}

/**
 * For a test, annotates the problem that failed it, and the line of code behind it if a different problem names one.
 * For a search for races, annotates each finding that fails the run.
 */
export function createAnnotations(record: RunRecord): Annotation[] {
  const { plan, results } = record;
  if (results.valid !== false) return [];
  const { name, hasClients } = findRunTraits(plan);
  const title = `${targetWords(plan)}, ${hasClients ? `seed ${plan.seed}` : name}`;
  const search = hasClients ? undefined : describeRun(withoutSecrets(record));
  const story = buildStory(record);
  const problems = search?.problems ?? (story ? [story.problem] : []);
  const items: Pick<Annotation, 'sentence' | 'place'>[] = [
    ...(search?.findings.filter(({ fails }) => fails) ?? []),
    ...problems.map((problem) => ({ ...problem, sentence: problemSentence(problem) })),
  ];
  const code = search === undefined && story !== undefined ? findCode(story) : undefined;
  if (code?.lead !== undefined) items.push({ sentence: code.lead, place: code.place });
  return items.map(({ sentence, place }) => ({ title, sentence, place, command: plan.command }));
}

/** The workflow commands, each with its line break. Empty outside GitHub Actions. */
export function formatAnnotations(annotations: readonly Annotation[], environment = process.env): string {
  if (environment['GITHUB_ACTIONS'] !== 'true') return '';
  const lines = annotations.slice(0, ANNOTATIONS_MAX).map(({ title, sentence, place, command = '' }) => {
    const location = place && locateInRepository(place, environment['GITHUB_WORKSPACE'] ?? '');
    const properties = Object.entries({ ...location, title: cut(title, LENGTH_MAX.title) }).map(
      ([name, value]) => `${name}=${escapeValue(value).replaceAll(/[:,]/g, encodeURIComponent)}`,
    );
    const message = [cut(sentence, LENGTH_MAX.sentence), ...placeLines(place), command].join('\n').trimEnd();
    return `::error ${properties.join(',')}::${escapeValue(message)}\n`;
  });
  return lines.join('');
}

/** GitHub wants the path from the root of the repository, and a project may lie below that. */
function locateInRepository({ file, line, column }: CodePlace, root: string): Record<string, string> {
  const path = relative(root, file);
  if (path.startsWith('../') || isOfPackage({ file: resolve(file) })) return {};
  return { file: path, line: String(line), ...(column !== undefined && { col: String(column) }) };
}

function escapeValue(text: string): string {
  return printableLines(text).replaceAll(/[%\r\n]/g, encodeURIComponent);
}
