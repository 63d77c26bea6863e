/** Ordinary programs start in the simulator. If a program dies there, the error recommends a real start. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { testCases } from '../../../support/e2e/cases.ts';

const OPTIONS = '--runtime sim --nemesis none --time-limit 2s --seed 1';
const ADVICE =
  /no licence.*If the program starts with --runtime process, it dies at its start only in the simulator/;
/** Makes the program write a file in its project, if it can, and die. */
const WRITE_AND_DIE = [
  'server.mjs',
  'const kv =',
  `try { process.getBuiltinModule('fs').writeFileSync(import.meta.dirname + '/trace', ''); } catch {}
  throw new Error('no licence');
  const kv =`,
] as const;
const hasTrace = (store: string): boolean => existsSync(join(store, '../trace'));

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
    'should recommend a real start for a program that dies, and make none': {
      command: `test ./target.ts ${OPTIONS}`,
      edits: [WRITE_AND_DIE],
      exit: 254,
      says: ADVICE,
      check: (_, store) => assert.equal(hasTrace(store), false),
    },
    'should say that in a search too': {
      command: 'explore ./target.ts --runtime sim --seeds 1..2 --jobs 1',
      edits: [WRITE_AND_DIE],
      exit: 254,
      says: ADVICE,
    },
    'should blame a program that dies on real processes too': {
      command: `test ./target.ts ${OPTIONS.replace('sim', 'process')}`,
      edits: [WRITE_AND_DIE],
      exit: 254,
      says: /no licence/,
      check(output, store) {
        assert.doesNotMatch(output, /simulator/);
        assert.equal(hasTrace(store), true);
      },
    },
  });
});
