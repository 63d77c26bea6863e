/**
 * Lint rules: those that ESLint recommends and the strict ones of typescript-eslint, as far as Oxlint has them. Oxlint
 * takes a fraction of ESLint's time, but lacks these presets, so the rules are listed.
 *
 * Two rules are the project's own. A node program takes its clock, timers, randomness, network and disk from its
 * context. Only then does the same file run in a container, as a process and in the simulator. And a test does not
 * sleep for a fixed time, because a busy machine may need longer.
 */
import { defineConfig } from 'oxlint';

const JAVASCRIPT = `
  constructor-super eqeqeq for-direction getter-return no-array-constructor no-async-promise-executor
  no-case-declarations no-class-assign no-compare-neg-zero no-cond-assign no-console no-const-assign
  no-constant-binary-expression no-constant-condition no-control-regex no-debugger no-delete-var
  no-dupe-class-members no-dupe-else-if no-dupe-keys no-duplicate-case no-empty no-empty-character-class
  no-empty-pattern no-empty-static-block no-ex-assign no-extra-boolean-cast no-fallthrough no-func-assign
  no-global-assign no-import-assign no-invalid-regexp no-irregular-whitespace no-loss-of-precision
  no-misleading-character-class no-new-native-nonconstructor no-nonoctal-decimal-escape no-obj-calls
  no-prototype-builtins no-regex-spaces no-self-assign no-setter-return no-shadow-restricted-names no-sparse-arrays
  no-this-before-super no-unassigned-vars no-unexpected-multiline no-unreachable no-unsafe-finally
  no-unsafe-negation no-unsafe-optional-chaining no-unused-labels no-unused-private-class-members
  no-useless-assignment no-useless-backreference no-useless-catch no-useless-constructor no-useless-escape no-var
  no-with prefer-const prefer-rest-params prefer-spread preserve-caught-error require-yield use-isnan valid-typeof`;

const TYPESCRIPT = `
  no-duplicate-enum-values no-dynamic-delete no-empty-object-type no-explicit-any no-extra-non-null-assertion
  no-extraneous-class no-import-type-side-effects no-misused-new no-namespace
  no-non-null-asserted-nullish-coalescing no-non-null-asserted-optional-chain no-non-null-assertion
  no-require-imports no-this-alias no-unnecessary-type-constraint no-unsafe-declaration-merging
  no-unsafe-function-type no-wrapper-object-types prefer-as-const prefer-literal-enum-member
  prefer-namespace-keyword triple-slash-reference unified-signatures`;

const NEEDING_TYPES = `
  await-thenable no-array-delete no-base-to-string no-deprecated no-duplicate-type-constituents no-floating-promises
  no-for-in-array no-generated-empty-object-type no-implied-eval no-meaningless-void-operator no-misused-promises
  no-misused-spread no-mixed-enums no-redundant-type-constituents no-unnecessary-boolean-literal-compare
  no-unnecessary-template-expression no-unnecessary-type-arguments no-unnecessary-type-assertion
  no-unnecessary-type-conversion no-unnecessary-type-parameters no-unsafe-argument no-unsafe-assignment
  no-unsafe-call no-unsafe-enum-comparison no-unsafe-member-access no-unsafe-return no-unsafe-unary-minus
  no-useless-default-assignment only-throw-error prefer-promise-reject-errors prefer-reduce-type-parameter
  prefer-return-this-type related-getter-setter-pairs require-await unbound-method
  use-unknown-in-catch-callback-variable`;

const errors = (names: string, prefix = ''): Record<string, 'error'> =>
  Object.fromEntries(
    names
      .trim()
      .split(/\s+/)
      .map((name) => [prefix + name, 'error']),
  );

const use = (instead: string): string => `Node programs use ${instead}: see harness/node/program.ts.`;

