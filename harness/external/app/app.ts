/**
 * `app`: an application with the services that it uses. It only writes down roles (roles.ts): one for each service, one
 * for the migration, one for the instances, which serve the clients, and one for each worker.
 */
import { UsageError, didYouMean } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import type { Image, Place, Placement, Role, System } from '../system.ts';
import { CONTROL_PORT, INSTANCE_PORT } from './instance-protocol.ts';
import { type InstancePlace, type Wires, describePlace, withServices } from './place.ts';

const INSTANCE_ROLE = 'app';
export const MIGRATION = 'migrate';
const DEFAULT_INSTANCES = 2;
/** A service cannot have one of these names, because `start` or `env` gets something else by it. */
const RESERVED_NAMES = [INSTANCE_ROLE, 'id', 'host', 'port', 'ran', 'step'];
// prettier-ignore
const OPTIONS: readonly (keyof App)[] = [
  'uses', 'instances', 'start', 'command', 'image', 'args', 'env', 'files', 'migrate', 'workers', 'supervised', 'ready',
  'readyTimeoutMs', 'setup', 'http', 'volumes', 'user', 'memoryMiB', 'stopSignal',
];
const PROGRAM_OPTIONS: readonly (keyof AppProgram)[] = ['command', 'args', 'image', 'env'];
/** Lets a shell command run the project's own tools, as a script in package.json can. */
const LOCAL_PROGRAMS = 'PATH="$PWD/node_modules/.bin:$PATH"';

/** The argument of an application's `start`. */
export type InstanceContext<Names extends string = string> = InstancePlace<Names> & {
  /** Call this function when a background job has done its work. Pass the value that `enqueue` got. */
  readonly ran: (job: Json) => void;
  /** Marks a place where real code would do other work. The fault type `steps` injects its faults at these places. */
  readonly step: () => Promise<void>;
};

/** The argument of a function that `start` has returned. */
export interface InstanceCall<Value = Json> {
  /** The operation's key as a text. */
  readonly key: string;
  /** The operation's argument. */
  readonly value: Value;
  /**
   * For the workload `oneHolder`: simulates the work under the lock. Await it while you hold the lock. Pass a signal
   * that aborts when your library reports that the lock is lost.
   */
  readonly work: (lost?: AbortSignal) => Promise<void>;
}

/** One function for each operation of the workloads. They return and throw as the functions of a `client` do. */
export type InstanceOperations = Readonly<
  Record<string, { perform(call: InstanceCall): unknown }['perform']>
>;

/** A value that all instances share, or a function that returns the value for one instance. */
type PerInstance<T, Names extends string> = T | ((instance: InstancePlace<Names>) => T);
/** Environment variables by name. */
type Variables = Readonly<Record<string, string | number>>;

/** An application's helper program, such as a migration. It inherits `env`, `files`, `user` and `volumes`. */
export interface AppProgram<Names extends string = string> {
  /** The program. Default: the application's `command`, or the entry point of the image. */
  readonly command?: string;
  /** The program's command-line arguments. */
  readonly args?: PerInstance<readonly (string | number)[], Names>;
  /** The image that contains the program. Default: the application's `image`. */
  readonly image?: Image;
  /** Environment variables in addition to the application's `env`. */
  readonly env?: PerInstance<Variables, Names>;
}

/** A process that works in the background, such as the consumer of a queue. It need not listen on a port. */
export interface AppWorker<Names extends string = string> extends AppProgram<Names> {
  /** The number of processes. Default: 1. */
  readonly instances?: number;
}

/**
 * Options of `app`. Give it either `start`, or a `command` or an `image`. Without them, only
 * `splitbrain races -- <tests>` can use it.
 */
export interface App<Names extends string = string> extends Pick<
  Role,
  | 'command'
  | 'image'
  | 'supervised'
  | 'ready'
  | 'readyTimeoutMs'
  | 'setup'
  | 'http'
  | 'volumes'
  | 'user'
  | 'memoryMiB'
  | 'stopSignal'
