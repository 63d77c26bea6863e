/** The program of a service and its limits: everything about its container but storage and network. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { isFile } from '../pods/copy.ts';
import type { ContainerSpec, Healthcheck, PodImage } from '../pods/spec.ts';
import type { Field } from './field.ts';
import type { Project, Service } from './project.ts';
import { type Keys, Section } from './section.ts';
import { type Variables, readVariables } from './variables.ts';

const BUILD_FIRST = 'build the image yourself, and name it in the field image instead';
const BUILD: Keys = {
  short: 'context',
  read: 'context dockerfile args target',
  ignored:
    'cache_from cache_to no_cache no_cache_filter pull labels tags platforms provenance sbom network shm_size ulimits',
  refused: {
    'dockerfile_inline additional_contexts secrets ssh extra_hosts privileged entitlements isolation':
      BUILD_FIRST,
  },
};
const ENV_FILE: Keys = {
  short: 'path',
  read: 'path required',
  refused: { format: 'put single quotes around the values instead' },
};
const HEALTHCHECK: Keys = {
  read: 'test disable interval timeout start_period start_interval',
  ignored: 'retries',
};
const RESTART_POLICY: Keys = { read: 'condition', ignored: 'delay max_attempts window' };
const RESERVATIONS: Keys = {
  read: '',
  ignored: 'cpus memory',
  refused: { 'devices generic_resources': 'remove it' },
};
const CPU_PERIOD_MICROS = 100_000;

/** A service without `build` may use the image that another service builds. */
export function readImage({ fields }: Service, { services, variables }: Project): PodImage {
  const pullBan = findPullBan(fields);
  const name = fields.text('image');
  const withSameImage = services
    .map((other) => other.fields)
    .filter((other) => name !== undefined && other.text('image') === name);
  const builder = [fields, ...withSameImage].find((other) => other.get('build') !== undefined);
  if (builder === undefined) {
    if (name === undefined) return fields.refuse('expected the field image or build');
    return pullBan === undefined ? name : { local: name, place: pullBan.place };
  }
  const build = builder.section('build', BUILD);
  if (/^(\w+:\/\/|git@)/.test(build.text('context') ?? ''))
    build.refuse(`a remote context is not supported; ${BUILD_FIRST}`);
  const context = build.get('context')?.localPath() ?? builder.need('build').localPath('.');
  const dockerfile = resolve(context, build.text('dockerfile') ?? 'Dockerfile');
  if (!isFile(dockerfile)) build.refuse(`there is no file ${dockerfile}`);
  const target = build.text('target');
  const args = resolveAssignments(build.assignments('args'), variables);
  return { build: context, dockerfile, args, ...(target !== undefined && { target }) };
}

/** The `pull_policy`, if it forbids pulls. One that asks for newer images is ignored, so that runs stay alike. */
function findPullBan(fields: Section): Field | undefined {
  const policy = fields.get('pull_policy');
  const text = policy?.text() ?? '';
  if (text === 'never' || text === 'build') return policy;
  if (!['', 'missing', 'if_not_present'].includes(text)) policy?.ignore('pull_policy');
  return undefined;
}

export function readContainer(service: Service, variables: Variables): ContainerSpec {
  const { fields, deploy } = service;
  const resources = deploy.section('resources', { read: 'limits reservations' });
  // Nothing uses the reservations, but opening their section refuses the keys that are not supported.
  resources.section('reservations', RESERVATIONS);
  const limits = resources.section('limits', { read: 'memory cpus pids' });
  const memory = readBytes(limits.get('memory') ?? fields.get('mem_limit')) ?? 0;
  return {
    entrypoint: readWords(fields.get('entrypoint')),
    args: readWords(fields.get('command')),
    env: readEnvironment(fields, variables),
    user: fields.text('user'),
    workingDirectory: fields.text('working_dir'),
    memoryMiB: memory === 0 ? undefined : Math.ceil(memory / 2 ** 20),
    restart: readRestartPolicy(service),
    healthcheck: readHealthcheck(fields.section('healthcheck', HEALTHCHECK)),
    tty: fields.get('tty')?.flag(),
    stdinOpen: fields.get('stdin_open')?.flag(),
    hostConfig: readHostConfig(fields, limits),
  };
}

/** The container of an item of `pre_start`. It inherits only the variables of its service. */
export function readHook(hook: Section, service: ContainerSpec, variables: Variables): ContainerSpec {
  return {
    args: readWords(hook.get('command')),
    env: { ...service.env, ...readEnvironment(hook, variables) },
    user: hook.text('user'),
    workingDirectory: hook.text('working_dir'),
  };
}

/** The entry point and the command, as far as the file gives them. */
export function readCommand({ fields }: Service): string[] {
  return ['entrypoint', 'command'].flatMap((name) => readWords(fields.get(name)) ?? []);
}

/** A piece of a word: in single quotes, in double quotes, in `$(…)` or backticks, escaped, or plain. */
const PIECE = /'[^']*'|"(?:[^"\\]|\\.)*"|\$\([^)]*\)|`[^`]*`|\\.|[^\s'"\\;&|<>]/gs;
const WORD = new RegExp(`(?:${PIECE.source})+`, 'gs');
const ESCAPES: Readonly<Partial<Record<string, string>>> = { n: '\n', t: '\t' };

