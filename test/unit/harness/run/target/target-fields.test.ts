/** A near miss of a field is refused, another unknown field gives one warning, and stock parts give none. */
import assert from 'node:assert/strict';
import * as checkers from '../../../../../checkers/index.ts';
import { clusterProperty } from '../../../../../harness/api/property.ts';
import { defineWorkload, is } from '../../../../../harness/run/target/define-workload.ts';
import { loadTarget } from '../../../../../harness/run/target/load-target.ts';
import { checkTargetFields } from '../../../../../harness/run/target/target-fields.ts';
import { targets } from '../../../../../targets/index.ts';
import * as maelstrom from '../../../../../targets/maelstrom/index.ts';
import * as workloads from '../../../../../targets/workloads/index.ts';

const yes = () => true;

function collectWarnings(target: object, file = 't.ts'): string[] {
  const lines = [];
  const write = Reflect.get(process.stderr, 'write');
  process.stderr.write = (line) => lines.push(line) > 0;
  try {
    checkTargetFields(target, file);
  } finally {
    process.stderr.write = write;
  }
  return lines;
}

describe('the fields of a target', () => {
  const typed = (signature) =>
    defineWorkload({ generator: yes, checkers: [], operations: { read: signature } });
  for (const [place, wrong, right, value, wrap] of [
    ['', 'invariant', 'invariants', {}, (part) => part],
    ['', 'search_options', 'searchOptions', {}, (part) => part],
    [': workloads.0', 'finalGenerater', 'finalGenerator', yes, (part) => ({ system: {}, workloads: [part] })],
    [
      ': workloads.0',
      'checker',
      'checkers',
      [],
      (part) => ({ workloads: [{ ...workloads.register, ...part }] }),
    ],
    [': workloads.0.checkers.0', 'aplies', 'applies', yes, (part) => ({ workloads: [{ checkers: [part] }] })],
    [
      ': workloads.0.operations.read',
      'return',
      'returns',
      is.number,
      (part) => ({ workloads: [typed(part)] }),
    ],
    [': checkers.0', 'prefixclosed', 'prefixClosed', true, (part) => ({ checkers: [part] })],
    [': claims.0', 'need', 'needs', [], (part) => ({ claims: [part] })],
    [': claims.0.needs.0', 'remdy', 'remedy', '', (part) => ({ claims: [{ needs: [part] }] })],
    [': variants.v', 'clients', 'client', yes, (part) => ({ variants: { v: part } })],
    [': membership', 'permanant', 'permanent', [], (part) => ({ membership: part })],
  ]) {
    it(`should refuse ${wrong}, and accept ${right}`, () => {
      const message = new RegExp(`^t.ts${place}: there is no field "${wrong}" \\(did you mean ${right}\\?`);
      assert.throws(() => collectWarnings(wrap({ [wrong]: value })), { name: 'UsageError', message });
      assert.deepEqual(collectWarnings(wrap({ [right]: value, [`_${wrong}`]: value })), []);
    });
  }

  it('should warn once of harmless fields, even of similar ones, but not of the state of a class', () => {
    class Counting {
      calls = 0;
    }
    const target = {
      nodes: 3,
      notes: 'n',
      owner: 'me',
      workloads: [{ date: 'd', checkers: [new Counting()] }],
    };
    const named = collectWarnings(target).map((line) => /unknown field "(\w+)"/.exec(line)[1]);
    assert.deepEqual(named, ['notes', 'owner', 'date']);
    assert.deepEqual(collectWarnings(target), []);
  });

  it('should warn of a search option that nearly names an option', () => {
    const searching = (name) =>
      collectWarnings({ options: { raft: { maxBatch: 1 } }, searchOptions: { [name]: {} } });
    assert.match(searching('raft.maxBach')[0], /did you mean raft\.maxBatch/);
    assert.deepEqual([...searching('raft.maxBatch'), ...searching('leases')], []);
  });

  it('should give no warning for stock targets, workloads and checkers', async () => {
    for (const [name, url] of Object.entries(targets))
      assert.deepEqual(collectWarnings(await loadTarget(url), name), []);
    const exported = [checkers, workloads, maelstrom].flatMap((module) => Object.values(module));
    const stock = {
      workloads: exported.filter((part) => part.generator),
      checkers: exported.filter((part) => part.check),
    };
    assert.ok(stock.workloads.length > 10 && stock.checkers.length > 10);
    assert.deepEqual(collectWarnings(stock), []);
  });

  it('should apply to the options of clusterProperty, and to a target that it gets as a value', async () => {
    const raft = await loadTarget(targets.raft);
    assert.throws(() => clusterProperty(raft, { fault: [] }), /did you mean faults/);
    assert.throws(() => clusterProperty({ ...raft, invariant: {} }), /did you mean invariants/);
    clusterProperty(raft, { faults: [] });
  });
});
