/** The samples have the form that Go, GCC, Clang, Python, Java, Rust and Node.js print, with shorter stacks. */
import assert from 'node:assert/strict';
import { logPatterns } from '../../../../checkers/standard/log-patterns.ts';
import { failureName } from '../../../../harness/history/failure-name.ts';

const goRace = (name: string): string => `==================
WARNING: DATA RACE
Write at 0x00c00007ec00 by main goroutine:
  runtime.mapassign_fast64()
      /usr/lib/go/src/runtime/map_fast64.go:93 +0x0
  main.(*Store).${name}()
      /src/store.go:4 +0x5e
==================`;
const SEGV = '==1854==ERROR: AddressSanitizer: SEGV on unknown address 0x000000000000';

const REPORTS = {
  'a data race in a log [DATA RACE in main.(*Store).put]': goRace('put'),
  'a data race in a log [ThreadSanitizer: data race a.c in main]': `WARNING: ThreadSanitizer: data race (pid=1898)
    #0 main /src/a.c:10 (t+0x1333)
SUMMARY: ThreadSanitizer: data race /src/a.c:10 in main`,
  'a sanitizer report in a log [AddressSanitizer: heap-use-after-free a.c in main]': `\
==1856==ERROR: AddressSanitizer: heap-use-after-free on address 0x602000000010 at pc 0x5555fbb0d372
SUMMARY: AddressSanitizer: heap-use-after-free /src/a.c:6:3 in main`,
  'a sanitizer report in a log [WARNING: MemorySanitizer: use-of-uninitialized-value]':
    '==7==WARNING: MemorySanitizer: use-of-uninitialized-value',
  'a sanitizer report in a log [ERROR: LeakSanitizer: detected memory leaks]':
    '==1858==ERROR: LeakSanitizer: detected memory leaks',
  'a sanitizer report in a log [a.c: runtime error: signed integer overflow: … + …]':
    'src/a.c:8:28: runtime error: signed integer overflow: 2147483647 + 2',
};

const TRACES = {
  'panic serving 127.0.0.1:55838: runtime error: invalid': `\
http: panic serving 127.0.0.1:55838: runtime error: invalid memory address
goroutine 12 [running]:
net/http.(*conn).serve.func1()`,
  'panic serving db.local:80': 'http: panic serving db.local:80: runtime error: index out of range',
  'compactor gave up': 'compactor gave up\ngoroutine 7 [running]:',
  'KeyError: 7': 'Traceback (most recent call last):\n  File "store.py", line 9, in compact\nKeyError: 7',
  NullPointerException: 'Exception in thread "compactor" java.lang.NullPointerException',
  'IOException: outer':
    'java.io.IOException: outer\n\tat R.main(R.java:1)\nCaused by: x\n\tat R.run(Native Method)',
  'index out of bounds':
    "thread 'compactor' (7002) panicked at r.rs:1:103:\nindex out of bounds\nstack backtrace:",
  'TypeError: no x': 'TypeError: no x\n    at put (file:///src/store.mjs:9:5)\n    at node:internal/main:4:1',
};

const HARMLESS = [
  '{"level":"warn","msg":"failed to reach the peer","error":"dial tcp 10.0.0.2:2380: connection refused"}',
  '1:M 01 Jan 2025 # WARNING Memory overcommit must be enabled!',
  '2025-01-01 UTC [7] FATAL:  the database system is starting up',
  '[1] [WRN] Error trying to connect to route (attempt 1)',
  'built with AddressSanitizer: no, race detector: no DATA RACE checks',
  '==1==WARNING: AddressSanitizer failed to allocate 0xffffffff bytes',
  'WARNING: ThreadSanitizer: memory layout is incompatible, possibly due to high-entropy ASLR.',
  '==9==HINT: LeakSanitizer does not work under ptrace (strace, gdb, etc)',
  'script from 10.0.0.1:4000: runtime error: division by zero',
  'script.lua:3: runtime error: attempt to index a nil value',
  'server.go:31: runtime error: index out of range',
  'the checkpoint began\n  at 2025-01-01 10:00:00',
];

function check(output: string, fields = {}) {
  const n1 = output.split('\n').map((text) => ({ time: 1, level: 'info', event: 'output', text, ...fields }));
  const { valid, problems, notes = [] } = logPatterns().check([], { logs: { n1 } });
  return {
    valid,
    notes,
    names: problems.map((problem) => failureName('log', problem).slice('log: '.length)),
  };
}

describe('the reports of runtimes in a log', () => {
  for (const [name, report] of Object.entries(REPORTS))
    it(`should fail with ${name}`, () =>
      assert.deepEqual(check(report), { valid: false, notes: [], names: [name] }));

  it('should be one failure for each place', () =>
    assert.equal(check(['put', 'get', 'put'].map(goRace).join('\n')).names.length, 2));

  it('should be excused by a fault only if they tell of an abort', () => {
    const verdicts = (fields) => [SEGV, goRace('put')].map((report) => check(report, fields).valid);
    assert.deepEqual(
      [verdicts({}), verdicts({ mayAbort: true })],
      [
        [false, false],
        [true, false],
      ],
    );
  });

  for (const [error, trace] of Object.entries(TRACES))
    it(`should show the trace of ${error}, and pass`, () => {
      const { valid, notes } = check(`starting\n${trace}\nserving`);
      assert.equal(valid, true);
      assert.ok(notes[0].includes(error), notes[0]);
      assert.equal(notes[0].match(/\(n1\)/g).length, 1, notes[0]);
    });

  for (const output of HARMLESS)
    it(`should not be seen in "${output.split('\n')[0]}"`, () =>
      assert.deepEqual(check(output), { valid: true, notes: [], names: [] }));
});
