/**
 * Applications as processes on a real Redis. Each target has a correct form, and bugs behind a parameter.
 *
 * On a busy machine, restarting an instance can take the rest of a run. A fault that is planned after it may then
 * never occur, and the verdict is unknown.
 */
import assert from 'node:assert/strict';
import { runApp } from '../../fixtures/external/app/run.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';

describe('an application', () => {
  const store = temporaryDirectory();
  const run = (line, code) => runApp(line, store.path, code);
  before(function () {
    requirePrograms(this, 'redis-server');
  });
  after(store.remove);

  describe('with background jobs', () => {
    it('should pass under faults of connections, and an outage of 10 s', async () => {
      const nemesis = 'statements:reply+commit,steps:reset,outage:kill';
      const { faults } = await run(`jobs --nemesis ${nemesis} --time-limit 17s`, 0);
      assert.partialDeepStrictEqual(faults.at(-1), { family: 'outage', nodes: ['db'], confirmed: true });
    });

    it('should pass if workers are killed in the middle of a job', () => run('jobs --nemesis steps:kill', 0));

    it('should fail if a job is lost with a reply', async () => {
      const { findings } = await run('jobs --nemesis statements:reply --param bug=pops', 1);
      assert.match(findings, /^jobs-run: Job \d+ was accepted and never ran, though later jobs did\.$/);
    });

    it('should fail if one worker stays dead, though the other works and kills would revive it @full', async () => {
      const limits = '--recovery-limit 3s --operation-timeout 1s';
      const { findings } = await run(
        `jobs --nemesis statements:reply@app-2,kill:app-2 --param bug=quits ${limits}`,
        1,
      );
      assert.match(findings, /^recovery: app-2 ran no job for 3 s/m);
    });

    it('should report an uncaught error once, with its code and without its password @full', async () => {
      const { findings, problem, read, readAll } = await run(
        'jobs --nemesis statements:reply@app-2 --param bug=throws',
        1,
      );
      assert.match(findings, /^uncaught: app-2 threw .*RangeError: lost redis:\/\/user:\*\*\*@db\.$/m);
      assert.doesNotMatch(findings, /^(?:recovery|log-patterns)/m);
      assert.match(problem.place.source.lines.join('\n'), /throw new RangeError/);
      assert.match(read('report.html'), /<pre>RangeError: .*\n +at .*jobs\.ts/);
      assert.doesNotMatch(readAll(), /hunter2/);
    });

    it('should pass with the same error if a supervisor restarts it @full', async () => {
      const { read } = await run(
        'jobs --nemesis statements:reply@app-2 --param bug=throws,supervised=true',
        0,
      );
      assert.match(read('results.json'), /The supervisor restarted app-2/);
    });
  });

  describe('with locks @full', () => {
    it('should pass if holders renew their leases, though they are killed and paused', async () => {
      await run('locks --nemesis kill:one-of-app,pause:one-of-app --time-limit 9s --interval 3s', 0);
    });

    it('should fail if they do not', async () => {
      const { findings } = await run('locks --nemesis none --time-limit 6s --param renews=false', 1);
      assert.match(findings, /^one-holder: app-\d and app-\d both held lock\d/);
    });
  });

  describe('that is a command', () => {
    async function survive(fault, nodes) {
      const result = await run(`server --nemesis statements:commit,${fault} --time-limit 6s`, 0);
      const injected = result.faults.find(({ family, confirmed }) => confirmed && fault.startsWith(family));
      assert.deepEqual(injected.nodes, nodes);
      return result;
    }

    it('should get SIGTERM', async () => {
      const { read } = await survive('terminate:app', ['app-1', 'app-2']);
      assert.match(read('nodes/app-2/node.log'), /got SIGTERM/);
    });

    it('should survive a kill of its database @full', () => survive('kill:db', ['db']));

    it('should fail if it retries blindly, and show the lost reply @full', async () => {
      const { findings, problem } = await run(
        'server --nemesis statements:commit --param command=HINCRBY',
        1,
      );
      assert.match(findings, /^invariants: The invariant "counted once" is violated/);
      assert.match(JSON.stringify(problem.statements.rows), /HINCRBY counts op\d+ 1 → 1 \(reply lost\)/);
    });

    it('should be unknown if the data of an invariant never changes', async () => {
      const { findings } = await run('server --nemesis none --time-limit 1s --param hash=other', 2);
      assert.match(findings, /^invariants: The invariant "counted once" was not tested/);
    });
  });

  describe('that is only a driver in a plain target @full', () => {
    const mixing = (connections, code) =>
      run(`driver --nemesis clients:cut --time-limit 3s --param bug=mixes,connections=${connections}`, code);

    it('should hide mixed-up replies if each error replaces the connection', () => mixing('replaced', 0));

    for (const connections of ['kept', 'shared'])
      it(`should fail for them if connections are ${connections}`, async () => {
        assert.match((await mixing(connections, 1)).findings, /^linearizable: /m);
      });

    it('should pass a correct driver that is kept', () =>
      run('driver --nemesis clients:cut --time-limit 2s', 0));

    it("should report the driver's uncaught error as a finding", async () => {
      const { findings } = await run('driver --nemesis clients:cut --param bug=throws', 1);
      assert.match(findings, /^uncaught: A client's driver threw .*the driver is confused/m);
    });
  });
});
