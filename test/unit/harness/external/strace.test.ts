/** strace's output, and what users learn on a machine where it cannot attach. */
import assert from 'node:assert/strict';
import { serviceAsProcesses } from '../../../../harness/external/processes/runtime.ts';
import { explainYama } from '../../../../harness/external/strace/abilities.ts';
import { StraceOutput } from '../../../../harness/external/strace/output.ts';
import { parseNemesis } from '../../../../harness/run/script/nemesis-spec.ts';
import { faults } from '../../../../nemesis/index.ts';

describe('strace', () => {
  it('should report each call once, when it begins, and follow it until it returns', () => {
    const calls = [];
    const output = new StraceOutput((call) => calls.push(call));
    const read = (text) => (output.read(text), calls.map(({ hasReturned }) => hasReturned));
    assert.deepEqual(read('[pid    7] fdatasync(3</data/a b>'), [false]);
    assert.deepEqual(read(' <unfinished ...>\n[pid    8] renameat(AT_FDCWD</>, "x", AT_FDCWD</>, "y"'), [
      false,
      false,
    ]);
    assert.deepEqual(read(') = 0 (DELAYED)\nstrace: trouble\n'), [false, true]);
    assert.deepEqual(read('[pid    7] <... fdatasync resumed>) = 0\nunlink("z"'), [true, true, false]);
    assert.deepEqual(
      calls.map(({ call, path }) => `${call} ${path}`),
      ['sync /data/a b', 'rename y', 'unlink z'],
    );
    assert.equal(output.complaint, 'trouble');
  });

  it('should know when Yama forbids attaching', () => {
    assert.equal(explainYama(0, false) ?? explainYama(1, true) ?? explainYama(2, true), undefined);
    assert.match(explainYama(1, false), /sysctl kernel.yama.ptrace_scope=0/);
    assert.match(explainYama(3, true), /a lower setting/);
  });

  it('should be named in the refusal of its faults if it is missing', () => {
    const { PATH } = process.env;
    process.env.PATH = import.meta.dirname;
    try {
      const runtime = serviceAsProcesses({ command: process.execPath, ports: ['client'] }, '.');
      const parse = (text) => parseNemesis(text, { families: faults, runtime, nodes: ['n1'] });
      for (const text of [
        'disk',
        'disk:stuck-sync',
        'disk:sync-error',
        'crash-point',
        'crash-point:at-unlink',
      ])
        assert.throws(() => parse(text), /install the package strace|strace needs Linux/, text);
      assert.equal(parse('kill').length, 1);
    } finally {
      process.env.PATH = PATH;
    }
  });
});
