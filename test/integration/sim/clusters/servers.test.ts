/** Ordinary Node servers in the simulator, with targets that also run on processes. */
import assert from 'node:assert/strict';
import { readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { readRepro } from '../../../../harness/repro/run/repro.ts';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../../support/e2e/command-lines.ts';
import { Attached, startDebugging } from '../../../support/e2e/debugger.ts';

const FIXTURES = join(import.meta.dirname, '../../../fixtures/external');

describe('a simulated cluster of Node servers', () => {
  const store = temporaryDirectory();
  const run = (line, code, env?) =>
    runApp(`../${line} --runtime sim --no-shrink --rate 20`, store.path, code, env);
  async function command(line, code) {
    const ended = await runCommand([...line.split(' '), '--out', store.path], { cwd: FIXTURES });
    assert.equal(ended.code, code, ended.stdout + ended.stderr);
    return (ended.stdout + ended.stderr).replaceAll(/\s+/g, ' ');
  }
  const read = (file) => readFileSync(join(store.path, file), 'utf8');
  const listConfirmed = ({ faults }) =>
    new Set(faults.filter((fault) => fault.confirmed).map(({ family }) => family));
  after(store.remove);
  shareCommandProcess();

  it('should pass under the faults of nodes and links, confirm each, and repeat', async () => {
    const families = 'kill,terminate,pause,partition,slow-link,packets,connections,clients,clock,crash-point';
    const line = `relay/target --nemesis ${families} --time-limit 40s --interval 8s --verify-determinism`;
    assert.deepEqual(listConfirmed(await run(line, 0)), new Set(families.split(',')));
  });

  it('should aim at the node that says it leads', async () => {
    const { faults } = await run('relay/target --nemesis kill:leader', 0);
    assert.deepEqual(new Set(faults.flatMap(({ nodes }) => nodes)), new Set(['front-2']));
  });

  it('should maintain nodes, change members and upgrade', async () => {
    const line = 'relay/target --nemesis maintenance,membership,scenario:rolling-upgrade';
    const result = await run(`${line} --time-limit 60s --interval 10s`, 0);
    assert.deepEqual(listConfirmed(result), new Set(['maintenance', 'membership', 'scenario']));
    assert.match(result.readAll(), /started v\d to rejoin/);
    assert.match(result.read('nodes/front-1/node.log'), /started v1[^]*started v2/);
  });

  it('should lose nothing that was synced, with a disk that is full, fails or loses power', async () => {
    const result = await run(
      'relay/target --nemesis power:store,disk:full@store+failing@store+slow@store --time-limit 30s',
      0,
    );
    assert.deepEqual(listConfirmed(result), new Set(['power', 'disk']));
  });

  it('should lose a rename whose directory was not synced, but only without power', async () => {
    const { findings, faults } = await run('relay/target --param bug=directory --nemesis power:store', 1);
    assert.match(findings, /^linearizable: /);
    assert.match(JSON.stringify(faults), /store lost .*the rename of sets.tmp to sets/);
    await run('relay/target --param bug=directory --nemesis kill:store', 0);
  });

  it('should empty a file that was renamed before it was synced', async () => {
    const { readAll, faults } = await run(
      'relay/target --param bug=file --nemesis power:store --fail-fast',
      1,
    );
    assert.equal(faults.at(-1).lostBytes[0].node, 'store');
    assert.match(readAll(), /SyntaxError/);
    assert.equal(JSON.parse(read('latest/results.json')).stopped.why, 'store has exited on its own');
  });

  it('should crash a node at a point of its disk that the user names', async () => {
    const { faults } = await run('relay/target --nemesis crash-point:synced-sets.tmp@store', 0);
    assert.ok(faults.some(({ confirmed }) => confirmed));
  });

  it('should catch a parser that expects whole writes, only if TCP splits them', async () => {
    const line = 'relay/target --nemesis none --sim splits=0.3,joins=0.3';
    assert.match((await run(`${line} --param bug=framing --fail-fast`, 1)).readAll(), /SyntaxError/);
    await run(line, 0);
    await run('relay/target --nemesis none --param bug=framing', 0);
  });

  it('should run a service without roles, and flip the bits of its data', async () => {
    await run('journal/target --nemesis power', 0);
    await run('journal/target --nemesis power --variant no-sync', 1);
    const damaged = await run('journal/target --nemesis bit-flip:restart', 1);
    assert.match(JSON.stringify(damaged.faults), /n1: journal at byte/);
  });

  it('should simulate a Node service that an application uses', async () => {
    const line = 'relay/target --param as=uses';
    assert.ok(listConfirmed(await run(`${line} --nemesis statements,power:store`, 0)).has('statements'));
    await run(`${line},bug=directory --nemesis power:store`, 1);
  });

  it('should run an application that uses nothing, also on processes', async () => {
    await run('relay/target --param as=alone --nemesis power', 0);
    await run('relay/target --param as=alone,bug=lazy --nemesis power', 1);
    await runApp(
      '../relay/target --param as=alone --runtime process --nemesis kill --time-limit 2s --rate 20',
      store.path,
      0,
    );
  });

  it('should search, shrink, say what was lost, draw the traffic, and stop a debugger', async () => {
    const flags = '--param bug=directory --nemesis power:store --time-limit 2s --rate 15 --jobs 1';
    assert.match(await command(`explore ./relay/target.ts --runtime sim --runs 20 ${flags}`, 1), /Shrunk to/);
    const repro = realpathSync(join(store.path, 'latest/repro.json'));
    assert.equal(readRepro(repro).scenario.faults.length, 1);
    assert.match(read('latest/report.html'), /It undid the rename of sets.tmp to sets/);
    await command(`replay ${repro} --trace`, 1);
    assert.match(read('latest/trace.jsonl'), /"from":"front-\d","to":"store","message":\{"type":"add"/);
    const { url, ended } = await startDebugging([repro, '--debug'], { cwd: FIXTURES });
    const attached = await Attached.to(url);
    const { file } = await attached.paused();
    attached.detach();
    await ended;
    assert.match(file, /(store|front)\.mjs$/);
  });

  it('should measure coverage, and say that a search without claims leaves out power loss', async () => {
    const flags = `--runs 2 --time-limit 3s --rate 15 --jobs 1 --coverage ${join(store.path, 'lcov.info')}`;
    const said = await command(`explore ./relay/target.ts --runtime sim ${flags}`, 0);
    assert.match(said, /Left out power loss and damaged disks: not claimed/);
    assert.match(read('lcov.info'), /SF:.*front.mjs[^]*SF:.*store.mjs/);
  });

  it('should refuse another program, a volume, and a fault that needs strace, by name', async () => {
    const line = 'test ./relay/target.ts --runtime sim';
    assert.match(await command(`${line} --param as=foreign`, 254), /store: sleep is not a script for Node/);
    assert.match(await command(`${line} --param as=mounted`, 254), /store: system.volumes: only a container/);
    assert.match(
      await command(`${line} --nemesis disk:stuck-sync`, 254),
      /the simulator has disk:slow instead/,
    );
  });
});
