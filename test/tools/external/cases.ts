/**
 * The cases of `npm run tool -- external`, and how one is run and judged. A case without a finding must keep its
 * promises under partitions, kills and pauses. A finding must be found, and for its known reason.
 */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { decides, type RunResults } from '../../../harness/store/results.ts';
import { splitbrain } from '../mutants/command.ts';

export interface Case {
  /** A file in targets/external, or a folder in test/fixtures/external. */
  readonly system: string;
  /** A program without which the case is skipped. */
  readonly needs?: string;
  /** Options of `splitbrain test`. Undefined ones are left out. */
  readonly options: Readonly<Record<string, string | true | undefined>>;
  /** The checker that must fail, and the kind of problem that it must report. */
  readonly finding?: { readonly checker: string; readonly kind: RegExp };
}

export interface Run {
  readonly directory: string;
  readonly results: RunResults;
}

const beside = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

export const scheduleNamed = (name: string): string => beside(`schedules/${name}.json`);

function promises(
  system: string,
  workloads: string[],
  runtimes: string[],
  interval = '3s',
  nemesis = 'partition,kill,pause',
): Record<string, Case> {
  const all = runtimes.flatMap((runtime) => workloads.map((workload) => ({ workload, runtime })));
  const faults = { nemesis, interval, 'time-limit': '30s' };
  return Object.fromEntries(
    all.map((one) => [
      `${system}-${one.workload}-${one.runtime}`,
      { system, options: { ...one, ...faults } },
    ]),
  );
}

