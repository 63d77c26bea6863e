/** Sample searches for races, for the tests of their reports. */
import type { RaceEntry, RaceFinding, RaceReport } from '../../../../harness/history/external/races.ts';
import type { RunRecord } from '../../../../harness/store/reporter.ts';
import { sampleRecord } from '../../../support/run-record.ts';

const lines = [
  '  const order = await findOrder(id);',
  '  await db.query(INSERT_PAYMENT, [id]);',
  '  return order;',
];
const place = { file: 'src/pay.ts', line: 12, column: 12, function: 'pay', source: { firstLine: 11, lines } };

export const statement = (by, text, more = {}) => ({
  by,
  instance: `app-${by + 1}`,
  service: 'db',
  text,
  outcome: 'SELECT 1',
  ...more,
});

export function sampleFinding(more = {}): RaceFinding {
  const read = 'SELECT * FROM payment WHERE order_id = 7';
  const write = 'INSERT INTO payment (order_id, cents) VALUES (7, 450)';
  const row = { id: 1, order_id: 7, cents: 450 };
  return {
    severity: 'failure',
    kind: 'duplicate row',
    origin: 'payment',
    sentence: 'pay and pay at once left 2 rows in `payment`; one after the other, they leave 1',
    remedy: 'Add a unique constraint.',
    rows: [
      { service: 'db', table: 'payment', found: [row, { ...row, id: 2 }], expected: [row], columns: [] },
    ],
    requests: ['pay', 'pay'],
    outcomes: [{ type: 'ok' }, { type: 'ok' }],
    statements: [
      statement(0, read),
      statement(1, read),
      statement(1, write),
      statement(0, write, { event: 'held', place }),
    ],
    pairs: [['pay', 'pay']],
    ...more,
  };
}

/** One bug with three findings, of which the cause is not the first. */
export function sampleGroup(): RaceFinding[] {
  const cause = { kind: 'duplicate row', origin: 'payment' };
  const outcomes = [
    { type: 'ok' },
    { type: 'failed', message: '500', exception: 'TypeError: <i>no order</i>' },
  ];
  return [
    sampleFinding({
      severity: 'warning',
      kind: 'concurrent error',
      origin: 'pay',
      sentence: 'pay failed',
      rows: [],
      outcomes,
      cause,
    }),
    sampleFinding({
      kind: 'lost update',
      origin: 'stats.clicks',
      sentence: 'a click was lost',
      ignore: 'stats.clicks',
      outcomes,
      cause,
    }),
    sampleFinding(),
  ];
}

export const PASSED: RaceReport = {
  requests: ['pay', 'cancel'],
  pairs: [
    { requests: ['pay', 'pay'], state: 'passed', schedules: 4 },
    { requests: ['pay', 'cancel'], state: 'passed', schedules: 3 },
    { requests: ['cancel', 'cancel'], state: 'independent', schedules: 0 },
  ],
  breaks: 5,
  findings: [],
  doubts: [],
  noise: ['payment.created_at'],
  notes: [],
};

/** Without a report, the run was killed before it had one. */
export function racesRecord(valid, report?: Partial<RaceEntry>): RunRecord {
  const { plan, results } = sampleRecord({ valid: true, operations: 10 });
  const summary = 'The summary of the check.';
  const entry = {
    index: 0,
    time: 0,
    process: 'nemesis',
    type: 'info',
    f: 'races',
    value: { ...PASSED, ...report },
  };
  const command = 'npx splitbrain races ./shop.ts';
  const checks = [{ checker: 'races', valid, summary, problems: [], tookMs: 0 }];
  return {
    plan: {
      ...plan,
      targetName: 'shop',
      workload: 'races',
      command,
      races: { budgetMs: 60_000 },
    },
    results: { ...results, valid, summary, checks, claims: [], faults: [], counts: {} },
    history: report === undefined ? [] : [entry],
    logs: {},
  };
}

/** Long names, long lists of statements, wide rows, and more of everything than a screen holds. */
export function crowdedRecord(requestCount = 40, findingCount = 30): RunRecord {
  const times = (length, make) => Array.from({ length }, (_, at) => make(at));
  const requests = times(requestCount, (at) => `POST /api/v1/repos/:id/issues/${at}`);
  const wide = Object.fromEntries(times(40, (at) => [`column_${at}`, `value ${at} `.repeat(at)]));
  const unrelated = (by) => times(50, (at) => statement(by, `SELECT name FROM setting WHERE id = ${at}`));
  const [first, ...others] = sampleFinding().statements;
  const findings = times(findingCount, (at) =>
    sampleFinding({
      severity: at % 3 === 2 ? 'warning' : 'failure',
      origin: `payment.column_${at}`,
      requests: [requests[at], requests[at + 1]],
      outcomes: [{ type: 'ok' }, { type: 'refused', message: '409 Conflict' }],
      pairs: [[requests[at], requests[at + 1]], [requests[at]]],
      statements: [...unrelated(0), first, ...unrelated(1), ...others],
      rows: [
        {
          service: 'db',
          table: 'payment',
          found: [{ ...wide, n: 1 }],
          expected: [{ ...wide, n: 2 }],
          columns: ['n'],
        },
      ],
    }),
  );
  const states = ['independent', 'passed', 'passed'];
  const pairs = requests.flatMap((a, at) =>
    requests.slice(at).map((b, gap) => ({
      requests: [a, b],
      state: b === requests.at(-1) ? 'unknown' : gap === 1 && at < findingCount ? 'failed' : states[gap % 3],
      schedules: 2,
    })),
  );
  const doubts = times(9, (at) => ({
    requests: [requests.at(-1)],
    sentence: `Reason ${at}: ${'so on '.repeat(40)}`,
  }));
  const noise = times(200, (at) => `table_${at}.updated_at`);
  return racesRecord(false, {
    requests,
    pairs,
    findings,
    doubts,
    noise,
    notes: times(9, (at) => `Note ${at}.`),
  });
}
