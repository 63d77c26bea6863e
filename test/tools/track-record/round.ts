/** One search of a version with `--keep-going`, and which of its findings show published bugs. */
import type { Bug } from './bugs.ts';
import type { Exploration, Finding, Request } from './explore.ts';
import type { Subject } from './subjects.ts';

export interface Round extends Omit<Exploration, 'findings'> {
  readonly subject: Subject;
  /** `bug` is the published bug of the version that a finding shows. */
  readonly findings: readonly (Finding & { readonly bug?: Bug })[];
}

function shows({ symptom, fits }: Bug, finding: Finding): boolean {
  return finding.symptoms.some((words) => symptom.test(words)) && fits?.(finding) !== false;
}

/** @param stopsWhenFound whether the search may end as soon as it has listed all the bugs that it is for */
export async function searchRound(
  subject: Subject,
  { budgetMs, stopsWhenFound }: { readonly budgetMs: number; readonly stopsWhenFound?: boolean },
  explore: (request: Request) => Promise<Exploration>,
): Promise<Round> {
  const { param, has, buggy, good } = subject;
  // A good version needs its whole search.
  const mayStop = stopsWhenFound === true && good.length === 0;
  const isEnough = (findings: readonly Finding[]): boolean =>
    mayStop &&
    buggy.every((bug) => findings.some((one) => shows({ ...bug, symptom: bug.endsAt ?? bug.symptom }, one)));
  const exploration = await explore({ param, budgetMs, isEnough });
  const findings = exploration.findings.map((one) => ({ ...one, bug: has.find((bug) => shows(bug, one)) }));
  return { ...exploration, subject, findings };
}
