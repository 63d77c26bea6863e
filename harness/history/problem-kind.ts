/** Classifies problems by kind, so that one bug is one entry in a report, a suite and a merge gate. */
import type { Problem } from './checker.ts';

/** Quoted texts, lists, numbers and the usual names of nodes. */
const VALUES = /"(?:[^"\\]|\\.)*"|\[.*\]|\{.*\}|-?\bn?\d+(?:[.,]\d+)*/g;

/** A problem that may not be explained yet. */
export type Titled = Pick<Problem, 'title'> & Partial<Problem>;

/** The kind that names the failure: the one that the checker gave, or else the title without its values. */
export function problemKind({ namedAs, kind, title, nodes = [] }: Titled): string {
  if (namedAs !== undefined) return namedAs;
  if (kind !== undefined) return kind;
  const nameless = title.replaceAll(/\w+(?:[.-]+\w+)*/g, (word) => (nodes.includes(word) ? '…' : word));
  return nameless.replaceAll(VALUES, '…').replaceAll(/…(?:(?:,| and)? …)+/g, '…');
}

/** The number of these problems, with those that their checker did not list. */
export function countProblems(problems: readonly Titled[]): number {
  return problems.reduce((sum, { unlisted = 0 }) => sum + 1 + unlisted, 0);
}

export function problemSentence({ sentence, title }: Problem): string {
  return sentence ?? (/[.!?]$/.test(title) ? title : `${title}.`);
}
