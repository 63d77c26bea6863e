/**
 * The layers of ARCHITECTURE.md as rules: arrows run from targets to checkers and nemesis to the harness's
 * contracts, and only harness/stock and the layers above it see everything. Part of `npm run check`.
 */
const { readdirSync } = process.getBuiltinModule('node:fs');

const only = (name, comment, from, allowed) => ({
  name,
  comment,
  severity: 'error',
  from: { path: from },
  to: { path: '^(harness|targets|checkers|nemesis|reports|test)/', pathNot: allowed },
});

/**
 * Inside harness/ and targets/, the folders that lie side by side are layers too. These are the ones that others
 * import, the lowest first. A folder may import those before it, and a folder that is not listed may import all listed.
 */
const LAYERS = {
  harness:
    'base findings steps history node cluster platform programs simulator client generator databases ' +
    'external project store run explore stock plan suite races tasks api',
  'harness/base': 'threads loading secrets',
  'harness/cli': 'common',
  'harness/platform': 'docker',
  'harness/explore': 'coverage evaluate strategies shrink',
  'harness/databases': 'sql',
  'harness/explore/shrink': 'simplify',
  'harness/history': 'external',
  'harness/findings': 'run search gate',
  'harness/invariants': 'external',
  'harness/repro': 'run',
  'harness/steps': 'run search',
  'harness/history/formats': 'entries',
  'harness/external':
    'assertions exchanges http mocks clients strace origins app cluster pods compose simulated',
  'harness/external/vm': 'guest',
  'harness/races': 'observation profile judge planning execution search sources kind',
  'harness/races/sources': 'record',
  'harness/project': 'files',
  'harness/simulator/builtins': 'files modules',
  'harness/run': 'target script faults checks application',
  'harness/run/drive': 'loop',
  'harness/simulator': 'guard builtins',
  'harness/tasks': 'common pages failure suite',
  targets: 'lib workloads raft abd-register two-phase-commit dfs batch',
  'targets/batch': 'report',
  'targets/coordination': 'recipes',
  'targets/dfs': 'master',
  'targets/lib': 'storage',
  'targets/workloads': 'messages',
};

/** A database describes its server as users describe theirs, so it may import the types of those descriptions. */
const UPWARD_TYPES = { 'harness/databases': ['^harness/external/system\\.ts$'] };

/** A feature with parts in several layers has one folder. The name of each subfolder says which layer it belongs to. */
const FEATURES = 'findings|invariants|repro|steps';
const PARTS = {
  'harness/external': 'external',
  'harness/run': 'run',
  'harness/explore': 'search|shrink',
  'harness/suite': 'gate',
  'harness/races': 'races',
  'harness/tasks': 'tasks',
};

/** Patterns for the files of a folder's layer. Only the files at the top of a feature are a layer of their own. */
function filesOf(folder) {
  if (new RegExp(`^harness/(${FEATURES})$`).test(folder)) return [`^${folder}/[^/]+$`];
  const parts = folder in PARTS ? [`^harness/(${FEATURES})/(${PARTS[folder]})/`] : [];
  return [`^${folder}/`, ...parts];
}

/** One rule for each folder below `parent`, at any depth. */
function oneWay(parent) {
  const layers = LAYERS[parent]?.split(' ') ?? [];
  const folders = readdirSync(parent, { withFileTypes: true }).filter(
    (entry) => entry.isDirectory() && entry.name !== 'node_modules',
  );
  return folders.flatMap(({ name }) => {
    const lower = layers.includes(name) ? layers.slice(0, layers.indexOf(name)) : layers;
    const rule = {
      name: 'folders-run-one-way',
      comment: 'A folder imports only the folders that LAYERS puts before it.',
      severity: 'error',
      from: { path: filesOf(`${parent}/${name}`) },
      to: {
        path: `^${parent}/[^/]+/`,
        pathNot: [
          ...[name, ...lower].flatMap((folder) => filesOf(`${parent}/${folder}`)),
          ...(UPWARD_TYPES[`${parent}/${name}`] ?? []),
        ],
      },
    };
    return [rule, ...oneWay(`${parent}/${name}`)];
  });
}

