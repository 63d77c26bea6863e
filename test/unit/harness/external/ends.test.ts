/** What the log says about the end of a program, and which faults on other nodes explain it. */
import assert from 'node:assert/strict';
import { OutputLog } from '../../../../harness/external/output-log.ts';
import { Outages } from '../../../../harness/external/pods/outages.ts';
import { downgradeExpectedErrors } from '../../../../harness/run/checks/expected-errors.ts';
import { readNodeLogs } from '../../../../harness/store/node-logs.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

describe('the end of a program', () => {
  it('should name the telling line of its own incarnation, by which a fault can explain it', () => {
    const directory = temporaryDirectory();
    try {
      const log = new OutputLog(directory.path, 'a');
      for (const output of ['Error: ENOSPC\n    at onError (x.js:1)\nNode.js v24', 'one\ntwo', '']) {
        log.started();
        log.output(output);
        log.ended('error', 'exit code 1');
      }
      const logs = downgradeExpectedErrors(readNodeLogs(directory.path, ['a']), [
        { nodes: ['a'], errors: ['ENOSPC'] },
      ]);
      assert.deepEqual(
        logs.a.filter(({ event }) => event === 'ended').map(({ level, message }) => `${level} ${message}`),
        [
          'warn exit code 1: Error: ENOSPC',
          'error exit code 1: two',
          'error exit code 1: it printed nothing',
        ],
      );
    } finally {
      directory.remove();
    }
  });

  const frames = (text: string): string => `${text}\n`.repeat(100);
  const HARMLESS = 'Received {n1 n0 {"type":"error","code":22,"in_reply_to":4}}\n';
  const CRASHES: Record<string, [output: string, error: string]> = {
    'a panic in Go': [
      'panic: runtime error: invalid memory address\n[signal SIGSEGV: segmentation violation]\n\n' +
        frames(
          'goroutine 7 [running]:\npanic({0x4a, 0x5b})\n\t/go/src/runtime/panic.go:770 +0x132\n' +
            'main.(*Node).onError(0x0)\n\t/a/main.go:9 +0x1\ncreated by main.handleError in goroutine 1',
        ) +
        'exit status 2',
      'panic: runtime error: invalid memory address (main.go:9)',
    ],
    'log.Fatal in Go': ['2026/01/01 No handler for read', '2026/01/01 No handler for read'],
    'an answer that has no handler in Go': [
      'callback error: late\nNo handler for {"in_reply_to":0}\nSent {}',
      'No handler for {"in_reply_to":0}',
    ],
    'a long error from a service': [`Received {"type":"error","text":"${'1 '.repeat(200)}"}\nbye`, 'bye'],
    'a traceback in Python': [
      `Traceback (most recent call last):\n${frames('  File "a.py", line 1\n    raise error')}Stop: first\nsecond`,
      'Stop: first',
    ],
    'a stack in Node.js': [
      'a.js:1\nthrow new Error(text);\n^\n\n' +
        `Error: closed\n${frames('    at f (a.js:1:1)')}  code: 1\n}\n\nNode.js v24.0.0`,
      'Error: closed',
    ],
    'a panic in Rust': [
      `thread 'main' panicked at a.rs:1:2:\nno such key\nstack backtrace:\n${frames('   1: core::panicking::panic')}` +
        'note: Some details are omitted, run with `RUST_BACKTRACE=full` for a verbose backtrace.',
      "no such key (thread 'main' panicked at a.rs:1:2)",
    ],
    'an exception in Java': [
      [
        'Exception in thread "main" a.Failed: x',
        'Caused by: a.BException',
        'Caused by: java.io.IOException: disk',
      ]
        .map((line) => `${line}\n${frames('\tat a.B.c(B.java:1)')}`)
        .join(''),
      'Exception in thread "main" a.Failed: x; Caused by: java.io.IOException: disk',
    ],
    'an error that was survived': [`Error: old\n${frames('working')}bye`, 'bye'],
  };
  for (const [name, [output, error]] of Object.entries(CRASHES)) {
    it(`should name the cause after ${name}`, () => {
      const directory = temporaryDirectory();
      try {
        const log = new OutputLog(directory.path, 'a');
        log.output(HARMLESS.repeat(3) + output);
        assert.equal(log.tellingLine, error);
        assert.ok(log.lastWords().includes(error), log.lastWords());
      } finally {
        directory.remove();
      }
    });
  }

  it('should be explained by faults on its dependencies, until some time after the last', () => {
    let nowMs = 0;
    const pods = [
      { id: 'api', after: { proxy: 'started' } },
      { id: 'proxy', after: { db: 'healthy' } },
      { id: 'db' },
    ];
    const outages = new Outages(pods, () => nowMs);
    const explained = (said = 'Error: connect ECONNREFUSED') =>
      pods.map(({ id }) => id).filter((id) => outages.causeFor(id, said) !== undefined);
    outages.end('paused', 'db');
    assert.deepEqual(explained(), [], 'the healing of a fault that never was');
    for (const fault of ['down', 'cut']) outages.begin(fault, 'db');
    outages.end('cut', 'db');
    nowMs += 60_000;
    assert.deepEqual(explained(), ['api', 'proxy']);
    assert.deepEqual(explained('TypeError: x is not a function'), []);
    outages.end('down', 'db');
    nowMs += 9000;
    assert.deepEqual(explained(), ['api', 'proxy']);
    nowMs += 2000;
    assert.deepEqual(explained(), []);
  });
});
