/**
 * `splitbrain suite --kubernetes`: plans the suite here, runs its shards as a job, and merges what the pods have sent.
 * The pods plan it again from their image. They get neither the digest nor the commit, so an image with different code
 * is detected.
 */
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { isAbsolute, join, relative, sep } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { Kubectl, NAMESPACE } from '../../platform/kubectl.ts';
import { describeCommit } from '../../suite/attempts.ts';
import type { Header } from '../../suite/journal.ts';
import { readDurations } from '../../suite/shards.ts';
import { withWatch } from '../common/cluster-steps.ts';
import { duration, prepareOutDirectory, wholeNumber } from '../../plan/values.ts';
import { terminalObserver } from '../common/terminal.ts';
import { mergeShards } from './merge.ts';
import { type SuitePlan, planSuite } from './plan.ts';
import { type SuiteOptions, parseSelection, loadSource } from './suite.ts';
import { type WrittenVerdict, clearVerdict } from './verdict.ts';
import { runJob } from './kubernetes/job.ts';
import { readPodTemplate } from './kubernetes/manifest.ts';

const REQUIRED_PERMISSIONS = [
  'get pods/log',
  'create jobs.batch',
  'list jobs.batch',
  'delete jobs.batch',
  'list pods',
  'get pods',
];

export interface SubmitOptions extends SuiteOptions {
  readonly kubernetes?: string;
  readonly image?: string;
  readonly shards?: string;
  readonly podTemplate?: string;
  readonly startTimeout?: string;
  readonly deadline?: string;
}

/** Long enough for a cluster to add nodes. */
const START_TIMEOUT = '5m';
/** The job's deadline is several budgets, because pods are replaced or wait for each other, plus time for reports. */
const DEADLINE = { budgets: 3, extraMs: 10 * 60_000, withoutBudgetMs: 6 * 3_600_000 };

export async function submitSuite(
  given: string | undefined,
  options: SubmitOptions,
): Promise<WrittenVerdict> {
  const { kubectl, deadlineMs, ...settings } = parseJobSettings(options);
  const observer = terminalObserver(options.json === true);
  const source = await loadSource(given);
  const config = pathInImage(source.file ?? '');
  observer.phase(`checking ${config}`);
  const plan = await planSuite(source, parseSelection(options));
  refuseContainers(plan);
  const { header } = plan;
  const store = prepareOutDirectory(options.out);
  clearVerdict(store);
  observer.phase(`checking the namespace ${kubectl.namespace} of ${kubectl.context}`);
  await kubectl.requireContext();
  await kubectl.requireRights(REQUIRED_PERMISSIONS);
  kubectl.detach();
  const name = `splitbrain-${randomBytes(5).toString('hex')}`;
  const defaultMs =
    header.budgetMs === undefined
      ? DEADLINE.withoutBudgetMs
      : DEADLINE.budgets * header.budgetMs + DEADLINE.extraMs;
  const job = {
    ...settings,
    kubectl,
    name,
    suite: [...listSharedFlags(options), `--seed=${header.seed}`, config],
    deadlineMs: deadlineMs ?? settings.startTimeoutMs + defaultMs,
    // The directory is hidden, so that the store's pages and lists skip it.
    directory: join(store, `.${name}`),
    whyForeign: (theirs: Origin) => whyForeign(header, theirs, settings.image),
  };
  const interruption = 'deleting the job; finished runs are merged';
  return withWatch({ json: options.json, interruption }, async (watch) => {
    const { problems, notes } = await runJob(job, watch.observer, watch.signal);
    const expected = { plan: header.plan, ...(header.checkout && { commit: header.checkout.commit }) };
    const merging = { out: store, ...expected, problems, notes: [...notes, ...listUnverifiedNotes(header)] };
    const verdict = await mergeShards([job.directory], merging);
    rmSync(job.directory, { recursive: true, force: true });
    return verdict;
  });
}

