/** A run may be checked in the process that checked the run before it, but must not notice that. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { checkRun } from '../../../../../harness/run/checks/check-run.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

const COUNTER = 'let calls = 0; export const count = () => ++calls;';

const writeTarget = (counter) => `
  import { count } from './${counter}';
  function check(history) {
    const summary = JSON.stringify({ pid: process.pid, calls: count(history), entries: history.length });
    return { valid: true, summary, problems: [] };
  }
  const w = { name: 'w', summary: 'w', operations: {}, generator() {}, checkers: [{ name: 'c', check }] };
  export default { name: 't', summary: 't', nodeModule: import.meta.url, nodes: 1, workloads: [w], claims: [] };`;

describe("the checkers' process", () => {
  let project;
  beforeEach(() => (project = temporaryDirectory()));
  afterEach(() => {
    delete process.env.CHECKED_LEVEL;
    project.remove();
  });

  /** The first file has the counter. */
  function write(files) {
    for (const [name, text] of Object.entries({
      ...files,
      'target.ts': writeTarget(Object.keys(files)[0]),
    })) {
      writeFileSync(join(project.path, name), text);
    }
    writeFileSync(join(project.path, 'standard.mjs'), 'export const standardCheckers = [];');
  }

  async function check(length) {
    const [targetModule, standardModule] = ['target.ts', 'standard.mjs'].map(
      (name) => pathToFileURL(join(project.path, name)).href,
    );
    const history = Array.from({ length }, (_, index) => ({
      index,
      time: index,
      process: index,
      type: 'invoke',
      f: 'read',
      // A history is long by its packed size, so its values must not compress.
      value: hash('sha512', String(index)),
    }));
    const [result] = await checkRun({
      targetModule,
      standardModule,
      workload: 'w',
      history,
      logs: {},
      timeoutMs: 600_000,
    });
    return result.summary;
  }

  /** Each run must see its own history, and a new counter. */
  async function countProcesses(between = () => undefined) {
    const first = JSON.parse(await check(1));
    between(first.pid);
    const { pid, ...second } = JSON.parse(await check(2));
    assert.deepEqual(second, { calls: 1, entries: 2 });
    return pid === first.pid ? 1 : 2;
  }

  it("should check the next run too, with new variables in the user's files", async () => {
    write({ 'counter.ts': COUNTER });
    assert.equal(await countProcesses(), 1);
  });

  it('should name the line of an error in a later run', async () => {
    write({
      'counter.ts':
        "export function count(history: []) {\n\n  if (history.length > 1) throw new Error('late');\n}",
    });
    assert.match(await check(1), /"entries":1/);
    assert.match(await check(2), /late \(at .*counter\.ts:3\)$/);
  });

  it('should be replaced for a long history', async () => {
    write({ 'counter.ts': COUNTER });
    const [short, long] = [JSON.parse(await check(1)), JSON.parse(await check(30_000))];
    assert.equal(long.entries, 30_000);
    assert.notEqual(long.pid, short.pid);
  });

  for (const [why, files, between] of [
    [
      'a CommonJS file would keep its variables',
      { 'counter.cjs': 'let calls = 0; exports.count = () => ++calls;' },
    ],
    ['a timer is left', { 'counter.ts': `${COUNTER} setInterval(() => {}, 1000);` }],
    [
      'a file cannot be loaded twice',
      { 'counter.ts': `${COUNTER} if (globalThis.seen) throw new Error('twice'); globalThis.seen = true;` },
    ],
    ['the environment has changed', { 'counter.ts': COUNTER }, () => (process.env.CHECKED_LEVEL = 'strict')],
    ['it has died', { 'counter.ts': COUNTER }, (pid) => process.kill(pid, 'SIGKILL')],
  ])
    it(`should be replaced if ${why}`, async () => {
      write(files);
      assert.equal(await countProcesses(between), 2);
    });
});
