import assert from 'node:assert/strict';
import { runChecker } from '../../../harness/run/checks/run-checker.ts';
import { reporters, terminalSummary } from '../../../reports/index.ts';
import { sampleRecord } from '../../support/run-record.ts';

const WORDS = { password: 'hunter2', city: 'paris14' };

/** A failed run in which every operation has this word in this field, and other places repeat it without a name. */
function createRecord(field, word = WORDS[field]) {
  const record = sampleRecord({ valid: false, operations: 200 });
  const value = { user: 'ann-7', [field]: word };
  const said = `ann-7 was refused with ${word}`;
  const tell = (problem) => ({ ...problem, sentence: said, explanation: said });
  const checks = record.results.checks.map((check) => ({ ...check, problems: check.problems.map(tell) }));
  return {
    ...record,
    history: record.history.map((entry) => (entry.process === 'nemesis' ? entry : { ...entry, value })),
    results: { ...record.results, checks },
    logs: { n1: [{ time: Date.parse(record.plan.started), level: 'info', event: 'output', text: said }] },
    repro: { text: JSON.stringify({ scenario: { operations: [{ value }] } }), command: 'replay' },
  };
}

describe('the reports of a run', () => {
  const terminal = {
    name: 'terminal',
    render: (record) => terminalSummary(record, { colour: false, width: 100 }),
  };

  for (const { name, render } of [terminal, ...reporters])
    it(`should show no secret in ${name}, but all other values`, async () => {
      const hidden = await render(createRecord('password'));
      assert.doesNotMatch(hidden, /hunter2/);
      assert.match(hidden, /ann-7/);
      assert.match(await render(createRecord('city')), /paris14/);
    });

  it('should embed the repro only if it has no secret', async () => {
    const { render } = reporters.find(({ name }) => name === 'html');
    assert.doesNotMatch(await render(createRecord('password')), /download="repro.json"/);
    assert.match(await render(createRecord('city')), /download="repro.json"/);
  });

  it('should let a checker see a secret, but not tell it', async () => {
    const { history } = createRecord('password');
    const check = (entries) => {
      const { password } = entries.find(({ process }) => process !== 'nemesis').value;
      return { valid: false, summary: `got ${password}, of length ${password.length}`, problems: [] };
    };
    const { summary } = await runChecker({ name: 'own', check }, history, { logs: {}, timeoutMs: 10_000 });
    assert.match(summary, /^got hidden\(\w+\), of length 7$/);
  });
});
