/**
 * Starts the container of a `testcontainer`, and asks it for its login. The user's copy of testcontainers may have any
 * version, so the types here name only the few public methods that are used.
 */
import { UsageError, messageOf } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import type { Credentials } from '../../databases/credentials.ts';
import { PROTOCOLS, type Wire } from '../../databases/wire.ts';
import type { Endpoint } from '../../platform/docker/address.ts';
import { prepareTestcontainers } from '../../platform/docker/transport.ts';

/**
 * A container of testcontainers that has not been started.
 *
 * @example
 * const builder: ContainerBuilder = new GenericContainer('memcached:1.6').withExposedPorts(11211);
 */
export interface ContainerBuilder {
  /** Adds labels to the container. splitbrain uses its labels to find and remove the container later. */
  withLabels(labels: Record<string, string>): unknown;
  /** Starts the container. splitbrain calls this method, so do not call it yourself. */
  start(): Promise<{ getId(): string; stop(): Promise<unknown> }>;
}

/**
 * Options of `testcontainer`.
 *
 * @example
 * const options: TestcontainerOptions = { protocol: 'postgres', login: { password: 'secret' } };
 */
export interface TestcontainerOptions {
  /** The service's protocol: `postgres`, `mysql`, `redis` or `http`. The default, `bytes`, suits any other service. */
  readonly protocol?: Wire;
  /** The port inside the container that the application uses. Default: the only exposed port. */
  readonly port?: number;
  /** The login of a database in a `GenericContainer`. A module such as `PostgreSqlContainer` needs no `login`. */
  readonly login?: Credentials;
}

/** Internal. */
export interface Testcontainer extends TestcontainerOptions {
  create(this: void): ContainerBuilder | Promise<ContainerBuilder>;
}

type Started = Awaited<ReturnType<ContainerBuilder['start']>>;

let activeStarts = 0;
/** The values that variables had before the active starts changed them. */
const savedVariables = new Map<string, string | undefined>();

/** Rejects with a UsageError that begins with `field`. */
export async function startTestcontainer(
  { create }: Testcontainer,
  endpoint: Endpoint,
  labels: Record<string, string>,
  field: string,
): Promise<Started> {
  const variables = await prepareTestcontainers(endpoint);
  const started = await withVariables(variables, async () => {
    const made = Object(await create()) as Partial<
      ContainerBuilder & Started & { withAutoCleanup(isOn: boolean): unknown }
    >;
    made.withLabels?.(labels);
    // Our labels do the job of Ryuk, the reaper of testcontainers, which needs a registry. The variable that disables
    // Ryuk would do so for the rest of the process, and the containers of the user's own tests would leak.
    if (process.env['TESTCONTAINERS_RYUK_DISABLED'] !== 'false') made.withAutoCleanup?.(false);
    // A container that the function has started has no labels, so nothing else would remove it.
    await made.stop?.();
    return made.start?.();
  }).catch((error: unknown) => {
    throw new UsageError(
      `${field}: testcontainers could not start the container: ${messageOf(error).trim()}\n` +
        'Check that its image exists, and that its wait strategy fits the program. ' +
        "DEBUG='testcontainers*' shows the output of the build and of the container.",
      { cause: error },
    );
  });
  if (started !== undefined) return started;
  throw new UsageError(
    `${field}: expected the function to return a container that is not started, such as new GenericContainer(…) ` +
      'or GenericContainer.fromDockerfile(…).build(); splitbrain calls .start() itself',
  );
}

/** Restores the variables after the last start, because the user's own tests would inherit them. */
async function withVariables<T>(variables: Record<string, string>, work: () => Promise<T>): Promise<T> {
  activeStarts++;
  for (const [name, value] of Object.entries(variables)) {
    if (!savedVariables.has(name)) savedVariables.set(name, process.env[name]);
    process.env[name] = value;
  }
  try {
    return await work();
  } finally {
    if (--activeStarts === 0) restoreVariables();
  }
}

function restoreVariables(): void {
  for (const [name, value] of savedVariables) {
    if (value === undefined) Reflect.deleteProperty(process.env, name);
    else process.env[name] = value;
  }
  savedVariables.clear();
}

/** Uses the getters of the modules for databases. Throws a UsageError if the module has another `protocol`. */
export function readCredentials(
  started: Started,
  { protocol, login }: Testcontainer,
  field: string,
): Credentials {
  const get = (getter: string): string | undefined => {
    const value = (Reflect.get(started, getter) as (() => unknown) | undefined)?.call(started);
    return typeof value === 'string' && value !== '' ? value : undefined;
  };
  const url = get('getConnectionUri') ?? get('getConnectionUrl') ?? '';
  const spoken =
    Object.keys(PROTOCOLS).find((wire) =>
      PROTOCOLS[wire].redirection?.schemes.some((scheme) => url.startsWith(scheme)),
    ) ?? protocol;
  if (spoken !== protocol && protocol !== 'bytes')
    throw new UsageError(
      `${field}: this container is a database; write testcontainer(…, { protocol: '${spoken}' })`,
    );
  return defined({
    user: get('getUsername'),
    password: get('getUserPassword') ?? get('getPassword'),
    database: get('getDatabase'),
    rootPassword: get('getRootPassword'),
    ...login,
  });
}
