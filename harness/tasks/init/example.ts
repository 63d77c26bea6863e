/**
 * The target and the configuration that `init` writes. They are strings, because the package has only compiled files.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readTsconfig } from '../../base/loading/tsconfig.ts';
import {
  APPLICATION_TARGET,
  createApplicationTarget,
  hasServer,
  listApplicationTests,
} from './application.ts';
import { type PackageManager, readManifest } from './package-manager.ts';
import { type Template, findModule } from './project.ts';
import { SHOP_PACKAGES, createShop, createShopTarget, listShopTests } from './shop.ts';

export const TEMPLATES = ['cluster', 'app'] as const;
export type TemplateName = (typeof TEMPLATES)[number];

interface Example {
  readonly files: readonly Template[];
  /** The packages that the files import, beside splitbrain. */
  readonly packages: readonly string[];
  /** What to try first: a sentence, and the arguments of splitbrain that it introduces. */
  readonly sentence: string;
  readonly command: string;
}

/**
 * The files in the form that the project's `tsc` accepts. With `"module": "commonjs"`, it rejects `import.meta` in
 * every file. Otherwise a CommonJS package needs the extension `.mts` for it.
 */
export function createExample(project: string, template: TemplateName, manager: PackageManager): Example {
  const { compilerOptions = {} } = readTsconfig(join(project, 'index.ts'));
  const isCommonJs = 'module' in compilerOptions && compilerOptions.module === 'commonjs';
  const { type } = readManifest(project) ?? { type: 'module' };
  const extension = isCommonJs || type === 'module' ? 'ts' : 'mts';
  const exists = (path: string): boolean => existsSync(join(project, path));
  const findFile = (name: string): string => findModule(project, name) ?? `${name}.${extension}`;
  const target = findFile('splitbrain.target');
  const config = findFile('splitbrain.config');
  // A project that has a configuration has its own targets, and may have deleted the example.
  const hasOwnTargets = exists(config) && !exists(target);
  if (template === 'cluster')
    return {
      files: [
        ...(hasOwnTargets ? [] : [createTarget(target, isCommonJs)]),
        createConfiguration(config, listCounterTests(target)),
      ],
      packages: [],
      sentence: 'Run the test suite. It writes its report to store/index.html:',
      command: 'suite',
    };
  // An application was asked for by name, so it is written beside whatever the project has.
  if (hasServer(project)) {
    const appTarget = findFile(APPLICATION_TARGET);
    const { packages, ...file } = createApplicationTarget(project, manager, appTarget);
    return {
      files: [file, createConfigurationFor(config, appTarget, listApplicationTests(appTarget))],
      packages,
      sentence: `Fill in each TODO in ${appTarget} (see docs/guides/applications.md), and search for races:`,
      command: `races ./${appTarget}`,
    };
  }
  const shopTarget = `shop.target.${extension}`;
  return {
    files: [
      createShop(`shop.${extension}`),
      createShopTarget(shopTarget, `shop.${extension.replace('ts', 'js')}`),
      createConfigurationFor(config, shopTarget, listShopTests(shopTarget)),
    ],
    packages: SHOP_PACKAGES,
    sentence: 'Search for races. That finds both bugs of the shop; see docs/tutorial-app.md:',
    command: `races ./${shopTarget}`,
  };
}

function createConfigurationFor(path: string, target: string, tests: readonly string[]): Template {
  const configuration = createConfiguration(path, tests);
  const ifKept = (existing: string): string | undefined =>
    existing.includes(target)
      ? configuration.ifKept?.(existing)
      : `to run the new target in the suite, add this to its tests: { target: './${target}' }`;
  return { ...configuration, ifKept };
}

const URL_IMPORT = "import { pathToFileURL } from 'node:url';\n";

