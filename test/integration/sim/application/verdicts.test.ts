/** What an application must show for a pass, and what must not alarm its owner. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { toOutcome } from '../../../../harness/explore/evaluate/outcome.ts';
import { judge, simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { Checklist } from '../../../../harness/run/checks/checklist.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { planShortTest } from '../../../tools/determinism/transcript.ts';

const FIXTURES = join(import.meta.dirname, '../../../fixtures/external/app');
const CHECK_MS = 60_000;
const BREAKS = { nemesis: 'statements:commit', timeLimit: '2s', recoveryLimit: '8s' };

async function run(param, options = {}, name = 'tickets') {
  const all = { nemesis: 'none', timeLimit: '2s', rate: '50', param, ...options };
  const { createScenario, testbed, requirements } = await planShortTest(join(FIXTURES, `${name}.ts`), all);
  const simulated = await simulate(createScenario('1'), testbed);
  const outcome = toOutcome(simulated, await judge(simulated, testbed, CHECK_MS), {});
  const { missing } = new Checklist(requirements).add(outcome.shown);
  return {
    ...outcome,
    names: outcome.symptoms?.names,
    notes: (outcome.notes ?? []).join('\n'),
    missing: missing.map(({ requirement }) => requirement),
    requirements,
  };
}

describe('the verdict on an application', () => {
  before(function () {
    requirePrograms(this, 'redis-server', 'cc');
  });

  it('should need evidence of each invariant, operation and service', async () => {
    const { valid, requirements, missing } = await run('spare=used');
    assert.deepEqual(requirements, [
      'invariant never oversold',
      'operation buy',
      'service db',
      'service cache',
    ]);
    assert.deepEqual([valid, missing], [true, []]);
    assert.deepEqual((await run('spare=unused')).missing, ['service cache']);
  });

  it('should fail a pool that stays partly dead, and pass one that reconnects', async () => {
    const { names, symptoms } = await run('reconnects=false', BREAKS);
    assert.deepEqual(names, ['recovery: instance did not recover [kept failing buy]']);
    assert.match(symptoms.sentence, /\d+ of the last \d+ ended in an error/);
    assert.equal((await run('reconnects=true', BREAKS)).valid, true);
  });

  it('should fail more than a tenth of errors without a fault, and name fewer', async () => {
    assert.deepEqual((await run('errs=20')).names, [
      'errors: errors without a fault [buy: the price list is missing]',
    ]);
    const { valid, notes } = await run('errs=5');
    assert.equal(valid, true);
    assert.match(
      notes,
      /Without a fault, \d of \d+ operations "buy" ended in an error: "the price list is missing"/,
    );
  });

  it('should fail them also if faults never leave a quiet moment', async () => {
    assert.equal((await run('errs=30', { ...BREAKS, nemesis: 'statements:delay' })).valid, false);
  });

  it('should let the target allow more errors, or none', async () => {
    assert.equal((await run('errs=20,allowed=0.3', BREAKS)).valid, true);
    assert.equal((await run('errs=5,allowed=0')).valid, false);
    assert.equal((await run('errs=0,allowed=0')).valid, true);
    await assert.rejects(run('allowed=10'), /allowedErrors.*expected a share from 0 to 1/);
  });

  it('should take a refusal for an answer if it came before anything broke', async () => {
    const { valid, notes } = await run('tickets=60', {
      ...BREAKS,
      nemesis: 'statements:delay',
      timeLimit: '8s',
    });
    assert.equal(valid, true);
    assert.match(notes, /Most operations "buy" were refused, and 60 succeeded: "sold out"/);
  });

  it('should fail if refusals began with a fault, unless the workload allows them', async () => {
    const options = { ...BREAKS, timeLimit: '4s' };
    const { valid, failure } = await run('tickets=120', options);
    assert.equal(valid, false);
    assert.match(failure.summary, /completed no buy.*sold out.*after the fault/);
    assert.equal((await run('tickets=120,mayFail=true', options)).valid, true);
  });

  it('should wait for a job that comes again, and pass if none does', async () => {
    const exactlyOnce = (param) => run(`delivery=exactly-once,${param}`, { rate: '10' }, 'jobs');
    assert.deepEqual((await exactlyOnce('bug=repeats')).names, ['jobs-run: repeated job']);
    assert.equal((await exactlyOnce('bug=none')).valid, true);
  });
});
