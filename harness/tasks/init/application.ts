/**
 * Generates the target of `init --template app` for a project that has a server. What cannot be guessed becomes a call
 * of `todo`, which stops the test. The first such call is in `env`, so nothing starts before the user has checked where
 * the application connects. Otherwise a migration could reach a real database.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Environment, MOCK, SECRET, planEnvironment } from './environment.ts';
import { type PackageManager, readManifest } from './package-manager.ts';
import type { Template } from './project.ts';
import { type Scripts, findMigration, findStartScript, findWorkers } from './scripts.ts';
import { findExampleFile, parseVariables, readProjectFile } from '../../project/variables.ts';

export const APPLICATION_TARGET = 'app.target';

export const listApplicationTests = (target: string): string[] => [
  '// Every pair of the requests, at once.',
  `{ target: './${target}', races: true },`,
  '// Once it has a client and invariants: one run of 30 s, with the faults that applications meet.',
  `// { target: './${target}' },`,
];

export function hasServer(project: string): boolean {
  return readManifest(project)?.scripts?.['start'] !== undefined;
}

export function createApplicationTarget(
  project: string,
  manager: PackageManager,
  path: string,
): Template & { readonly packages: readonly string[] } {
  const { name = '', scripts = {}, dependencies, devDependencies } = readManifest(project) ?? {};
  const packages = Object.keys({ ...dependencies, ...devDependencies });
  const example = findExampleFile(project);
  const variables = example === undefined ? [] : parseVariables(readProjectFile(project, example));
  const detected = planEnvironment(packages, variables);
  const hasDatabase = detected.databases.size > 0;
  // If no database is detected, assume PostgreSQL. Replacing it is easier for the user than adding one.
  const environment = hasDatabase ? detected : planEnvironment(['pg'], variables);
  // The names that the generated `env` function uses: databases, the mock and the secret.
  const reads = new Set(environment.settings.flatMap((setting) => setting.reads ?? []));
  const imports = [
    'app',
    'defineTarget',
    ...(reads.has(MOCK) ? ['httpMock'] : []),
    ...environment.databases.keys(),
  ];
  const procfile = existsSync(join(project, 'Procfile')) ? readProjectFile(project, 'Procfile') : '';
  const usedServices = [...reads].filter((read) => read !== SECRET);
  const system = [
    ...(hasDatabase ? [] : ['// TODO: init found no PostgreSQL, MySQL or Redis. Name your database.']),
    ...formatUses(environment, reads.has(MOCK)),
    ...formatMigration(findMigration(scripts, packages, manager), manager),
    ...formatCommand(scripts, manager),
    ...formatWorkers(findWorkers(scripts, procfile, manager)),
    ...formatEnvironment(environment, usedServices, example),
    "// setup: ({ user }) => user('ann').post('/login', { name: 'ann', password: 'secret' }),",
  ];
  const secret = `// Stands for every secret.\nconst ${SECRET} = '0123456789abcdef'.repeat(4);\n\n`;
  return {
    path,
    packages: ['fast-check', ...(environment.databases.has('mysql') ? ['mysql2'] : [])],
    text: `// Two instances of this project, with their own databases. Fill in each TODO and each todo().
import * as fc from 'fast-check';
import { ${imports.toSorted().join(', ')} } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';

${reads.has(SECRET) ? secret : ''}export default defineTarget({
  name: '${/\w[\w.-]*$/.exec(name)?.[0] ?? 'app'}',
  system: app({
    ${system.join('\n    ')}
  }),
  // For \`splitbrain races\`. It runs once: log in and create data, and return requests that write to the same rows.
  async requests({ user }) {
    // await user('ann').post('/items', { name: 'tea', stock: 1 });
    return {
      // buy: () => user('ann').post('/orders', { item: 'tea' }),
      ...todo('return the requests to the application here'),
    };
  },

  // The rest can wait until you inject faults, with \`splitbrain test\`. One function for each operation:
  client: {
    // buy: ({ user, key, value }) => user('ann').post('/orders', { id: key, amount: value }),
    buy: () => todo('send a request to the application here'),
  },
  // What clients do. Each operation gets a random value, and a key of its own.
  workloads: [randomOperations({ buy: fc.integer({ min: 1, max: 3 }) })],
  // What must always be true of the data: a function, or a query for the rows that violate it.
  invariants: {
    // 'never oversold': 'SELECT * FROM item WHERE stock < 0',
  },
});

/** Stops a test at a place that is not filled in. Delete it with its last call. */
function todo(what: string): Record<string, never> {
  const error = new TypeError(\`TODO: \${what}\`);
  Error.captureStackTrace(error, todo);
  throw error;
}
`,
  };
}

function formatUses({ databases }: Environment, hasMock: boolean): string[] {
  const mock = [
    '// TODO: this stands for all other services in env. Respond as they do, or give each a mock of its own.',
    `${MOCK}: httpMock(() => new Response('not mocked yet', { status: 501 })),`,
  ];
  const services = [...databases].map(([kind, name]) => `${name}: ${kind}(),`);
  return formatBlock('uses: {', [...services, ...(hasMock ? mock : [])], '},');
}

function formatMigration(command: string | undefined, manager: PackageManager): string[] {
  if (command !== undefined) return [`migrate: ${toLiteral(command)},`];
  return [
    '// TODO: the databases start empty. Unless the application creates its tables, name the command that does.',
    `// migrate: '${manager.name} run migrate',`,
  ];
}

function formatCommand(scripts: Scripts, { name }: PackageManager): string[] {
  return [
    ...('build' in scripts
      ? [`// Tests do not build the project. Run \`${name} run build\` before them.`]
      : []),
    `command: '${name}',`,
    `args: ['run', '${findStartScript(scripts)}'],`,
  ];
}

function formatWorkers(workers: ReadonlyMap<string, readonly string[] | undefined>): string[] {
  const lines = [...workers].map(([name, words]) =>
    words === undefined
      ? `// ${toKey(name)}: { command: 'node', args: [] }, // TODO: take its command from the Procfile`
      : `${toKey(name)}: { command: ${toLiteral(words[0])}, args: [${words.slice(1).map(toLiteral).join(', ')}] },`,
  );
  return lines.length === 0 ? [] : formatBlock('workers: {', lines, '},');
}

function formatEnvironment(
  { settings }: Environment,
  services: readonly string[],
  example: string | undefined,
): string[] {
  const lines = settings.map(
    ({ name, code, todo }) => `${toKey(name)}: ${code},${todo === undefined ? '' : ` // TODO: ${todo}`}`,
  );
  const stop =
    "...todo('check that the application gets all its addresses from here, and delete this line'),";
  return [
    example === undefined
      ? '// The project has no .env.example. Add the variables that the application reads.'
      : `// The variables of ${example}, without its addresses and secrets.`,
    '// Tests write and migrate. Set every address and key here: the application may take a missing one from your',
    '// .env or its own configuration, and reach a real service. Neither those nor its scripts may override these.',
    ...formatBlock(`env: ({ ${services.toSorted().join(', ')} }) => ({`, [stop, ...lines], '}),'),
  ];
}

function formatBlock(first: string, lines: readonly string[], last: string): string[] {
  return [first, ...lines.map((line) => `  ${line}`), last];
}

function toLiteral(text: string): string {
  return /^[\w :./@-]*$/.test(text) ? `'${text}'` : JSON.stringify(text);
}

function toKey(name: string): string {
  return /^[A-Za-z_]\w*$/.test(name) ? name : toLiteral(name);
}
