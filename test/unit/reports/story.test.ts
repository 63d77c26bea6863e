/** The story of a failure, and how the page, the terminal and the Markdown summary tell it. */
import assert from 'node:assert/strict';
import { marked } from 'marked';
import { drawFigure } from '../../../reports/html/figures.ts';
import { firstScreen } from '../../../reports/html/first-screen.ts';
import { markdown } from '../../../reports/markdown.ts';
import {
  groupProblems,
  reasonsToBelieve,
  buildRepeatCommand,
  describeDecidingEvent,
  buildStory,
} from '../../../reports/story.ts';
import { fold } from '../../../harness/cli/check/output.ts';
import { reproWords } from '../../../reports/suite/suite.ts';
import { terminalSummary } from '../../../reports/terminal/summary.ts';
import { sampleRecord } from '../../support/run-record.ts';
import { alone, history } from '../checkers/histories.ts';

const SECOND = 1e9;
const SAMPLE = sampleRecord({ valid: false, operations: 500 });
/** A write on n1 from 6.0 to 6.1 s, and a read on n5 from 6.2 to 6.3 s. */
const HISTORY = history(...alone(1, 'write', 5), ...alone(5, 'read', null)).map((entry) => ({
  ...entry,
  time: 6 * SECOND + entry.index * 1e8,
  node: `n${entry.process}`,
  key: 1,
}));
const STALE = {
  title: 'Key 1 is not linearizable',
  explanation: 'The read is not allowed in the state 5.',
  sentence: 'Read on n5 missed write 5, which had finished 100 ms earlier.',
  mismatch: { expected: '5', got: 'nothing' },
  operations: [0, 3],
  culprit: 3,
};

function fault(family, description, from, to, more = {}) {
  const nodes = description.match(/n\d/g);
  return {
    family,
    kind: 'one',
    description,
    nodes,
    start: from * SECOND,
    end: to * SECOND,
    confirmed: true,
    ...more,
  };
}

const CUT = fault('partition', 'n1 n2 n3 n4 | n5 cut both ways', 5.8, 7.4);

function run({ problems = [STALE], faults = [CUT], replays, plan, repro } = {}) {
  const checks = [{ checker: 'linearizable', valid: false, summary: '', problems, tookMs: 1 }];
  const results = { ...SAMPLE.results, startedMs: 1000, checks, faults, replays };
  return { plan: { ...SAMPLE.plan, ...plan }, results, history: HISTORY, logs: {}, repro };
}

