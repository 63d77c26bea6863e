/** The default patterns tell a failed assertion from the mere word. */
import assert from 'node:assert/strict';
import { logPatterns } from '../../../../checkers/standard/log-patterns.ts';

const FAILURES = {
  glibc: "server: log.c:12: append: Assertion `index > 0' failed.",
  musl: 'Assertion failed: index > 0 (log.c: append: 12)',
  FFmpeg: 'Assertion index > 0 failed at log.c:12',
  GLib: "CRITICAL **: append: assertion 'index > 0' failed",
  jemalloc: '<jemalloc>: src/arena.c:12: Failed assertion: "size > 0"',
  Redis: '1:M 01 Jan 2025 # === ASSERTION FAILED ===',
  InnoDB: 'InnoDB: Assertion failure in thread 1402 in file btr0cur.cc line 312',
  PostgreSQL: 'TRAP: FailedAssertion("!(lsn > 0)", File: "xlog.c", Line: 12)',
  MongoDB: '{"s":"F","c":"ASSERT","msg":"Fatal assertion","attr":{"msgid":40507}}',
  Erlang: 'exception error: {assertion_failed,[{module,ra_log}]}',
  Go: 'panic: assertion failed: page 3 is already freed',
  'Go, in its own words': 'panic: broken assertion about the commit index',
  Rust: 'assertion failed: index > 0',
  'Rust, comparing': 'assertion `left == right` failed: terms differ',
  Java: 'Exception in thread "main" java.lang.AssertionError: index',
  JUnit: 'org.opentest4j.AssertionFailedError: expected: <1> but was: <2>',
  Python: 'AssertionError',
  'Node.js': 'AssertionError [ERR_ASSERTION]: The expression evaluated to a falsy value:',
  'Node.js itself': 'Error [ERR_INTERNAL_ASSERTION]: This is caused by a bug in Node.js',
  'a program': 'assertion: the term went back',
  'a login server': 'AssertionError: the SAML assertion was checked before',
};

const HARMLESS = [
  'INFO accepting signed assertions at /login',
  'Assertions are enabled',
  'debug_assertions = off',
  'assertion_failures_total 0',
  '12 assertions, 0 failed',
  'POST /token client_assertion_type=jwt-bearer 200',
  'WARN SAML assertion failed validation: expired',
  'could not parse the assertion of user 7',
  '    at org.example.Assertions.check(Assertions.java:12)',
  'INFO no errors, and no reason to panic',
];

const check = (text) =>
  logPatterns().check([], { logs: { n1: [{ time: 1, level: 'info', event: 'output', text }] } }).valid;

describe('default log patterns', () => {
  for (const [source, line] of Object.entries(FAILURES))
    it(`should find a failed assertion of ${source}`, () => assert.equal(check(line), false));

  for (const line of HARMLESS) it(`should accept "${line.trim()}"`, () => assert.equal(check(line), true));
});
