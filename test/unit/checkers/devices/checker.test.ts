import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { NEW_PROCESS } from '../../../../harness/history/external/background.ts';
import { convergence, pubSub } from '../../../../targets/workloads/index.ts';

const write = (node, value, type = 'ok') => ({ node, f: 'write', given: value, value, type });
const read = (node, value) => ({ node, given: null, value, type: 'ok' });
const final = (node, value, type = 'ok') => ({ node, given: node, value, type });
const finals = (...states) => states.map((state, at) => final('abc'[at], state));
const restart = (node) => ({ node });
const BOTH = [write('a', 1), write('b', 2)];

function createHistory(workload, steps) {
  const entries = steps
    .flat()
    .flatMap(({ node, f = workload.background.devices.read, given, value, type }, process) =>
      type === undefined
        ? { process: 'nemesis', type: 'info', f: NEW_PROCESS, value: null, node }
        : [
            { process, type: 'invoke', f, value: given },
            { process, type, f, value, node },
          ],
    );
  return entries.map((entry, index) => ({ ...entry, index, time: index }));
}

const check = (workload, ...steps) =>
  workload.checkers[0].check(createHistory(workload, steps), { logs: {} });

/** `pass`, the reason for an unknown verdict, or the sentences of a failure. */
function judge(workload, ...steps) {
  const { valid, summary, problems } = check(workload, ...steps);
  if (valid === 'unknown') return `unknown: ${summary}`;
  return valid ? 'pass' : problems.map(({ sentence }) => sentence).join(' ');
}