export const CASES: Readonly<Record<string, Case>> = {
  ...promises('etcd', ['register'], ['docker', 'process']),
  // Each election extends the leases of dead holders. With more faults, few locks would be granted.
  ...promises('etcd', ['lock'], ['docker', 'process'], '6s'),
  ...promises('redis', ['register', 'lock'], ['docker', 'process']),
  // A deposed leader may revoke live leases.
  ...promises('etcd', ['leases'], ['docker'], '6s', 'kill'),
  // A JVM starts slowly. With more faults, the cluster would hardly ever have a quorum.
  ...promises('zookeeper', ['lock'], ['docker'], '6s'),
  ...promises('postgres', ['bank', 'list-append'], ['docker']),
  // The twins of the findings below. Partitions, pauses and, now and then, kills make a replica lose messages.
  ...promises('nats', ['stream', 'queue'], ['docker'], '6s', 'none'),
  // The workload pauses the holders, so this needs no fault. Many clients make many pauses.
  'etcd-finding-paused-holder': {
    system: 'etcd',
    options: {
      workload: 'lock',
      variant: 'unfenced',
      nemesis: 'none',
      concurrency: '18',
      'time-limit': '10s',
    },
    finding: { checker: 'lost-update', kind: /lost update/ },
  },
  'etcd-finding-stale-read': {
    system: 'etcd',
    options: {
      variant: 'serializable',
      schedule: scheduleNamed('split'),
      'time-limit': '60s',
      'fail-fast': true,
    },
    finding: { checker: 'linearizable', kind: /stale read/ },
  },
  // Fixed in later versions than Debian 12's.
  'etcd-finding-lost-delete': {
    system: 'etcd',
    options: { workload: 'feed', nemesis: 'none', rate: undefined, 'time-limit': '60s' },
    finding: { checker: 'change-feed', kind: /lost delete/ },
  },
  // All clients stay with the old primary, so any failover loses writes.
  'redis-finding-lost-writes': {
    system: 'redis',
    options: { claims: 'all', schedule: scheduleNamed('split'), 'time-limit': '15s' },
    finding: { checker: 'durability', kind: /lost/ },
  },
  // The twin of the finding below.
  ...promises('redis-cluster', ['append'], ['docker'], '6s', 'none'),
  'redis-cluster-finding-lost-writes': {
    system: 'redis-cluster',
    options: { schedule: scheduleNamed('cut-leader'), rate: '300', 'time-limit': '20s' },
    finding: { checker: 'linearizable', kind: /lost/ },
  },
  'postgres-finding-read-committed': {
    system: 'postgres',
    options: { variant: 'read-committed', nemesis: 'none', rate: '1000', 'time-limit': '5s' },
    finding: { checker: 'bank', kind: /total/ },
  },
  'postgres-finding-write-skew': {
    system: 'postgres',
    options: {
      workload: 'list-append',
      variant: 'repeatable-read',
      nemesis: 'none',
      rate: '300',
      'time-limit': '6s',
    },
    finding: { checker: 'isolation', kind: /G2-item/ },
  },
  // The twin of the finding below. Each fault outlasts a failover, and the old primary rejoins before the next fault.
  'patroni-list-append-docker': {
    system: 'patroni',
    options: { param: 'mode=sync', schedule: scheduleNamed('failovers'), 'time-limit': '55s' },
  },
  'patroni-finding-lost-commits': {
    system: 'patroni',
    options: { schedule: scheduleNamed('cut-leader'), 'time-limit': '20s' },
    finding: { checker: 'durability', kind: /lost/ },
  },
  // The twin of the finding below. With faults, Galera is known to break this level now and then.
  'galera-list-append-docker': {
    system: 'galera',
    options: { nemesis: 'none', rate: '300', 'time-limit': '15s' },
  },
  'galera-finding-read-skew': {
    system: 'galera',
    options: { variant: 'default-settings', nemesis: 'none', rate: '300', 'time-limit': '15s' },
    finding: { checker: 'isolation', kind: /G-single/ },
  },
  // Each pause outlasts an election.
  'nats-finding-paused-leader': {
    system: 'nats',
    options: { schedule: scheduleNamed('paused-leaders'), rate: '60', 'time-limit': '40s' },
    finding: { checker: 'stream-order', kind: /lost message|diverging read/ },
  },
  // Stale reads and double updates both occur, and either may come first.
  'nats-finding-key-value': {
    system: 'nats',
    options: { workload: 'register', nemesis: 'none', rate: '300', 'time-limit': '10s' },
    finding: { checker: 'linearizable', kind: /./ },
  },
  // Gitea 1.25.5 keeps the labels of an organization that it deletes.
  'gitea-finding-orphaned-labels': {
    system: 'gitea',
    needs: 'gitea',
    options: { nemesis: 'statements:delay', rate: '10', 'operation-timeout': '10s', 'time-limit': '20s' },
    finding: { checker: 'invariants', kind: /each label has its organization/ },
  },
};

/** Throws a HarnessError if the command ends without results. */
export async function runCase({ system, options }: Case, out: string, signal: AbortSignal): Promise<Run> {
  const all: Case['options'] = { rate: '100', out, json: true, ...options };
  const flags = Object.entries(all)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => (value === true ? `--${name}` : `--${name}=${value}`));
  const own = beside(`../../fixtures/external/${system}/target.ts`);
  const target = existsSync(own) ? own : beside(`../../../targets/external/${system}.ts`);
  const { stdout } = await splitbrain(['test', target, ...flags], signal);
  return JSON.parse(stdout) as Run;
}

/** How the results differ from what the case expects, if they do. */
export function surpriseIn({ finding }: Case, results: RunResults): string | undefined {
  const { valid, summary, checks, claims, harnessProblems } = results;
  if (finding === undefined) return valid === true ? undefined : summary;
  const problems = checks
    .filter(
      (check) => check.checker === finding.checker && check.valid === false && decides(check.checker, claims),
    )
    .flatMap((check) => check.problems);
  if (!problems.some(({ namedAs, kind = '' }) => finding.kind.test(namedAs ?? kind)))
    return `${finding.checker} did not report ${String(finding.kind)}. ${summary}`;
  return harnessProblems.map(({ title, explanation }) => `${title}: ${explanation}`).at(0);
}
