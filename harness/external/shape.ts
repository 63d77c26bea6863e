/**
 * The schema of a target's `system`. Targets run without a type check, and a misspelt option would silently test
 * another system than the user meant.
 */
import { constants } from 'node:os';
import { z } from 'zod';
import { attempt } from '../base/attempt.ts';
import { didYouMean } from '../base/errors.ts';
import { LIMITS, atMost } from '../base/limits.ts';
import { only } from '../base/strict-object.ts';
import { hostAndPort } from '../cluster/access.ts';
import { IMAGE } from '../platform/image/shape.ts';
import { NAMESPACE } from '../platform/kubectl.ts';
import { PROTOCOLS } from '../databases/wire.ts';
import { REPLACE_TESTCONTAINER, canRunAsProcesses } from './roles.ts';

const isAddress = (text: string): boolean => attempt(() => hostAndPort(text)) !== undefined;

const hasEntries = (value: object): boolean => Object.keys(value).length > 0;

export const FUNCTION = z.custom((value) => typeof value === 'function', 'expected a function');
const TEXT = z.string().min(1);
const LIST = z.array(z.string());
const TEXTS = z.record(z.string(), z.string());
const POSITIVE_INTEGER = z.int().positive();
const PORT = POSITIVE_INTEGER.max(65_535);
const PORT_NUMBERS = z.record(z.string(), PORT);
const PEM = z.union([z.string(), z.instanceof(Uint8Array)], 'expected the content of a PEM file');

const PROTOCOL = z
  .object({
    ready: FUNCTION,
    readyTimeoutMs: POSITIVE_INTEGER,
    setup: FUNCTION,
    leads: FUNCTION,
    maintenance: z
      .record(z.string(), FUNCTION)
      .refine(
        (actions) => Object.keys(actions).every((name) => /^[\w-]+$/.test(name)),
        'expected names of letters, digits, "_" and "-", because --nemesis takes them',
      ),
    http: only({
      headers: TEXTS,
      tls: only({ ca: PEM, cert: PEM, key: PEM, servername: TEXT }).partial(),
    }).partial(),
  })
  .partial().shape;

export const WIRE = z.enum(Object.keys(PROTOCOLS));

const PROGRAM_FIELDS = {
  image: IMAGE.optional(),
  command: z.string('expected the name or path of a program; its arguments belong in args').min(1).optional(),
  // These may be functions of the node, so launch.ts checks them.
  args: z.unknown().optional(),
  env: z.unknown().optional(),
  files: z.unknown().optional(),
};

const SERVICE_FIELDS = {
  ...PROGRAM_FIELDS,
  ports: z
    .union(
      [LIST, PORT_NUMBERS],
      "expected port names, such as ['client', 'peer'], or numbers by name, such as { client: 6379 }",
    )
    .refine(hasEntries, 'expected at least the port for clients'),
  members: only({
    list: FUNCTION,
    remove: FUNCTION,
    add: FUNCTION,
    startsFirst: z.boolean().optional(),
  }).optional(),
  upgrade: only(PROGRAM_FIELDS)
    .refine(
      (upgrade) => hasEntries(upgrade) && !Object.values(upgrade).includes(undefined),
      'expected the image, command or other settings of the second version, none of them undefined',
    )
    .optional(),
  data: z.string().startsWith('/', 'expected an absolute path in the container').optional(),
  volumes: TEXTS.optional(),
  user: TEXT.optional(),
  memoryMiB: POSITIVE_INTEGER.optional(),
  diskMiB: POSITIVE_INTEGER.optional(),
  addresses: z.enum(['shared', 'per-peer']).optional(),
  clock: FUNCTION.optional(),
  stopSignal: z
    .string()
    .refine((name) => name in constants.signals, "expected a signal, such as 'SIGINT'")
    .optional(),
  supervised: z.boolean().optional(),
  count: POSITIVE_INTEGER.max(...atMost(LIMITS.nodes)).optional(),
  protocol: WIRE.optional(),
  locate: FUNCTION.optional(),
  findServer: FUNCTION.optional(),
  main: FUNCTION.optional(),
  container: z.unknown().optional(),
  ...PROTOCOL,
};
const NO_PROGRAM = 'expected an image, a command, or both';

const SERVICE = only({ kind: z.literal('service'), ...SERVICE_FIELDS })
  .refine(({ container }) => container === undefined, 'testcontainer(…) belongs in the `uses` of an app(…)')
  .refine(({ image, command }) => (image ?? command) !== undefined, NO_PROGRAM)
  .refine(({ main }) => main === undefined, 'httpMock(…) belongs in the `uses` of an app(…)');

const ROLE = only({
  // The result of `service` or `postgres` can be a role as it is.
  kind: z.literal('service').optional(),
  ...SERVICE_FIELDS,
  after: LIST.optional(),
  clients: z.boolean().optional(),
  start: FUNCTION.optional(),
  runs: z.enum(['instance', 'background', 'once', 'tests']).optional(),
}).refine(
  ({ image, command, start, container }) => (image ?? command ?? start ?? container) !== undefined,
  NO_PROGRAM,
);