/** Splits a text as Compose does. Unlike a shell, it also drops each backslash inside double quotes. */
function readWords(field: Field | undefined): string[] | undefined {
  if (field?.form !== 'a string') return field?.items().map((item) => item.text());
  const text = field.text();
  const stray = text.replaceAll(WORD, '').trim().at(0);
  if (stray !== undefined)
    field.refuse(
      /['"\\]/.test(stray)
        ? `a ${stray} is not closed; close it, or write the command as a list`
        : `this command is not run by a shell, so "${stray}" has no effect; quote it, or write sh -c '…'`,
    );
  const unquoted = (piece: string): string => {
    if (/^[$`]/.test(piece)) return piece;
    if (piece.startsWith("'")) return piece.slice(1, -1);
    const inner = piece.startsWith('"') ? piece.slice(1, -1) : piece;
    return inner.replaceAll(/\\(.)/gs, (_, char: string) => ESCAPES[char] ?? char);
  };
  return (text.match(WORD) ?? []).map((word) => word.replaceAll(PIECE, unquoted));
}

function readEnvironment(fields: Section, variables: Variables): Record<string, string> {
  const inFiles = new Map<string, string>();
  const known: Variables = { ...variables, get: (name) => variables.get(name) ?? inFiles.get(name) };
  for (const item of fields.items('env_file')) {
    const entry = new Section([item], ENV_FILE);
    const file = entry.need('path').localPath();
    if (entry.get('required')?.flag() === false && !existsSync(file)) continue;
    for (const [name, value] of readVariables(file, known, item.refuse)) inFiles.set(name, value);
  }
  return resolveAssignments([...inFiles, ...fields.assignments('environment')], variables);
}

/** A name without a value takes the value of that variable, or is left out if the variable is unset. */
function resolveAssignments(
  assignments: [string, string | undefined][],
  variables: Variables,
): Record<string, string> {
  return Object.fromEntries(
    [...new Map(assignments)].flatMap(([name, value = variables.get(name)]) =>
      name === '' || value === undefined ? [] : [[name, value]],
    ),
  );
}

export function readRestartPolicy({ fields, deploy }: Service): ContainerSpec['restart'] {
  const condition = deploy.section('restart_policy', RESTART_POLICY).get('condition');
  if (condition !== undefined)
    return condition.choice({ none: undefined, 'on-failure': 'on-failure', any: 'always' } as const);
  const policies = {
    no: undefined,
    'on-failure': 'on-failure',
    always: 'always',
    'unless-stopped': 'always',
  } as const;
  if (fields.text('restart')?.includes(':') === true)
    fields.need('restart').ignore('the retry count of restart');
  return fields.get('restart')?.choice(policies, fields.text('restart')?.replace(/:\d+$/, '') ?? 'no');
}

function readHealthcheck(check: Section): Healthcheck {
  const durations = {
    intervalMs: check.get('interval')?.milliseconds(),
    timeoutMs: check.get('timeout')?.milliseconds(),
    startPeriodMs: check.get('start_period')?.milliseconds(),
    startIntervalMs: check.get('start_interval')?.milliseconds(),
  };
  return { test: readHealthTest(check), ...durations };
}

function readHealthTest(check: Section): string[] | undefined {
  if (check.get('disable')?.flag() === true) return ['NONE'];
  const test = check.get('test');
  if (test?.form === 'a string') return ['CMD-SHELL', test.text()];
  const testKind = test?.items().at(0);
  testKind?.match(/^(CMD|CMD-SHELL|NONE)$/, 'CMD, CMD-SHELL or NONE');
  return readWords(test);
}

function readHostConfig(fields: Section, limits: Section): Record<string, unknown> {
  const cpuLimit = limits.get('cpus') ?? fields.get('cpus');
  const cpus = Number(cpuLimit?.match(/^(\d*\.?\d+)$/, 'a number such as 0.5')[0] ?? 0);
  const ulimits = fields.named('ulimits');
  for (const option of fields.items('security_opt'))
    if (/^seccomp[:=](?!unconfined$)/.test(option.text()))
      option.refuse('a seccomp file is not supported; remove it');
  const config = {
    // Faults change the CPU quota, which the engine refuses for a container that has `NanoCpus`.
    ...(cpus > 0 && { CpuPeriod: CPU_PERIOD_MICROS, CpuQuota: Math.round(cpus * CPU_PERIOD_MICROS) }),
    PidsLimit: (limits.get('pids') ?? fields.get('pids_limit'))?.integer(),
    ShmSize: readBytes(fields.get('shm_size')),
    Ulimits: [...ulimits].map(([name, layers]) => {
      const limit = new Section(layers.slice(-1), { read: 'soft hard', short: 'soft' });
      const soft = limit.need('soft');
      return { Name: name, Soft: soft.integer(), Hard: (limit.get('hard') ?? soft).integer() };
    }),
    Sysctls: Object.fromEntries(fields.assignments('sysctls')),
    Init: fields.get('init')?.flag(),
    ReadonlyRootfs: fields.get('read_only')?.flag(),
    CapAdd: fields.texts('cap_add'),
    CapDrop: fields.texts('cap_drop'),
    GroupAdd: fields.texts('group_add'),
    SecurityOpt: fields.texts('security_opt'),
  };
  const isGiven = (value: unknown): boolean =>
    value instanceof Object ? Object.keys(value).length > 0 : value !== undefined;
  return Object.fromEntries(Object.entries(config).filter(([, value]) => isGiven(value)));
}

export function readBytes(field: Field | undefined): number | undefined {
  if (field === undefined) return undefined;
  const [amount, unit] = field.match(/^(\d+(?:\.\d+)?) ?([kmgt]?)i?b?$/i, 'a size such as 512m or 2gb');
  return Math.round(Number(amount) * 1024 ** ['', 'k', 'm', 'g', 't'].indexOf(unit.toLowerCase()));
}