/** Validates the options that need neither the configuration nor the cluster. */
function parseJobSettings(options: SubmitOptions) {
  const { kubernetes, image, podTemplate, startTimeout = START_TIMEOUT, deadline, durations, jobs } = options;
  if (kubernetes === undefined)
    throw new UsageError(
      '--image, --shards, --pod-template, --start-timeout and --deadline need --kubernetes <context>/<namespace>. ' +
        'On other machines, use --shard <i/n>',
    );
  refuseLocalOptions(options);
  if (image === undefined || !/^\S+$/.test(image))
    throw new UsageError(
      '--kubernetes needs --image: an image of this project. `splitbrain init --ci kubernetes` writes its Dockerfile',
    );
  if (options.shards === undefined) throw new UsageError('--kubernetes needs --shards: the number of pods');
  const shards = wholeNumber('--shards', options.shards, 1);
  if (shards > LIMITS.pods.most)
    throw new UsageError(
      `--shards: at most ${LIMITS.pods.most}. Give each pod more cores with --pod-template`,
    );
  if (jobs !== undefined) wholeNumber('--jobs', jobs, 1);
  return {
    kubectl: createKubectl(kubernetes),
    image,
    shards,
    template: podTemplate === undefined ? undefined : readPodTemplate(podTemplate),
    durations:
      durations === undefined ? undefined : JSON.stringify(Object.fromEntries(readDurations(durations))),
    startTimeoutMs: duration('--start-timeout', startTimeout),
    deadlineMs: deadline === undefined ? undefined : duration('--deadline', deadline),
  };
}

function refuseLocalOptions(options: SuiteOptions): void {
  if (options.base)
    throw new UsageError(
      '--base: pods have no git history. Remove the option, or run the suite without --kubernetes',
    );
  if (options.lastFailed)
    throw new UsageError(
      '--last-failed: pods cannot read your previous results. Repeat the failures without --kubernetes',
    );
  if (options.shard !== undefined)
    throw new UsageError(
      '--shard: cannot be combined with --kubernetes. Set the number of pods with --shards',
    );
  if (options.list)
    throw new UsageError('--list: shows the plan without a cluster. Remove --kubernetes and its options');
}

function listSharedFlags(options: SuiteOptions): string[] {
  return (['profile', 'grep', 'runtime', 'budget', 'jobs'] as const).flatMap((name) =>
    options[name] === undefined ? [] : `--${name}=${options[name]}`,
  );
}

function pathInImage(file: string): string {
  const steps = relative('', file).split(sep);
  if (steps[0] !== '..' && !isAbsolute(steps.join(sep))) return `./${steps.join('/')}`;
  throw new UsageError(
    `--kubernetes: ${file} is outside this directory. Run the command at the top of the project that the image holds`,
  );
}

function refuseContainers({ entries }: SuitePlan): void {
  const names = entries.filter(({ about }) => about.runtime === 'docker').map(({ name }) => `"${name}"`);
  if (names.length === 0) return;
  const more = names.length === 1 ? 'needs' : `and ${names.length - 1} more need`;
  throw new UsageError(
    `--kubernetes: pods cannot use Docker, and ${names[0]} ${more} it. ` +
      `Set runtime: 'process' or 'sim' there, or choose other entries with --runtime, --grep or --profile`,
  );
}

type Origin = Partial<Pick<Header, 'plan' | 'checkout'>>;

/** The digest does not cover the modules that a target imports. So an image must also name its commit. */
function whyForeign(local: Origin, { plan, checkout }: Origin, image: string): string | undefined {
  const remedy = 'Rebuild the image from this commit, with a new tag';
  if (local.checkout !== undefined && checkout === undefined)
    return `the image ${image} does not say which commit it has. Set SPLITBRAIN_COMMIT in it`;
  if (local.checkout !== undefined && checkout?.commit !== local.checkout.commit) {
    const commits = `${describeCommit(checkout)}, and this is ${describeCommit(local.checkout)}`;
    return `the image ${image} has ${commits}. ${remedy}`;
  }
  if (plan === local.plan) return undefined;
  return `the image ${image} differs from this directory in configuration, targets or splitbrain. ${remedy}`;
}

function listUnverifiedNotes({ checkout }: Origin): string[] {
  const unchecked = 'Only the configuration and the files of the targets were compared with the image.';
  if (checkout === undefined) return [`This directory has no commit. ${unchecked}`];
  return checkout.dirty ? [`This directory has changes that are not committed. ${unchecked}`] : [];
}

/** `place` is `<context>/<namespace>`. The name of a context may have slashes of its own. */
export function createKubectl(place: string): Kubectl {
  const [, context = '', namespace = ''] = /^(.+)\/(.+)$/.exec(place) ?? [];
  if (NAMESPACE.test(namespace)) return new Kubectl({ context, namespace }, '--kubernetes');
  throw new UsageError(
    `--kubernetes: expected <context>/<namespace>, such as staging/tests, got "${place}". ` +
      '`kubectl config get-contexts` lists the contexts',
  );
}
