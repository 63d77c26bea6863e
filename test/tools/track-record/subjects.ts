/** Turns the chosen bugs into the versions to search. A version that several bugs share is searched once for all. */
import { UsageError } from '../../../harness/base/errors.ts';
import { BUGS, type Bug, RECENT, type Version } from './bugs.ts';

export type Side = 'buggy' | 'good';
export type Place = 'process' | 'sim' | 'vm';

/** A target with one version of its library or server. */
export interface Subject extends Version {
  readonly name: string;
  readonly target: string;
  readonly packages: NonNullable<Version['packages']>;
  /** Default: real processes. */
  readonly runtime?: Exclude<Place, 'process'>;
  readonly rounds: number;
  readonly budgetMs: number;
  /** All its published bugs, whether chosen or not. */
  readonly has: readonly Bug[];
  /** The chosen bugs of which it is the buggy version, and those of which it is the good one. */
  readonly buggy: readonly Bug[];
  readonly good: readonly Bug[];
}

const GROUPS = {
  libraries: { rounds: 5, budgetMs: 120_000 },
  // The default budget of `explore`.
  servers: { rounds: 3, budgetMs: 300_000 },
  recent: { rounds: 1, budgetMs: 1_200_000 },
};

export const CHOICES = [...Object.keys(GROUPS), ...BUGS.map(({ name }) => name), ...Object.keys(RECENT)];

const findGroup = ({ buggy }: Bug): keyof typeof GROUPS =>
  buggy.program === undefined ? 'libraries' : 'servers';

function nameVersion(target: string, { program, packages = {}, param }: Version): string {
  const what = program ? [program.name, program.version] : [target, ...Object.values(packages)];
  return [...what, param].filter(Boolean).join(' ');
}

/**
 * Each subject on processes and, if it is a library on PostgreSQL or Redis, in the simulator. Only on request in a
 * guest.
 */
export function placeSubjects(subjects: readonly Subject[], only?: Place): Subject[] {
  if (only === 'vm') return placeInGuest(subjects);
  const simulated = subjects
    .filter(({ program, buggy, good }) => !program && ![...buggy, ...good].some((bug) => bug.needsProcesses))
    .map((subject): Subject => ({ ...subject, runtime: 'sim' }));
  if (only === 'sim' && simulated.length === 0)
    throw new UsageError('only libraries on PostgreSQL or Redis can be simulated; omit --runtime');
  return [...(only === 'sim' ? [] : subjects), ...(only === 'process' ? [] : simulated)];
}

function placeInGuest(subjects: readonly Subject[]): Subject[] {
  const servers = subjects.filter(({ program }) => program !== undefined);
  if (servers.length === 0) throw new UsageError('only servers run in a guest; omit --runtime');
  return servers.map((subject) => ({ ...subject, runtime: 'vm' }));
}

/** @param names of bugs, recent servers or groups. None means all bugs. */
export function selectSubjects(names: readonly string[], only?: Side): Subject[] {
  const bugs = BUGS.filter(
    (bug) => names.length === 0 || names.includes(bug.name) || names.includes(findGroup(bug)),
  );
  const subjects = new Map<string, Subject>();
  const add = (target: string, version: Version, group: keyof typeof GROUPS, peers = {}): void => {
    const name = nameVersion(target, version);
    const isOn = (side: Side) => (bug: Bug) =>
      bug[side] !== undefined && nameVersion(bug.target, bug[side]) === name;
    subjects.set(name, {
      ...version,
      ...GROUPS[group],
      name,
      target,
      packages: { ...peers, ...version.packages },
      has: BUGS.filter(isOn('buggy')),
      buggy: only === 'good' ? [] : bugs.filter(isOn('buggy')),
      good: only === 'buggy' ? [] : bugs.filter(isOn('good')),
    });
  };
  for (const bug of bugs)
    for (const version of only === undefined ? [bug.buggy, bug.good] : [bug[only]])
      if (version !== undefined) add(bug.target, version, findGroup(bug), bug.peers);
  for (const [target, version] of Object.entries(RECENT))
    if (names.includes(target) || names.includes('recent')) add(target, version, 'recent');
  if (subjects.size === 0) throw new UsageError(`${names.join(', ')}: there is no good version; omit --only`);
  return [...subjects.values()];
}