> {
  /**
   * The services that the application depends on, by name: `postgres()`, `mysql()`, `redis()`, `httpMock(…)`,
   * `testcontainer(…)`, or any `service(…)`.
   */
  readonly uses?: Readonly<Record<Names, System>>;
  /** The number of processes that run the application. Default: 2. */
  readonly instances?: number;
  /**
   * Runs once in each process. Create your drivers and workers here, and return a function for each operation. If the
   * target has a `client`, or sends its `requests` over HTTP, start a server on `port` instead.
   */
  start?(this: void, instance: InstanceContext<Names>): StartResult | Promise<StartResult>;
  /** The command-line arguments of `command`. */
  readonly args?: PerInstance<readonly (string | number)[], NoInfer<Names>>;
  /** The environment variables of each instance and worker, and of `migrate`. */
  readonly env?: PerInstance<Variables, NoInfer<Names>>;
  /**
   * Files to write before an instance first starts, as `{ path: content }`. A relative path is inside the directory
   * `config`, which `args` and `env` get in their argument.
   */
  readonly files?: PerInstance<Readonly<Record<string, string | Uint8Array>>, NoInfer<Names>>;
  /**
   * Prepares the databases before the instances start. Give a shell command, a program, or a function that gets the
   * services' addresses. The migration runs once, without faults. If splitbrain makes several runs, each run begins
   * with the migrated data.
   */
  readonly migrate?:
    | string
    | AppProgram<NoInfer<Names>>
    | ((services: InstancePlace<NoInfer<Names>>) => unknown);
  /** The application's background processes, by name. A fault can aim at a name, as in `kill:mailer`. */
  readonly workers?: Readonly<Record<string, AppWorker<NoInfer<Names>>>>;
}

/** What an application's `start` returns: its operations, or nothing if it starts a server. */
// oxlint-disable-next-line typescript/no-invalid-void-type -- a function without `return` has this type
type StartResult = InstanceOperations | void;

/**
 * Defines a system that consists of an application and its databases. Each instance keeps its drivers, and faults
 * affect its connections to the databases. It runs as a process, in a container, or in the simulator.
 * @example
 * const system = app({
 *   uses: { db: postgres() },
 *   command: 'node',
 *   args: ['server.js'],
 *   env: ({ db, host, port }) => ({ DATABASE_URL: db.url, HOST: host, PORT: port }),
 * });
 */
export function app<Names extends string = never>(options: App<Names>): System<typeof INSTANCE_PORT> {
  return describeRoles(options as unknown as App);
}

function describeRoles(options: App): System<typeof INSTANCE_PORT> {
  assertOptions(options);
  const {
    uses = {},
    instances = DEFAULT_INSTANCES,
    migrate,
    workers = {},
    start,
    ready,
    setup,
    http,
    ...shared
  } = options;
  const services = Object.entries(uses).map(([name, system]) => [name, toRole(name, system)] as const);
  const wires: Wires = Object.fromEntries(services.map(([name, { protocol }]) => [name, protocol]));
  const after = [...Object.keys(uses), ...(migrate === undefined ? [] : [MIGRATION])];
  const hasProgram = (start ?? shared.command ?? shared.image) !== undefined;
  const instanceRole: Role = {
    ...describeProgram(shared, shared, wires),
    ...(start && { start: (context: Place) => start(withServices(context, wires) as InstanceContext) }),
    ...(ready && { ready }),
    ...(setup && { setup }),
    ...(http && { http }),
    ports: start === undefined ? [INSTANCE_PORT] : [CONTROL_PORT, INSTANCE_PORT],
    count: instances,
    after,
    clients: true,
    runs: 'instance',
    // Without a program, the user's tests run the application. The role then only provides addresses, and never starts.
    ...(!hasProgram && { command: 'sh', runs: 'tests' }),
  };
  const background = Object.entries(workers).map(([name, { instances: count = 1, ...program }]) => {
    const role: Role = { ...describeProgram(program, shared, wires), count, after, runs: 'background' };
    return [name, role] as const;
  });
  const migration = migrate && { [MIGRATION]: describeMigration(migrate, shared, wires) };
  const roles = { ...Object.fromEntries(services), ...migration, [INSTANCE_ROLE]: instanceRole };
  return { kind: 'roles', roles: { ...roles, ...Object.fromEntries(background) } };
}

type Shared = Omit<App, 'uses' | 'instances' | 'migrate' | 'workers' | 'start' | 'ready' | 'setup' | 'http'>;

/** Every program gets a port, because the application's `env` asks for one. */
function describeProgram({ args, env, ...program }: AppProgram, shared: Shared, wires: Wires): Role {
  const { args: _args, env: sharedEnv, files, ...rest } = shared;
  const resolve = <T>(given: PerInstance<T, string>, node: Placement): T =>
    given instanceof Function ? given(withServices(describePlace(node), wires)) : given;
  // The instances' own `env` is the shared one, and its function must not be called twice.
  const resolveEnv = (node: Placement): Variables =>
    env === undefined || env === sharedEnv
      ? resolve(sharedEnv ?? {}, node)
      : { ...resolve(sharedEnv ?? {}, node), ...resolve(env, node) };
  return {
    ...rest,
    ...program,
    ...(args !== undefined && { args: (node: Placement) => resolve(args, node) }),
    ...(files !== undefined && { files: (node: Placement) => resolve(files, node) }),
    env: resolveEnv,
    ports: [INSTANCE_PORT],
  };
}

