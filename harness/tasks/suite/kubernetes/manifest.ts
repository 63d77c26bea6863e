/**
 * The Indexed Job that runs a suite, with one index for each shard. Its pods meet the Pod Security Standard
 * `restricted`. Everything that differs between clusters comes from one file of the user, the pod template.
 */
import { parse } from 'yaml';
import { z } from 'zod';
import { UsageError, messageOf } from '../../../base/errors.ts';
import { readText } from '../../../base/read-text.ts';
import { isJsonObject } from '../../../base/json.ts';

export const CONTAINER = 'shard';
/** The label that the job and its pods carry. Its value is the job's name. */
export const JOB_LABEL = 'splitbrain/job';
/** The variables that tell a pod its share of the processors, and the submitter's file of durations. */
export const VARIABLES = { millicores: 'SPLITBRAIN_MILLICORES', durations: 'SPLITBRAIN_DURATIONS' } as const;

/**
 * Exit codes of a pod that was ended from outside. A suite exits with 2 both when it is interrupted and when it has no
 * verdict, so the pod has a code of its own for the first. Only these two codes lead to a replacement.
 */
export const DISRUPTED = { stopped: 143, killed: 137 } as const;
export const REPLACEMENTS_MAX = 3;
/** Time for a deleted pod to end its runs and send them. */
export const GRACE_SECONDS = 60;
/** How long a finished job stays if its submitter has died. */
const FINISHED_JOB_TTL_SECONDS = 900;
const POD_UID = 65_532;

type Fields = Readonly<Record<string, unknown>>;

export interface JobRequest {
  readonly name: string;
  readonly image: string;
  readonly shards: number;
  /** Arguments of `splitbrain suite` that all shards share. */
  readonly suite: readonly string[];
  /** The text of a file of durations. */
  readonly durations?: string | undefined;
  readonly deadlineMs: number;
  readonly template?: PodTemplate | undefined;
}

const reservedField = (remedy: string): z.ZodOptional<z.ZodNever> => z.never({ error: remedy }).optional();

const TEMPLATE = z.strictObject({
  apiVersion: z.string().optional(),
  kind: z.literal('Pod').optional(),
  metadata: z.looseObject({}).optional(),
  spec: z
    .looseObject({
      restartPolicy: reservedField('restarting a container could hide a failure; remove the field'),
      activeDeadlineSeconds: reservedField('remove the field, and use --deadline'),
      containers: z
        .array(
          z.looseObject({
            name: z.literal(CONTAINER, {
              error: `expected "${CONTAINER}"; put a sidecar under initContainers, with restartPolicy: Always`,
            }),
            image: reservedField('remove the field, and use --image'),
            command: reservedField('splitbrain sets the command; remove the field'),
            args: reservedField('splitbrain sets the arguments; remove the field'),
          }),
        )
        .max(1)
        .optional(),
    })
    .optional(),
});

export type PodTemplate = Pick<z.infer<typeof TEMPLATE>, 'metadata' | 'spec'>;

/** Reads the file of `--pod-template`. Fields that splitbrain does not use are left for the cluster to validate. */
export function readPodTemplate(file: string): PodTemplate {
  const text = readText(file, `--pod-template: cannot read ${file}`);
  let value: unknown;
  try {
    value = parse(text);
  } catch (error) {
    throw new UsageError(`--pod-template: cannot read ${file}: ${messageOf(error)}`);
  }
  const { data, error } = TEMPLATE.safeParse(value);
  if (data !== undefined) return { metadata: data.metadata, spec: data.spec };
  const [{ path, message }] = error.issues;
  const problem =
    path.length === 0
      ? `expected "metadata" and "spec", as in a pod (${message})`
      : `${z.core.toDotPath(path)}: ${message}`;
  throw new UsageError(`--pod-template: ${file}: ${problem}`);
}

export function jobManifest(request: JobRequest): Fields {
  const { name, shards, deadlineMs, template } = request;
  const labels = { 'app.kubernetes.io/name': 'splitbrain', [JOB_LABEL]: name };
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name, labels },
    spec: {
      completionMode: 'Indexed',
      completions: shards,
      parallelism: shards,
      backoffLimitPerIndex: REPLACEMENTS_MAX,
      podFailurePolicy: {
        rules: [
          {
            action: 'FailIndex',
            onExitCodes: {
              containerName: CONTAINER,
              operator: 'NotIn',
              values: [DISRUPTED.killed, DISRUPTED.stopped],
            },
          },
        ],
      },
      activeDeadlineSeconds: Math.ceil(deadlineMs / 1000),
      ttlSecondsAfterFinished: FINISHED_JOB_TTL_SECONDS,
      template: overlay(overlay({ spec: createPodSpec(request) }, template), { metadata: { labels } }),
    },
  };
}

function createPodSpec({ image, shards, suite, durations, template }: JobRequest): Fields {
  const requestedMillicores = { resourceFieldRef: { resource: 'requests.cpu', divisor: '1m' } };
  const container = {
    name: CONTAINER,
    image,
    command: ['node', 'node_modules/splitbrain/harness/cli/splitbrain.js'],
    args: ['pod', String(shards), '--', ...suite].map(escapeDollars),
    env: [
      { name: 'HOME', value: '/tmp' },
      { name: VARIABLES.millicores, valueFrom: requestedMillicores },
      ...(durations === undefined ? [] : [{ name: VARIABLES.durations, value: escapeDollars(durations) }]),
    ],
    // Our requests could exceed the user's limits, so the user's resources replace ours as a whole.
    resources: template?.spec?.containers?.[0]?.resources ?? { requests: { cpu: '1', memory: '1Gi' } },
    volumeMounts: [{ name: 'tmp', mountPath: '/tmp' }],
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    },
  };
  return {
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: GRACE_SECONDS,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    // The pod's own first process then reaps the orphans of killed nodes, which Node.js would not.
    shareProcessNamespace: true,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: POD_UID,
      runAsGroup: POD_UID,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    volumes: [{ name: 'tmp', emptyDir: {} }],
    containers: [container],
  };
}

/** Kubernetes replaces `$(NAME)` in arguments and variables, and turns `$$` into `$`. */
function escapeDollars(text: string): string {
  return text.replaceAll('$', () => '$$');
}

/** Lays the user's fields over ours. Merges maps, and lists whose items have names. `null` removes a field. */
function overlay(ours: unknown, theirs: unknown): unknown {
  if (theirs === undefined) return ours;
  if (theirs === null) return undefined;
  if (isNamedList(ours) && isNamedList(theirs)) {
    const named = (list: Fields[], name: unknown): Fields | undefined =>
      list.find((item) => item.name === name);
    return [
      ...ours.map((item) => overlay(item, named(theirs, item.name))),
      ...theirs.filter((item) => named(ours, item.name) === undefined),
    ];
  }
  if (!isJsonObject(ours) || !isJsonObject(theirs)) return theirs;
  return Object.fromEntries(
    Object.keys({ ...ours, ...theirs }).map((key) => [key, overlay(ours[key], theirs[key])]),
  );
}

function isNamedList(value: unknown): value is Fields[] {
  return Array.isArray(value) && value.every((item) => isJsonObject(item) && 'name' in item);
}
