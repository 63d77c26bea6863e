/** Ordinary programs start in the simulator. If a program dies there, a real start tells who is to blame. */
import assert from 'node:assert/strict';
import { testCases } from '../../../support/e2e/cases.ts';

const OPTIONS = '--runtime sim --nemesis none --time-limit 2s --seed 1';
const ONLY_SIMULATED =
  /starts on real processes, and dies at its start only in the simulator; use --runtime process/;
const dieIf = (condition: string, file = 'server.mjs') =>
  [file, 'const kv =', `if (${condition}) throw new Error('no licence');\nconst kv =`] as const;
const IS_SIMULATED = "process.getBuiltinModule('os').cpus()[0]?.model === 'simulated'";

describe('the start of a simulated server', () => {
  testCases('starts', {
    'should pass a server that uses parseArgs': {
      command: `test ./target.ts ${OPTIONS}`,
      exit: 0,
      says: /PASS/,
    },
    'should pass a server that calls a namespace under ts-node': {
      command: `test ./ts-node/target.mts ${OPTIONS}`,
      // The fixture cannot have this setting, because our linter's TypeScript refuses it.
      edits: [['ts-node/tsconfig.json', '"commonjs"', '"commonjs", "esModuleInterop": false']],
      exit: 0,
      says: /PASS/,
    },
    'should say that a program dies only in the simulator': {
      command: `test ./target.ts ${OPTIONS}`,
      edits: [dieIf(IS_SIMULATED)],
      exit: 254,
      says: new RegExp(`${ONLY_SIMULATED.source}.*no licence`),
    },
    'should say that in a search too': {
      command: 'explore ./target.ts --runtime sim --seeds 1..2 --jobs 1',
      edits: [dieIf(IS_SIMULATED)],
      exit: 254,
      says: ONLY_SIMULATED,
    },
    'should blame a program that dies on real processes too': {
      command: `test ./target.ts ${OPTIONS}`,
      edits: [dieIf('true')],
      exit: 254,
      says: /no licence/,
      check: (output) => assert.doesNotMatch(output, /only in the simulator|may be the cause/),
    },
    'should say so if the real command is missing': {
      command: `test ./ts-node/target.mts ${OPTIONS}`,
      edits: [dieIf('true', 'ts-node/server.ts'), ['ts-node/target.mts', "'ts-node'", "'./missing/ts-node'"]],
      exit: 254,
      says: /no licence.*a real start could not be tried: .*missing\/ts-node does not exist/,
    },
  });
});
