/**
 * Mistakes in a user's own target. The error must be short, name the file, the line and the remedy, and come before a
 * whole run is lost. It must never become a verdict.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CliResult, temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommandLines } from '../../support/e2e/command-lines.ts';
import { FORGETFUL_NODE } from '../../support/e2e/forgetful.ts';

const TARGET = `${FORGETFUL_NODE}export default defineTarget({
  name: 'mine', summary: 'a register', nodeModule: import.meta.url, nodes: 1,
  workloads: [{ name: 'reads', summary: '', operations: {}, checkers: [],
    generator: () => fromFunction(() => ({ f: 'read', value: null })),
  }],
  claims: [],
});
`;

/** The mistake, the text to replace and its replacement, and the expected message. */
const MISTAKES: readonly (readonly [string, readonly [string, string], RegExp])[] = [
  [
    'a generator that is a function',
    ['fromFunction(() => ({', '(() => ({'],
    /generator\(\) of the workload reads returned a function \(at .*:21\) instead of a generator: return one/,
  ],
  [
    'a generator that throws',
    ["({ f: 'read', value: null })", '{ throw new Error("oops"); }'],
    /generator\(\) of the workload reads threw: oops \(at .*:21\)/,
  ],
  [
    'an operation without f',
    ["f: 'read', ", ''],
    /workload reads \(at .*:21\): The generator returned the operation .* whose f is not a function name/,
  ],
  [
    'a start that returns nothing',
    ["return { status: () => ({ role: 'leader' }) };", ''],
    /n1 did not start: start\(\) gave nothing \(at .*:4\): return \{ status/,
  ],
  [
    'a start that never ends',
    ["return { status: () => ({ role: 'leader' }) };", 'return new Promise(() => {});'],
    /n1 did not start: start\(\) has not returned \(at .*:4\): return \{ status/,
  ],
  [
    'a handler that is missing',
    ['read: (', 'reed: ('],
    /'read' fails because of .*: the nodes have no handler 'read' and serve only reed, write, cas \(at .*:7\)/,
  ],
  [
    'a handler that answers nothing',
    ['values.get(key) ?? null', '{}'],
    /'read' fails because of a bug .*: the handler 'read' gave nothing \(at .*:7\), which is not a JSON value/,
  ],
  [
    'a handler with a misspelt name in it',
    ['values.get(key)', 'value.get(key)'],
    /'read' fails because of a bug .*: a handler threw: value is not defined \(at .*:7\)/,
  ],
  [
    'a client that always throws',
    ['  claims', '  client: () => ({ invoke() { throw new Error("oops"); } }),\n  claims'],
    /'read' fails because of a bug .*: the client threw: oops \(at .*:23\); instead of throwing, return/,
  ],
  [
    'a client that answers nothing',
    ['  claims', '  client: () => ({ async invoke() {} }),\n  claims'],
    /the client threw: expected \{ type: 'ok', value \} .* got undefined \(at .*:23\)/,
  ],
  [
    'an import of no part of splitbrain',
    ["'splitbrain/workloads'", "'splitbrain/workloads'; import 'splitbrain/workload'"],
    /'splitbrain\/workload' is not a part of splitbrain \(did you mean workloads\?\).* \(at .*:2\)/,
  ],
  [
    'a type that is used as a value',
    ['import { Refusal', "import { Json } from 'splitbrain'; String(Json); import { Refusal"],
    /does not provide an export named 'Json' \(at .*:1\); if it is a type, write "type Json"/,
  ],
  [
    'a default import of a module without a default export',
    ['import { Refusal', "import harness from 'splitbrain'; String(harness); import { Refusal"],
    /does not provide an export named 'default' \(at .*:1\); import its exports by name, or write "import \* as"/,
  ],
];

describe("mistakes in a user's target", () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const commandFor = (name: string, text: string, runtime = 'sim'): string[] => {
    const path = join(scratch.path, `${name}.ts`);
    writeFileSync(path, text);
    const options = ['--runtime', runtime, '--nemesis', 'none', '--rate', '50', '--time-limit', '6s'];
    return ['test', path, ...options, '--out', join(scratch.path, 'store')];
  };
  const assertTold = (
    { code, stdout, stderr }: CliResult | undefined = assert.fail(),
    message: RegExp,
  ): void => {
    assert.equal(code, 254, stderr);
    assert.match(stderr, message);
    assert.doesNotMatch(stderr, /^\s+at /m);
    assert.equal(stdout, '');
  };

  describe('should be reported in the simulator', () => {
    let results: readonly CliResult[];
    before(async () => {
      const wrong = MISTAKES.map(([, [right, slip]], place) => {
        assert.ok(TARGET.includes(right));
        return commandFor(
          `wrong-${place}`,
          TARGET.replace(right, () => slip),
        );
      });
      results = await runCommandLines([commandFor('right', TARGET), ...wrong]);
    });
    it('but not if there are none', () => assert.equal(results[0]?.code, 0, results[0]?.stderr));
    for (const [place, [what, , message]] of MISTAKES.entries())
      it(what, () => assertTold(results[place + 1], message));
  });

  it('should be reported with the same lines if nodes are processes that run a bundle', async () => {
    const slips = MISTAKES.filter(([what]) => /returns nothing|is missing|misspelt/.test(what));
    const commands = slips.map(([, [right, slip]], place) =>
      commandFor(`process-${place}`, TARGET.replace(right, slip), 'process'),
    );
    const results = await runCommandLines(commands);
    for (const [place, [, , message]] of slips.entries()) assertTold(results[place], message);
  });
});