describe('the checkers of devices', () => {
  for (const workload of [convergence, pubSub.with({ delivery: 'exactly-once', order: 'total' })])
    describe(workload.name, () => {
      const end = (...steps) => judge(workload, BOTH, ...steps);

      it('should name the device and the value in the middle of a long list', () => {
        const all = Array.from({ length: 99 }, (_, at) => at + 1);
        const writes = all.map((value) => write('ab'[value % 2], value));
        const withThird = (state) => judge(workload, writes, finals(all, all, state));
        assert.equal(withThird(all), 'pass');
        assert.equal(withThird(all.toSpliced(39, 1)), 'c lacks 40, from a.');
        assert.equal(withThird(all.toSpliced(60, 0, 40)), 'c has 40 more than once.');
        assert.match(withThird(all.toSpliced(39, 2, 41, 40)), /c has 41 before 40/);
      });

      it('should allow a write with an unknown outcome everywhere or nowhere, and a refused one nowhere', () => {
        assert.equal(end(write('a', 3, 'info'), finals([1, 2], [1, 2])), 'pass');
        assert.equal(end(write('a', 3, 'info'), finals([1, 2, 3], [1, 2, 3])), 'pass');
        assert.equal(end(write('a', 3, 'info'), finals([1, 2], [1, 2, 3])), 'a lacks 3, from a.');
        assert.match(end(write('a', 3, 'fail'), finals([1, 2, 3], [1, 2, 3])), /^a and b have 3, which no/);
      });

      it('should let a restart excuse only earlier writes of that device which no other has shown', () => {
        const lose = (...steps) => end(...steps, finals([1, 2], [1, 2], [1, 2]));
        assert.equal(lose(write('a', 3), read('a', [1, 2, 3]), restart('a')), 'pass');
        assert.match(lose(restart('a'), write('a', 3)), /lack 3/);
        assert.match(lose(write('a', 3), restart('b')), /lack 3/);
        assert.match(lose(write('a', 3), read('b', [1, 2, 3]), restart('a')), /lack 3/);
      });

      it('should not pass without evidence from every device', () => {
        assert.match(end(final('a', [1, 2]), read('b', [1, 2])), /^unknown: .*no final read of b/);
        assert.match(end(finals([1, 2], [1, 2]), final('c', 'c', 'info')), /^unknown: .*no final read of c/);
        assert.match(end(finals('a', 'b')), /^unknown: .*returned nothing/);
        assert.match(end(restart('a'), restart('b'), finals([], [])), /^unknown: a never showed/);
        assert.match(end(finals([], [])), /lacks? /);
        assert.match(judge(workload, finals([], [])), /^unknown: No \w+ was acknowledged/);
        assert.match(judge(workload, write('a', 1), finals([1])), /^unknown: .*two devices/);
      });

      it('should wait while the devices agree but lack a write, or while one does not respond', () => {
        const isSettled = (...steps) =>
          workload.background.devices.isSettled(createHistory(workload, [BOTH, ...steps]));
        assert.equal(isSettled(read('a', [1, 2]), read('b', [1, 2])), true);
        assert.equal(isSettled(read('a', [1]), read('b', [1])), false);
        assert.equal(isSettled(finals([1, 2], [1, 2]), final('b', null, 'info')), false);
      });
    });

  it('should excuse no loss if the target survives restarts', () => {
    for (const workload of [convergence, pubSub]) {
      const end = (state) =>
        judge(
          workload.with({ survivesRestart: true }),
          BOTH,
          write('a', 3),
          restart('a'),
          finals(state, state),
        );
      assert.deepEqual([end([1, 2, 3]), end([1, 2])], ['pass', 'a and b lack 3, from a.']);
    }
  });

  describe('with own edits', () => {
    const workload = convergence.with({ edits: { type: fc.nat() } });
    const begin = [...BOTH, read('a', {}), read('b', {}), read('c', {})];
    const state = (middle) => ({ notes: [0, { text: 'x'.repeat(200) + middle + 'y'.repeat(200) }] });

    it('should show the first difference, and blame the minority', () => {
      assert.equal(judge(workload, begin, finals(state('A'), state('A'), state('A'))), 'pass');
      const [{ sentence, nodes }] = check(
        workload,
        begin,
        finals(state('B'), state('A'), state('A')),
      ).problems;
      assert.match(sentence, /state.notes\[1].text\[200]: "…x+By+…" on a, but "…x+Ay+…" on b and c/);
      assert.deepEqual(nodes, ['a']);
    });

    it('should not pass a constant', () => {
      assert.match(judge(workload, begin, finals({}, {}, {})), /^unknown: a showed the same state/);
    });

    it('should refuse what is not an arbitrary, and the name read', () => {
      assert.throws(() => convergence.with({ edits: { type: 5 } }), /edits: type: expected an arbitrary/);
      assert.throws(() => convergence.with({ edits: { read: fc.nat() } }), /edits: read: this name is taken/);
    });
  });

  describe('with claims about messages', () => {
    const listPassing = (option, choices, state) =>
      choices.filter(
        (one) =>
          judge(pubSub.with({ [option]: one }), BOTH, write('a', 3), finals([1, 2, 3], state)) === 'pass',
      );

    it('should allow what each delivery allows', () => {
      const all = ['at-least-once', 'at-most-once', 'exactly-once'];
      assert.deepEqual(listPassing('delivery', all, [1, 2, 3]), all);
      assert.deepEqual(listPassing('delivery', all, [1, 2, 3, 1]), ['at-least-once']);
      assert.deepEqual(listPassing('delivery', all, [2, 3]), ['at-most-once']);
      assert.deepEqual(listPassing('delivery', all, [2]), []);
    });

    it('should allow what each order allows', () => {
      const all = ['none', 'per-publisher', 'total'];
      assert.deepEqual(listPassing('order', all, [1, 2, 3]), all);
      assert.deepEqual(listPassing('order', all, [2, 1, 3]), ['none', 'per-publisher']);
      assert.deepEqual(listPassing('order', all, [3, 1, 2]), ['none']);
    });

    it('should owe publishers their own messages only if any gets one', () => {
      assert.equal(judge(pubSub, BOTH, finals([2], [1])), 'pass');
      assert.equal(judge(pubSub, BOTH, finals([1, 2], [1])), 'b lacks 2, from b.');
    });

    it('should owe a new process the messages after its first response, and judge the old one too', () => {
      const end = (before, after) =>
        judge(
          pubSub.with({ delivery: 'exactly-once' }),
          BOTH,
          [read('b', before), restart('b'), write('a', 3), read('b', []), write('a', 4)],
          finals([2], after),
        );
      assert.equal(end([1], [4]), 'pass');
      assert.equal(end([1], [3]), 'b lacks 4, from a.');
      assert.equal(end([1, 1], [4]), 'b has 1 more than once.');
    });
  });
});