module.exports = {
  forbidden: [
    {
      name: 'no-circular',
      comment: 'Modules that import each other, if only for types, cannot be understood one at a time.',
      severity: 'error',
      from: {},
      to: { circular: true },
    },
    ...oneWay('harness'),
    ...oneWay('targets'),
    ...Object.entries(UPWARD_TYPES).map(([folder, files]) => ({
      name: 'only-types-run-upward',
      comment: 'A folder runs no code of a higher layer.',
      severity: 'error',
      from: { path: `^${folder}/` },
      to: { path: files, dependencyTypesNot: ['type-only'] },
    })),
    only('checkers-see-histories', 'A checker depends on histories and on nothing else.', '^checkers/', [
      '^checkers/',
      '^harness/(base|history)/',
    ]),
    only(
      'nemesis-sees-clusters',
      'A fault depends on the cluster contract and on nothing else.',
      '^nemesis/',
      ['^nemesis/', '^harness/(base/|cluster/[^/]+\\.ts|node/(fault-state|program)\\.ts)'],
    ),
    only('reports-see-results', 'A report is made from results and histories.', '^reports/', [
      '^reports/',
      '^harness/(base/|history/|findings/[^/]+\\.ts|suite/gate\\.ts)',
      '^harness/store/(results|diagnosis|directory|fault-record|headline|reporter|secrets)\\.ts',
      '^harness/store/(run-model|audit-model|fault-count)\\.ts',
      '^harness/explore/(coverage/tally|pairs)\\.ts',
    ]),
    only(
      'targets-see-contracts',
      'A target knows checkers, nemesis and the contracts of the harness.',
      '^targets/(?!external/|[^/]+/(command|report)/)',
      [
        '^targets/(?![^/]+/(command|report)/)',
        '^checkers/',
        '^nemesis/',
        '^harness/(history|generator)/',
        '^harness/(client/(client|connection)|cluster/(access|cluster|membership))\\.ts',
        '^harness/(node/(assertions|program)|external/clients/client)\\.ts',
        '^harness/run/target/(claim|define-target|define-workload|search-options|target|workload)\\.ts',
        '^harness/base/(collections|json|random|fnv|errors|limits|module-url|time|words|searching)\\.ts',
      ],
    ),
    only(
      'target-reports-see-results',
      "A target's part of a report is made from results, with the helpers of reports/.",
      '^targets/[^/]+/report/',
      ['^targets/[^/]+/report/', '^(checkers|reports)/', '^harness/(base/|history/|store/reporter\\.ts)'],
    ),
    only(
      'target-commands-see-common',
      "A target's command uses what all commands share, and no other command.",
      '^targets/[^/]+/command/',
      [
        '^(targets|checkers)/',
        '^reports/words\\.ts',
        '^harness/(base|history|stock|plan|tasks/common|cli/common)/',
        '^harness/(cluster/(call|cluster)|node/program|run/target/load-target|store/directory)\\.ts',
      ],
    ),
    only('examples-see-the-package', 'Users copy these files, so each stands alone.', '^targets/external/', [
      '^(harness|checkers|targets/workloads)/index\\.ts',
    ]),
    only(
      'core-imports-no-stock',
      'The core imports no target, checker, fault or report; only stock/ and the layers above it do.',
      `^harness/(?!stock/|plan/|races/kind/|tasks/|(${FEATURES})/tasks/|api/|cli/)`,
      [`^harness/(?!stock/|tasks/|(${FEATURES})/tasks/|api/|cli/)`],
    ),
    {
      name: 'product-needs-no-tests',
      comment: 'What is shipped does not import tests.',
      severity: 'error',
      from: { pathNot: '^test/' },
      to: { path: '^test/' },
    },
  ],
  options: {
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    doNotFollow: { path: 'node_modules' },
    exclude: { path: '^(dist|store|targets/examples|test/libraries|test/tools/site/node_modules)/' },
  },
};