export default defineConfig({
  plugins: ['typescript'],
  jsPlugins: [{ name: 'eslint-js', specifier: 'oxlint-plugin-eslint' }],
  categories: { correctness: 'off' },
  options: { typeAware: true },
  ignorePatterns: ['/dist', '/store', '/coverage'],
  globals: { process: 'readonly', console: 'readonly', URL: 'readonly', module: 'writable' },
  rules: {
    ...errors(JAVASCRIPT),
    ...errors(TYPESCRIPT, 'typescript/'),
    'no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
    'typescript/ban-ts-comment': ['error', { minimumDescriptionLength: 10 }],
    'typescript/no-invalid-void-type': ['error', { allowAsThisParameter: true }],
    'eslint-js/max-len': ['error', { code: 120, ignoreUrls: true, ignorePattern: '^import ' }],
  },
  overrides: [
    { files: ['**/*.{js,cjs,mjs}'], rules: errors('no-redeclare no-undef') },
    {
      // The compiler does not check these files (tsconfig.json), so they are linted without types.
      files: ['**/*.ts'],
      excludeFiles: ['test/**', 'targets/examples/testcontainers/**'],
      rules: {
        ...errors(NEEDING_TYPES, 'typescript/'),
        'no-unused-expressions': 'error',
        'typescript/no-confusing-void-expression': ['error', { ignoreArrowShorthand: true }],
        'typescript/no-unnecessary-condition': ['error', { allowConstantLoopConditions: true }],
        'typescript/restrict-plus-operands': [
          'error',
          {
            allowAny: false,
            allowBoolean: false,
            allowNullish: false,
            allowNumberAndString: false,
            allowRegExp: false,
          },
        ],
        'typescript/restrict-template-expressions': ['error', { allowNumber: true, allowBoolean: true }],
        'typescript/return-await': ['error', 'error-handling-correctness-only'],
        'typescript/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
      },
    },
    // A pause inside a loop belongs to a wait for a condition. The simulator's own timers are virtual.
    {
      files: ['test/{unit,integration,e2e,corpus}/**/*.ts'],
      excludeFiles: ['test/unit/harness/simulator/builtins/**'],
      rules: {
        'eslint-js/no-restricted-syntax': [
          'error',
          {
            selector:
              'CallExpression[callee.name=setTimeout]:not(WhileStatement *, ForStatement *), ' +
              'AwaitExpression > CallExpression[callee.name=/^(sleep|delay)$/]' +
              '[arguments.length=1][arguments.0.raw!="0"]:not(WhileStatement *, ForStatement *)',
            message:
              'Wait for a condition (test/support/until.ts), or use a fake clock (test/support/clock.ts).',
          },
          {
            selector:
              'CallExpression[callee.property.name=timeout][arguments.length=1]:not([callee.object.name=AbortSignal])',
            message: 'A busy machine exceeds tighter limits. The timeout in .mocharc.js ends hangs.',
          },
          {
            selector:
              'ExpressionStatement > CallExpression[callee.object.name=fc][callee.property.name=assert]',
            message: 'Await it, or the test ends without the verdict.',
          },
        ],
      },
    },
    // The examples are ordinary programs, which log to the console.
    { files: ['targets/examples/**'], rules: { 'no-console': 'off' } },
    // These programs are written as their libraries' READMEs show them.
    {
      files: ['test/tools/track-record/targets/*.ts', 'test/libraries/**'],
      env: { node: true },
      rules: {
        'no-console': 'off',
        'typescript/no-require-imports': 'off',
        'typescript/no-extraneous-class': 'off',
      },
    },
    {
      files: ['targets/**/*.ts'],
      excludeFiles: ['targets/{examples,external}/**', 'targets/*/command/**'],
      rules: {
        'no-restricted-globals': [
          'error',
          { name: 'setTimeout', message: use('node.timers') },
          { name: 'setInterval', message: use('node.timers') },
          { name: 'setImmediate', message: use('node.timers') },
          { name: 'performance', message: use('node.clock') },
          { name: 'process', message: use('node.options') },
          { name: 'fetch', message: use('node.network or the client context') },
          { name: 'crypto', message: use('node.random') },
        ],
        'no-restricted-properties': [
          'error',
          { object: 'Date', property: 'now', message: use('node.clock') },
          { object: 'Math', property: 'random', message: use('node.random') },
        ],
        'eslint-js/no-restricted-syntax': [
          'error',
          { selector: "NewExpression[callee.name='Date'][arguments.length=0]", message: use('node.clock') },
        ],
        'no-restricted-imports': [
          'error',
          { patterns: [{ regex: '^node:', message: 'Targets use what harness/node gives them.' }] },
        ],
      },
    },
  ],
});