const ROLES = only({
  kind: z.literal('roles'),
  roles: z.record(z.string(), ROLE).superRefine((roles, context) => {
    const message = findRolesProblem(roles);
    if (message !== undefined) context.addIssue({ code: 'custom', message });
  }),
});

function findRolesProblem(roles: Readonly<Record<string, z.infer<typeof ROLE>>>): string | undefined {
  const names = Object.keys(roles);
  const specs = Object.values(roles);
  for (const [position, [name, { after = [] }]] of Object.entries(roles).entries()) {
    if (!/^[a-z]\w*$/i.test(name)) return `expected names of letters, digits and "_", got "${name}"`;
    // Only earlier roles, so that no roles can wait for each other.
    const unknown = after.find((other) => !names.slice(0, position).includes(other));
    if (unknown !== undefined)
      return `${name}.after: expected a role listed before ${name}, got "${unknown}"${didYouMean(unknown, names)}`;
  }
  if (specs.reduce((sum, { count = 1 }) => sum + count, 0) > LIMITS.nodes.most)
    return `expected at most ${LIMITS.nodes.most} nodes in all roles together`;
  const hasClients =
    specs.some(({ clients }) => clients) || (specs.length > 0 && specs.at(-1)?.clients !== false);
  if (!hasClients) return 'expected a role that serves clients';
  const runsInDocker = specs.every(({ image, start }) => (image ?? start) !== undefined);
  if (runsInDocker || canRunAsProcesses(specs)) return undefined;
  return specs.some(({ container }) => container !== undefined)
    ? 'testcontainer(…) works only beside local processes; ' +
        `give the application a \`command\`, or ${REPLACE_TESTCONTAINER}`
    : 'expected an image for every role, or a command for every role';
}

const COMPOSE = only({
  kind: z.literal('compose'),
  file: TEXT,
  strike: LIST.min(1).optional(),
  clients: LIST.min(1).optional(),
  ports: PORT_NUMBERS.optional(),
  env: TEXTS.optional(),
  profiles: LIST.optional(),
  protocols: z.record(z.string(), WIRE).optional(),
  clock: FUNCTION.optional(),
  ...PROTOCOL,
});

const MEANS = { do: FUNCTION, undo: FUNCTION };
const ADDRESSES = z
  .record(z.string(), z.string().refine(isAddress, 'expected host:port, without a scheme or a password'))
  .refine(hasEntries, "expected an address, such as { client: 'host:2379' }");

const RUNNING = only({
  kind: z.literal('running'),
  nodes: z
    .record(z.string(), ADDRESSES)
    .refine(hasEntries, 'expected at least one node')
    .refine(
      (nodes) => Object.keys(nodes).every((name) => /^\w[\w.-]*$/.test(name)),
      'expected names of letters, digits, ".", "_" and "-", because they are used as directory names',
    ),
  faults: only({ kill: only(MEANS), pause: only(MEANS), partition: only({ ...MEANS, carries: FUNCTION }) })
    .partial()
    .optional(),
  logs: FUNCTION.optional(),
  ...PROTOCOL,
}).refine(({ ready, faults }) => ready !== undefined || (faults?.kill ?? faults?.pause) === undefined, {
  path: ['ready'],
  error: 'expected a function, which splitbrain calls to confirm that a node was killed or paused',
});

const SELECTOR_ERROR = "expected the labels of the pods, such as 'app=etcd'";
const CONTEXT_ERROR =
  'expected the name of a kubectl context, because splitbrain never uses the current context';
const NAMESPACE_ERROR = "expected the name of the pods' namespace";

const KUBERNETES = only({
  kind: z.literal('kubernetes'),
  context: z.string(CONTEXT_ERROR).regex(/\S/, CONTEXT_ERROR),
  namespace: z.string(NAMESPACE_ERROR).regex(NAMESPACE, NAMESPACE_ERROR),
  selector: z
    .string(SELECTOR_ERROR)
    .regex(/\w/, `${SELECTOR_ERROR}; an empty selector would inject faults into every pod`),
  ports: z
    .record(z.string(), PORT, 'expected port numbers by name, such as { client: 2379 }')
    .refine(hasEntries, 'expected at least the port for clients'),
  partitionImage: TEXT.optional(),
  ...PROTOCOL,
}).refine(({ ready }) => ready !== undefined, {
  path: ['ready'],
  error:
    'expected a function that checks readiness, because a forwarded port accepts connections even if the program ' +
    'is not ready',
});

const MAELSTROM = only({
  kind: z.literal('maelstrom'),
  command: TEXT,
  nodes: LIST.min(1).optional(),
  print: z.array(z.enum(['stderr', 'send', 'receive'])).optional(),
  latencyDistribution: z.enum(['constant', 'uniform', 'exponential']).optional(),
  args: LIST.optional(),
  env: TEXTS.optional(),
  latencyMs: z.number().nonnegative().optional(),
  readyTimeoutMs: POSITIVE_INTEGER.optional(),
});

export const SYSTEM = z.discriminatedUnion(
  'kind',
  [SERVICE, ROLES, COMPOSE, RUNNING, KUBERNETES, MAELSTROM],
  'expected the result of service(…), compose(…), running(…), kubernetes(…) or maelstrom(…)',
);