function describeMigration(migrate: NonNullable<App['migrate']>, shared: Shared, wires: Wires): Role {
  const { supervised: _supervised, ...unsupervised } = shared;
  const job = { after: Object.keys(wires), runs: 'once' } as const;
  if (typeof migrate === 'object') return { ...describeProgram(migrate, unsupervised, wires), ...job };
  if (typeof migrate === 'string')
    return { ...describeProgram(describeShellCommand(migrate), unsupervised, wires), ...job };
  // The function needs Node and the target's packages, which the application's image may lack.
  const program = { command: 'node', image: { debian: [] } };
  return {
    ...describeProgram(program, unsupervised, wires),
    ...job,
    async main(place, process) {
      await migrate(withServices(place, wires));
      // A pool that the function has left open would keep the process alive.
      process.exit(0);
    },
  };
}

export function describeShellCommand(script: string): { command: string; args: string[] } {
  return { command: 'sh', args: ['-ec', `${LOCAL_PROGRAMS}\n${script}`] };
}

function toRole(name: string, system: System | undefined): Role {
  if (RESERVED_NAMES.includes(name))
    throw new UsageError(`app: uses.${name}: this name is taken; choose another one`);
  if (system?.kind !== 'service')
    throw new UsageError(
      `app: uses.${name}: expected postgres(), mysql(), redis(), httpMock(…), testcontainer(() => …), ` +
        'or a service(…) without roles',
    );
  const { kind: _kind, protocol = 'bytes', ...service } = system;
  return { ...service, protocol };
}

/** Targets run without a type check. shape.ts checks the values, once they are roles. */
function assertOptions(options: Partial<App>): void {
  assertKnown('app', options, OPTIONS);
  const { uses = {}, start, command, image, args, migrate, workers = {} } = options;
  // Only a service has a `kind`, so this also catches `uses: postgres()`.
  if (Object(uses) !== uses || Array.isArray(uses) || typeof Reflect.get(uses, 'kind') === 'string')
    throw new UsageError('app: uses: expected the databases by name, such as { db: postgres() }');
  const mayBeForTests = args === undefined && Object.keys(uses).length > 0;
  const lacksProgram = start === undefined && (command ?? image) === undefined && !mayBeForTests;
  const hasTwoPrograms = start !== undefined && (command ?? args) !== undefined;
  if (lacksProgram || hasTwoPrograms)
    throw new UsageError('app: expected either a start function, or a command or an image with their args');
  const assertProgram = (field: string, program: unknown, known: readonly string[]): void => {
    const given = Object(program) as AppProgram;
    const differsFromApp = (given.command ?? given.args ?? given.image ?? given.env) !== undefined;
    const isRunnable = (given.command ?? given.image ?? command ?? image) !== undefined;
    if (typeof program === 'object' && !Array.isArray(program)) assertKnown(`app: ${field}`, program, known);
    if (typeof program !== 'object' || !differsFromApp || !isRunnable)
      throw new UsageError(
        `app: ${field}: expected a program, such as { command: 'node', args: ['job.js'] }`,
      );
  };
  const taken = [INSTANCE_ROLE, ...(migrate === undefined ? [] : [MIGRATION])];
  for (const [name, worker] of Object.entries(workers)) {
    if ([...taken, ...Object.keys(uses)].includes(name))
      throw new UsageError(`app: workers.${name}: this name is taken; choose another one`);
    assertProgram(`workers.${name}`, worker, [...PROGRAM_OPTIONS, 'instances']);
  }
  if (migrate === undefined) return;
  if (MIGRATION in uses)
    throw new UsageError(`app: uses.${MIGRATION}: this name is taken; choose another one`);
  const isCommand = typeof migrate === 'string' && migrate.trim() !== '';
  if (typeof migrate === 'object') assertProgram(MIGRATION, migrate, PROGRAM_OPTIONS);
  else if (!isCommand && typeof migrate !== 'function')
    throw new UsageError("app: migrate: expected a command, such as 'npm run migrate', or a function");
}

function assertKnown(where: string, options: object | null, known: readonly string[]): void {
  const unknown = Object.keys({ ...options }).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new UsageError(
      `${where}: there is no option "${unknown}"${didYouMean(unknown, known)}; the options are ${known.join(', ')}`,
    );
}