describe('story of a run', () => {
  const causeOf = (faults, repro?) => buildStory(run({ faults, repro })).cause.slice(1).join(' ');
  const earlier = fault('kill', 'n5 killed', 1, 2);

  it('should give the time at which a fault held, and still suspect one that was being injected', () => {
    const off = fault('power', 'n5 without power', 6.25, 8);
    assert.equal(causeOf([off]), 'n5 was without power from 6.25 s to 8 s.');
    const slow = { ...off, heldFrom: 6.5 * SECOND, heldUntil: 7 * SECOND };
    assert.equal(
      causeOf([slow]),
      'n5 was without power from 6.5 s to 7 s; the restart began then, and was still unconfirmed at 8 s.',
    );
  });

  it('should have none for a pass, though a check that does not count has failed', () => {
    assert.equal(buildStory(sampleRecord({ valid: true, operations: 500 })), undefined);
    assert.equal(buildStory(run()).sentence, STALE.sentence);
  });

  it('should name the node that answered and the fault in force, and no earlier or later fault', () => {
    assert.deepEqual(buildStory(run({ faults: [earlier, CUT, fault('pause', 'n5 paused', 7, 8)] })).cause, [
      'n5 responded at 6.3 s.',
      'n5 was cut off from the other four from 5.8 s to 7.4 s.',
    ]);
  });

  it('should name no fault that began after the window, though the figure goes on', () => {
    const late = fault('pause', 'n5 paused', 6.15, 8);
    const named = (end) => {
      const problems = [{ ...STALE, culprit: undefined, window: [6 * SECOND, end * SECOND] }];
      return buildStory(run({ problems, faults: [late] })).suspects;
    };
    assert.deepEqual([named(6.1), named(6.2)], [[], [late]]);
  });

  it('should name the first and the widest crash after a lost write, however many follow', () => {
    const faults = ['n2', 'n1 n2 n5', 'n5', 'n5'].map((nodes, place) =>
      fault('power', `${nodes} without power`, 7 + place, 7.5 + place),
    );
    const late = HISTORY.map((entry) => (entry.f === 'read' ? { ...entry, time: 20 * SECOND } : entry));
    assert.deepEqual(buildStory({ ...run({ faults }), history: late }).suspects, faults.slice(0, 2));
  });

  it('should tell the deciding event, unless it follows the violation', () => {
    const eventAt = (seconds) => {
      const event = { time: seconds * SECOND, node: 'n5', what: 'timer', code: [] };
      const diagnosis = { certain: { event, futures: { drawn: 8, before: 0, after: 8 } } };
      return describeDecidingEvent({ ...buildStory(run()), diagnosis });
    };
    assert.match(eventAt(6.25).join(), /n5 handled a timer/);
    assert.deepEqual(eventAt(7), []);
  });

  it('should tell the steps of a replacement, unless it is one change of members', () => {
    const causeWith = (kind) => causeOf([fault('membership', 'n5 dies, n6 takes its place', 6, 7, { kind })]);
    assert.match(causeWith('replace'), /n5 was killed, n6 joined, and n5 was removed/);
    assert.match(causeWith('swap'), /n5 dies, n6 takes its place/);
  });

  it('should tell who died at a crash point, and its plan only if the record has no more', () => {
    const planned = fault('crash-point', 'n1 n5 die at a moment', 6, 7);
    const cause = (evidence) => buildStory(run({ faults: [{ ...planned, evidence }] })).cause.join(' ');
    assert.match(
      cause(
        'n5 died just after it sent vote; n1 died with it; n1 came back; n1 died at once; n5 died at once',
      ),
      /From 6 s to 7 s: n5 died just after it sent vote, n1 died too, n1 died at once and 1 more death/,
    );
    assert.match(cause('no probe'), /n1 n5 die at a moment/);
  });

  it('should first name a kill inside a failed call, also outside the window of the problem', () => {
    const kill = fault('kill', 'n1 killed', 6.02, 6.08);
    const faults = [CUT, kill, fault('pause', 'n5 paused', 6.15, 7)];
    const problems = [{ ...STALE, figures: [], window: [6.2 * SECOND, 6.3 * SECOND] }];
    const placeIf = (type) =>
      buildStory({
        ...run({ faults, problems }),
        history: HISTORY.with(1, { ...HISTORY[1], type }),
      }).suspects.indexOf(kill);
    assert.deepEqual(['info', 'fail', 'ok'].map(placeIf), [0, 0, -1]);
  });

  it('should tell on the page whether the repro is smaller, or a recipe', () => {
    const recipe = { workload: 'bank', clients: 25, rate: null, seconds: 3, faults: 0 };
    const page = (more) => {
      const shrunk = { operations: 9, nodes: 1, faults: [], finished: false, ...more };
      return firstScreen(run({ repro: { text: '', command: '', shrunk, fails: { times: 7, of: 10 } } })).html;
    };
    assert.match(page({}), /\(shrunk to 9 operations/);
    assert.match(page({ unchanged: true }), /\(not shrunk;/);
    const shrunk = { operations: 9, nodes: 1, faults: { injected: 0, settings: [] } };
    const list = (unchanged) => reproWords({ repro: { shrunk: { unchanged } }, shrunk });
    assert.deepEqual([list(true), list()], ['not shrunk', '9 operations, 1 node, 0 faults']);
    assert.match(page({ recipe }), /generates load: workload bank, 25 clients .*; fails in 7 of 10 runs/);
  });

  it('should offer the debugger only for nodes that can be simulated', () => {
    const offers = (runtime, more) => {
      const record = run({ plan: { runtime } });
      const results = { ...record.results, ...more };
      return terminalSummary({ ...record, results }, { width: 100, directory: 'x' }).includes(
        'replay x --debug',
      );
    };
    assert.deepEqual(
      [offers('sim'), offers('docker', { canSimulate: true }), offers('docker')],
      [true, true, false],
    );
  });

  it('should take what a fault did from its effect, and from its description only if it has none', () => {
    const cause = (description, effect) => causeOf([fault('mine', description, 6, 7, { effect })]);
    const down = 'n5 was killed and down from 6 s to 7 s.';
    assert.equal(cause('n5 unplugged', { stops: true, state: 'killed' }), down);
    assert.equal(cause('n5 killed', undefined), down);
    assert.equal(cause('n5 killed', {}), 'From 6 s to 7 s: n5 killed.');
    assert.equal(
      cause('n5 flickers', { sides: [['n1', 'n2'], ['n5']], flaps: true }),
      'n5 was cut off from the other two again and again from 6 s to 7 s.',
    );
    assert.equal(cause('n5 is deaf', { links: ['n1↛n5'] }), 'The link n1↛n5 was cut from 6 s to 7 s.');
  });

  it('should name every side of a partition that has more than two', () => {
    const cause = (sides) => causeOf([fault('partition', `${sides} cut both ways`, 6, 7)]);
    assert.equal(cause('n1 | n2 | n5'), 'n1, n2 and n5 were cut off from each other from 6 s to 7 s.');
    assert.equal(
      cause('n2 n1 | n5 | n3 n4'),
      'The nodes were split into three groups (n5 | n1 n2 | n3 n4) from 6 s to 7 s.',
    );
    assert.equal(cause('n1 n2 | n5'), 'n5 was cut off from the other two from 6 s to 7 s.');
  });

  it('should name the bytes that a fault has destroyed, and a torn write first', () => {
    const cause = (...lostBytes) => causeOf([fault('kill', 'n5 killed', 6, 7, { lostBytes })]);
    const dropped = { node: 'n5', file: 'log', offset: 10, length: 5 };
    assert.match(cause(), /to 7 s\.$/);
    assert.match(cause(dropped), / The kill dropped the unsynced bytes 10 to 14 of "log" on n5\.$/);
    assert.match(
      cause(dropped, { ...dropped, kept: 1, zeros: 2 }),
      /n5: it kept byte 9, and dropped bytes 10 to 14 \(2 read as zeros\)\. .* 1 more/,
    );
  });

  it('should put first the faults that struck that node, and count the rest', () => {
    const faults = [CUT, fault('pause', 'n3 n2 paused', 6, 7), fault('disk', 'disk of n2 slow', 6, 7)];
    assert.match(
      causeOf(faults),
      /^n5 was cut off .* n2 and n3 were paused from 6 s to 7 s\. 1 more fault was/,
    );
  });

  it('should say if no fault was in force, or if no probe confirmed it', () => {
    assert.equal(causeOf([]), 'No fault had begun by then.');
    assert.equal(
      causeOf([earlier]),
      'No fault was active then. Earlier: n5 was killed and down from 1 s to 2 s.',
    );
    assert.match(causeOf([{ ...CUT, confirmed: false }]), /but no probe confirmed that\.$/);
  });

  it('should call a fault needed only if shrinking came to its end', () => {
    const repro = (finished) => ({ shrunk: { faults: ['kill: n1 killed'], finished } });
    assert.match(
      causeOf([earlier, CUT], repro(true)),
      /^Shrinking showed that it needs 1 fault \(in the repro, kill: n1 killed\)/,
    );
    assert.match(causeOf([earlier, CUT], repro(false)), /Shrinking left 1 fault .* may need fewer/);
  });

  it('should group problems that differ only in values, and count the other keys', () => {
    const others = [2, 'a', 2].map((key) => ({
      ...STALE,
      key,
      title: `Key ${JSON.stringify(key)} is not linearizable`,
    }));
    const record = run({ problems: [STALE, { ...STALE, kind: 'lost write' }, ...others] });
    assert.deepEqual(
      groupProblems(record.results).map(({ problems }) => problems.length),
      [4, 1],
    );
    assert.equal(buildStory(record).also, 'Also seen 3 more times, on 3 keys in all');
    assert.equal(buildStory(run()).also, undefined);
  });

  it('should tell the cause and group the problems where nodes have any names', () => {
    const nodes = ['api', 'etcd-1', 'redis_a.1'];
    const flaky = fault('partition', 'api redis_a.1 | etcd-1 cut both ways again and again', 6, 7, { nodes });
    assert.equal(causeOf([flaky]), 'etcd-1 was cut off from the other two again and again from 6 s to 7 s.');
    const problems = nodes.map((node) => ({ ...STALE, title: `A rapid end of ${node}.`, nodes: [node] }));
    assert.deepEqual(
      groupProblems(run({ problems }).results).map(({ kind }) => kind),
      ['A rapid end of ….'],
    );
  });

  it('should give as reasons to believe it only what was done', () => {
    const holds = (parts) =>
      reasonsToBelieve(run(parts), buildStory(run(parts))).map((reason) => reason.holds);
    const second = (valid) => [{ ...STALE, secondOpinion: { algorithm: 'wgl', valid } }];
    assert.deepEqual(holds({ faults: [] }), ['unknown', 'unknown', 'unknown']);
    assert.deepEqual(holds({ problems: second(false), replays: { runs: 1, same: 1 } }), [true, true, true]);
    const faults = [{ ...CUT, confirmed: false }];
    assert.deepEqual(holds({ faults, problems: second(true), replays: { runs: 1, same: 0 } }), [
      false,
      false,
      false,
    ]);
  });

  it('should repeat by the repro if the command of the run needs a file', () => {
    const commandOf = (plan) => buildRepeatCommand(run({ plan, repro: { command: 'by repro' } })).command;
    const test = { command: 'npx splitbrain test raft', invocation: { name: 'test' } };
    assert.equal(commandOf({ invocation: { name: 'replay' } }), 'by repro');
    assert.equal(commandOf({ ...test, invocation: { name: 'test', schedule: true } }), 'by repro');
    assert.equal(commandOf(test), 'npx splitbrain test raft');
  });

  it('should warn on the first screen if the run was cut short', () => {
    const record = run();
    assert.doesNotMatch(firstScreen(record).html, /caution/);
    record.results.harnessProblems = [{ title: 'The run did not end', explanation: '' }];
    assert.match(firstScreen(record).html, /caution">The run did not end/);
  });

  it('should check out the commit first, if it is one', () => {
    const at = (commit, dirty) =>
      buildRepeatCommand(run({ plan: { command: 'go', runtime: 'sim', checkout: { commit, dirty } } }));
    assert.deepEqual(at('ab'.repeat(20), false), {
      command: 'git checkout abababababab && go',
      needsRepro: false,
      caveats: [],
    });
    assert.equal(at('$(date)', false).command, 'go');
    assert.match(at('ab'.repeat(20), true).caveats[0], /not committed/);
  });
});

describe('figures', () => {
  const drawn = (figure, faults = []) =>
    firstScreen(run({ faults, problems: [{ ...STALE, figures: [{ title: 'It', ...figure }] }] })).html;
  const barsIn = (page) =>
    [...page.matchAll(/class="mark ([^"]*)"[^>]*>([^<]*)/g)].map(([, place, label]) => `${label}: ${place}`);

  it('should draw the operations of a problem that has no figure, with the fault around them', () => {
    assert.deepEqual(barsIn(firstScreen(run()).html), [
      'write 5 on n1: done from-3 to-4',
      '✗ read → nil on n5: wrong from-5 to-6',
      'n5 was cut off from the other four: struck begun open from-2 to-7',
    ]);
  });

  it('should place logged moments in the test, and mark a crash in the lane of its node only', () => {
    const lanes = [
      { name: 'coordinator', node: 'n1', marks: [{ from: { logged: 2000 }, label: 'committed' }] },
      {
        name: 'participant',
        node: 'n2',
        marks: [{ from: { logged: 900_000 }, to: 'open', label: 'aborted' }],
      },
    ];
    const page = drawn({ shape: 'lanes', lanes }, [fault('kill', 'n1 killed', 2, 3)]);
    assert.deepEqual(barsIn(page), [
      'committed: done event from-2 to-3',
      'n1 killed: struck from-4 to-5',
      'aborted: done open from-6 to-7',
    ]);
    assert.match(page, /own clocks/);
  });

  it('should mark a restart that only the log tells, but not the first start', () => {
    const lanes = [{ name: 'n1', node: 'n1', marks: [{ from: 0, to: 2 * SECOND, label: 'prepared' }] }];
    const record = run({
      faults: [],
      problems: [{ ...STALE, figures: [{ shape: 'lanes', title: 'It', lanes }] }],
    });
    const pageWith = (...times) =>
      firstScreen({ ...record, logs: { n1: times.map((time) => ({ time, event: 'started' })) } }).html;
    assert.match(pageWith(1500, 2500), /at 1\.500 s"\s*>n1 restarted/);
    assert.doesNotMatch(pageWith(1500), /restarted/);
  });

  it('should begin a fault within the figure if an earlier fault widens that figure', () => {
    const [earlier, later] = [fault('kill', 'n1 killed', 1, 2), fault('pause', 'n2 paused', 3, 7)];
    const barsWith = (suspects) => {
      const story = { ...buildStory(run({ faults: suspects })), suspects };
      return barsIn(drawFigure(story.scene.figures[0], story, story.run).html).find((bar) =>
        bar.startsWith('n2'),
      );
    };
    assert.match(barsWith([later]), /begun/);
    assert.doesNotMatch(barsWith([earlier, later]), /begun/);
  });

  it('should take the outages of a node from the trace, and not those before the figure', () => {
    const lanes = [
      { name: 'n1', node: 'n1', marks: [{ from: 2 * SECOND, to: 5 * SECOND, label: 'prepared' }] },
    ];
    const record = run({
      faults: [],
      problems: [{ ...STALE, figures: [{ shape: 'lanes', title: 'It', lanes }] }],
    });
    const trace = ['down', 'up', 'clock', 'down', 'up'].map((change, place) => ({
      time: place * SECOND,
      what: 'life',
      node: 'n1',
      change,
    }));
    assert.deepEqual(barsIn(firstScreen({ ...record, trace }).html), [
      'prepared: done from-2 to-5',
      'n1 crashed and restarted: struck from-3 to-4',
    ]);
  });

  it('should keep the wrong bar of a figure that is too large, and say what it leaves out', () => {
    const marks = Array.from({ length: 100 }, (_, from) => ({
      from,
      label: 'x',
      look: from === 0 ? 'wrong' : undefined,
    }));
    assert.match(drawn({ shape: 'lanes', lanes: [{ name: 'a', marks }] }), /✗ x[^]*Not shown: 52 bars/);
  });

  it('should keep text as text in every shape', () => {
    const text = '"><img src=x>';
    const mark = { from: 1, to: 2, label: text };
    for (const figure of [
      { shape: 'lanes', lanes: [{ name: text, marks: [mark] }], overlap: mark },
      { shape: 'ring', members: [{ name: text, lines: [text], arrow: text, reason: text }] },
      { shape: 'table', columns: [text], rows: [[text, { wrong: text }]] },
    ]) {
      const page = drawn({ ...figure, title: text });
      assert.ok(page.includes('&lt;img') && !page.includes('<img'), figure.shape);
    }
  });
});

describe('story in the terminal', () => {
  const summaryOf = (record) => terminalSummary(record, { colour: false, width: 80 });

  it('should name the broken claim, then the sentence and the cause', () => {
    assert.deepEqual(summaryOf(run()).split('\n').slice(0, 7), [
      'FAIL        raft violated its claim "linearizable".',
      '            Read on n5 missed write 5, which had finished 100 ms earlier.',
      '            Expected 5, got nothing.',
      'At the time n5 responded at 6.3 s. n5 was cut off from the other four from 5.8 s',
      '            to 7.4 s.',
      'Problem     Key 1 is not linearizable, found by linearizable.',
      '            The read is not allowed in the state 5.',
    ]);
  });

  it('should break and shorten text only between words, and pass on no control characters', () => {
    for (let length = 3; length < 30; length++) {
      const word = 'q'.repeat(length);
      const explanation = `\u001b[2J ${`${word} `.repeat(200)}`;
      for (const text of [summaryOf(run({ problems: [{ ...STALE, explanation }] })), fold(explanation, 80)]) {
        assert.deepEqual(new Set(text.match(/q+/g)), new Set([word]));
        assert.ok(!text.includes('\u001b') && text.split('\n').every((line) => line.length <= 80));
      }
    }
  });
});

describe('summary.md', () => {
  /** The elements that a Markdown parser finds. */
  const elementsOf = (record) => marked.parse(markdown.render(record)).match(/<\w+/g);

  it('should tell the story of a failure, and none for a pass', () => {
    const text = markdown.render(run());
    assert.match(
      text,
      /^## FAIL: raft.*\n\nraft violated its claim "linearizable"\.\n\n\*\*Read on n5 missed write 5/,
    );
    assert.match(text, /\| ✗ read → nil \| 1 \| n5 \|[^]*n5 was cut off[^]*```\nnpx splitbrain test raft/);
    const passed = markdown.render(sampleRecord({ valid: true, operations: 500 }));
    assert.ok(passed.startsWith('## PASS') && !passed.includes('Cause'));
  });

  it('should make no element of text from a target', () => {
    const text =
      '**a** | ![b](c) <i>\n# d\n```\nhttps://example.test www.example.test a@example.test $x$ ~~y~~ z';
    const hostile = run({
      problems: [{ ...STALE, sentence: text }],
      plan: { command: text, targetName: text },
    });
    assert.ok(elementsOf(run()).includes('<table'));
    assert.deepEqual(elementsOf(hostile), elementsOf(run()));
    // GitHub also reads formulas, which this parser does not know.
    assert.ok(markdown.render(hostile).includes('\\$x\\$'));
  });
});
