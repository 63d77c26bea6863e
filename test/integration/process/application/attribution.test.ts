/** The operations and lines in statements.jsonl, against the ids and tags that the statements themselves carry. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { attributeStatements } from '../../../../harness/run/checks/evidence/attribute.ts';
import { findResends } from '../../../../harness/run/checks/evidence/resends.ts';
import { COUNT, listedScenario, statementFault } from '../../../fixtures/external/app/scenarios.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { runCommand } from '../../../support/e2e/command-lines.ts';
import { LIBRARIES, requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { testbedOf } from '../../../support/simulate.ts';

const cwd = join(LIBRARIES, 'origins');
const SOURCE = readFileSync(join(cwd, 'contention.mjs'), 'utf8');
const findTag = ({ text }) => /tag_\w+/.exec(text)?.[0];
const findId = ({ text }) => /id_\d+/.exec(text)?.[0];

describe('the attribution of statements', () => {
  const store = temporaryDirectory();
  before(function () {
    requireLibraries(this);
    requirePrograms(this, 'redis-server', 'postgres', 'cc');
  });
  after(store.remove);

  async function run(flags) {
    const usual = '--concurrency 8 --rate 60 --operation-timeout 60s --seed 1';
    const words = ['test', './target.ts', '--out', store.path, ...`${usual} ${flags}`.split(' ')];
    const { stdout, stderr } = await runCommand(words, { cwd });
    assert.match(stdout, /^Faults/m, stdout + stderr);
    const [statements, history] = ['statements', 'history'].map((name) =>
      readFileSync(join(store.path, 'latest', `${name}.jsonl`), 'utf8')
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line)),
    );
    return { statements, history };
  }

  function assertExact({ statements, history }) {
    const tagged = statements.filter(findTag);
    for (const statement of statements.filter((one) => findId(one) && one.operation !== undefined))
      assert.equal(history[statement.operation]?.value, findId(statement), statement.text);
    for (const { text, operation } of tagged.filter((one) => !findId(one)))
      assert.equal(operation ?? null, null, text);
    const placed = tagged.filter(({ line, operation }) => line && operation !== undefined);
    for (const statement of placed)
      assert.match(SOURCE.split('\n')[statement.line.line - 1], new RegExp(findTag(statement)));
    assert.deepEqual(new Set(placed.map(findTag)), new Set(SOURCE.match(/tag_\w+/g)));
    assert(placed.length > 0.9 * tagged.length, `${placed.length} of ${tagged.length}`);
  }

  it('should be exact on processes, while requests share pools and connections', async () => {
    assertExact(await run('--runtime process --nemesis none --time-limit 1s'));
  });

  it('should be exact in the simulator while replies get lost, and know what the driver has resent', async () => {
    const stored = await run(
      '--runtime sim --nemesis statements:commit,clients:twice --interval 200ms --time-limit 600ms',
    );
    assertExact(stored);
    const resends = findResends(attributeStatements(stored.statements, { ...stored, startedMs: 0 }));
    const found = resends.filter(({ sender }) => sender === 'driver').map(({ first }) => findTag(first));
    assert(found.includes('tag_incr'), found.join());
  });

  it("should not change a simulated run, nor take the application's retry for the driver's", async () => {
    const testbed = await testbedOf(import.meta.resolve('../../../fixtures/external/app/server.ts'));
    const scenario = listedScenario('server', [COUNT], [statementFault('commit')]);
    const statements = [];
    const traced = await simulate(scenario, testbed, { observer: { note: () => undefined, statements } });
    const plain = await simulate(scenario, testbed);
    assert.equal(traced.checksum, plain.checksum);
    assert.deepEqual(traced.history, plain.history);
    const [resend, ...more] = findResends(attributeStatements(statements, traced));
    assert.deepEqual([resend.sender, resend.first.text, more], ['unknown', 'HSET counts op0 1', []]);
    assert.equal(traced.history[resend.first.operation].f, 'count');
  });
});
