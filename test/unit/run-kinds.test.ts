/**
 * Outside the feature itself, only a few tables may know of `splitbrain races`. All other code asks the contract of a
 * kind of run (harness/tasks/common/run-kinds.ts).
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { ROOT } from '../support/e2e/cli.ts';

const FEATURE = /\/races\//;

const TABLES = [
  'harness/base/limits.ts',
  'harness/cli/commands.ts',
  'harness/cli/common/exit-help.ts',
  'harness/history/external/races.ts',
  'harness/history/external/run-traits.ts',
  'harness/plan/options.ts',
  'harness/store/shapes.ts',
  'harness/suite/config-shape.ts',
  'harness/suite/config.ts',
  'harness/tasks/common/run-kinds.ts',
  'reports/run-kinds.ts',
];

/** These files have a variable `races` for the races in the history of a test. */
const OTHER_MEANING = ['harness/run/checks/evidence/culprits.ts'];

/** Whether code imports a module of races, or has their name as an identifier or as a whole string. */
function knowsOfRaces(code: string): boolean {
  if (!/races/i.test(code)) return false;
  const visit = (node: ts.Node): boolean => {
    if (ts.isIdentifier(node)) return /^(races|RACES|isRaces)$/.test(node.text);
    if (ts.isStringLiteralLike(node)) return /^(races|isRaces)$|^\.\S*\/races[/.]/.test(node.text);
    return ts.forEachChild(node, visit) ?? false;
  };
  return visit(ts.createSourceFile('source.ts', code, ts.ScriptTarget.Latest));
}

describe('the knowledge of races', () => {
  it('should be found in imports, fields and names, but not in comments or in sentences for users', () => {
    const knowing = [
      "import type { Scene } from '../races/scene.ts';",
      "await import('./races.ts');",
      'if (plan.races !== undefined) stop();',
      'const { isRaces } = entry;',
      "if (workload === 'races') stop();",
    ];
    const ignorant = ['// plan.races', "say('run splitbrain races');", 'const traces = [];'];
    assert.deepEqual([...knowing, ...ignorant].filter(knowsOfRaces), knowing);
  });

  it('should be limited to a few tables', () => {
    const sources = globSync('{harness,targets,checkers,nemesis,reports}/**/*.{ts,js}', {
      cwd: ROOT,
      exclude: ['**/node_modules'],
    });
    const knowing = sources
      .filter((file) => !FEATURE.test(file) && !OTHER_MEANING.includes(file))
      .filter((file) => knowsOfRaces(readFileSync(join(ROOT, file), 'utf8')));
    assert.deepEqual(knowing.sort(), TABLES);
  });
});