const createTarget = (path: string, isCommonJs: boolean): Template => ({
  path,
  text: `// A counter on two nodes. The first one counts, and the other keeps a copy. Replace it with your node program.
${isCommonJs ? URL_IMPORT : ''}import type { ClientFactory, NodeProgram, Workload } from 'splitbrain';
import { completionOf, defineTarget, fromFunction } from 'splitbrain';
import { linearizable, models } from 'splitbrain/checkers';

/** What runs on each node. It keeps a byte for each add on its disk, and so survives being killed. */
export const node: NodeProgram = {
  async start({ id, peers, disk, network, clients }) {
    let count = (await disk.read('count'))?.length ?? 0;
    network.receive((_from, message) => {
      count = message as number;
    });
    clients.serve({
      add: async () => {
        disk.append('count', Uint8Array.of(1));
        await disk.sync('count'); // without this line, a killed node forgets adds, and the gate is red
        count++;
        for (const peer of peers) network.send(peer, count);
        return null;
      },
      read: () => count,
    });
    return { status: () => ({ role: id === 'n1' ? 'primary' : 'copy' }) };
  },
};

/** How a client turns an operation into a request. Adds always go to the first node. */
function clientThatReadsFrom(reader: string): ClientFactory {
  return (context) => ({
    async invoke({ f }, timeoutMs) {
      const to = f === 'add' ? 'n1' : reader;
      return completionOf(await context.call(to, f, {}, timeoutMs), to);
    },
  });
}

/** What clients do, and what must be true of the responses. */
const counting: Workload = {
  name: 'counting',
  summary: 'add to a counter and read it',
  operations: { add: 'adds 1', read: 'returns the sum' },
  generator: () =>
    fromFunction((_index, { random }) =>
      random.next() < 0.5 ? { f: 'add', value: 1 } : { f: 'read', value: null },
    ),
  checkers: [linearizable(models.counter)],
};

export default defineTarget({
  name: 'counter',
  summary: 'a counter on two nodes',
  nodeModule: ${isCommonJs ? 'pathToFileURL(__filename).href' : 'import.meta.url'},
  nodes: 2,
  // n1 is always the primary, so no fault should wait for a successor.
  hasNoElections: true,
  client: clientThatReadsFrom('n1'),
  workloads: [counting],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: ['partition', 'kill', 'pause'] }],
  variants: {
    'stale-reads': {
      nodeModule: ${isCommonJs ? 'pathToFileURL(__filename).href' : 'import.meta.url'},
      client: clientThatReadsFrom('n2'),
      mistake: 'Clients read the copy, which may be out of date.',
      caughtBy: 'linearizable',
    },
  },
});
`,
  ifKept: () => "the configuration expects this file to export a target with the variant 'stale-reads'",
});

const listCounterTests = (target: string): string[] => [
  '// Searches for a violation, in simulated runs with different faults.',
  '// If the budget allows fewer than minRuns of them, the verdict is unknown.',
  `{ target: './${target}', runtime: 'sim', runs: 40, minRuns: 20 },`,
  '// The broken variant must be caught. That shows that the gate can go red.',
  `{ target: './${target}', variant: 'stale-reads', runtime: 'sim', runs: 10, expect: 'caught' },`,
];

const createConfiguration = (path: string, tests: readonly string[]): Template => ({
  path,
  text: `// The gate: what \`splitbrain suite\` runs. An entry takes the options of \`splitbrain test\`, in camel case.
import { defineSuite } from 'splitbrain/suite';

export default defineSuite({
  budget: '5m', // the time limit for all runs on one machine
  profiles: {
    // --profile night: 50 times the runs, with new seeds. It looks behind each failure, and lists all that it finds.
    night: { budget: '30m', seeds: 'fresh', scale: 50, keepGoing: true },
  },
  tests: [
    ${tests.join('\n    ')}
  ],
});
`,
  ifKept: (existing) =>
    /\bnight\b/.test(existing)
      ? undefined
      : 'for nightly pipelines, add this setting to the file: profiles: { night: ' +
        "{ budget: '30m', seeds: 'fresh', scale: 50, keepGoing: true } }",
});
