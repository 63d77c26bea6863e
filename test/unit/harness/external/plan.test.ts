/** Mistakes in the description of a system, and faults that it cannot suffer, are refused before anything starts. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import { planTest } from '../../../../harness/plan/test.ts';
import { launchOf } from '../../../../harness/external/launch.ts';
import { splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';

const OPTIONS = { interval: '3s', concurrency: '2', timeLimit: '1s', operationTimeout: '1s' };
const IMAGE = "service({ image: 'db', ports: ['client'] })";
const WITH_LEADER = "service({ image: 'db', ports: ['client'], leads: () => true })";
const BOTH = "service({ image: 'db', command: 'sh', ports: { client: 1 } })";
const NODES = "nodes: { a: { client: 'a.invalid:1' } }";
const KILL = 'faults: { kill: { do() {}, undo() {} } }';

describe('plan for an outside system', () => {
  const directory = temporaryDirectory();
  let files = 0;
  after(() => directory.remove());

  function fileOf(system: string): string {
    const file = join(directory.path, `target-${files++}.ts`);
    const imports = "import { defineTarget, running, service } from 'splitbrain';\n";
    const workloads = "import { register } from 'splitbrain/workloads';\n";
    const target = `export default defineTarget({ name: 'db', workloads: [register], system: ${system} });`;
    writeFileSync(file, imports + workloads + target);
    return file;
  }
  async function planOf(system, options = {}) {
    const subject = await loadSubject(fileOf(system), options);
    const { runtime, requestFaults, nodes } = planTest(subject, { ...OPTIONS, ...options });
    return { runtime: runtime.name, nemesis: requestFaults('1').nemesis, nodes };
  }

  for (const [system, runtime, nemesis, nodes] of [
    [IMAGE, 'docker', 'partition,kill,pause', ['n1', 'n2', 'n3']],
    ["service({ command: 'sh', ports: ['client'] })", 'process', 'partition,kill,pause', ['n1', 'n2', 'n3']],
    [`running({ ${NODES} })`, 'running', 'none', ['a']],
    [`running({ ${NODES}, ${KILL}, ready() {} })`, 'running', 'kill', ['a']],
  ]) {
    it(`should run ${system} on ${runtime} under ${nemesis}`, async () => {
      assert.partialDeepStrictEqual(await planOf(system), { runtime, nemesis, nodes });
    });
  }

  it('should advise Docker only for faults that the system gets there', async () => {
    const clocked = BOTH.replace('image', 'clock: () => 0, image');
    for (const system of [BOTH, clocked]) {
      const subjects = ['process', 'docker'].map((runtime) => loadSubject(fileOf(system), { runtime }));
      const [local, docker] = (await Promise.all(subjects)).map(({ runtime }) => runtime);
      const advised = Object.keys(local.lacks).filter((name) =>
        local.lacks[name].includes('--runtime docker'),
      );
      for (const ability of advised) assert.ok(docker.abilities.has(ability), ability);
      assert.equal(advised.includes('clock'), system === clocked);
    }
  });

  it('should plan no fault for a lone node that needs a second one', async () => {
    const subject = await loadSubject(fileOf(WITH_LEADER), {});
    const listKinds = (nodes) =>
      planTest(subject, { ...OPTIONS, nodes, timeLimit: '5m', nemesis: 'pause,scenario' })
        .createScenario('1')
        .faults.map(({ plan }) => plan.kind);
    for (const kind of ['past-lease', 'flapping-link', 'split-vote-storm'])
      assert.deepEqual([listKinds('1').includes(kind), listKinds('2').includes(kind)], [false, true], kind);
    assert.ok(listKinds('1').includes('rolling-restart'));
  });

  it('should search faults of the leader only if the system can name one, or the user names them', async () => {
    const listKinds = async (system, nemesis) => {
      const subject = await loadSubject(fileOf(system), {});
      return planSearch(subject, { nodes: '3', nemesis }).space.parts[0].kinds;
    };
    const always = ['one', 'minority', 'majority', 'all'];
    assert.deepEqual(await listKinds(IMAGE, 'pause'), always);
    assert.deepEqual(await listKinds(WITH_LEADER, 'pause'), [...always, 'leader', 'past-lease']);
    assert.deepEqual(await listKinds(IMAGE, 'pause:leader'), ['leader']);
  });

  it('should grant a fault by target and runtime together', async () => {
    assert.equal((await planOf(BOTH, { nemesis: 'memory' })).runtime, 'docker');
    await assert.rejects(
      planOf(BOTH, { nemesis: 'memory', runtime: 'process' }),
      /process runtime cannot inject this fault to db/,
    );
  });

  for (const [system, options, message] of [
    [
      IMAGE,
      { nemesis: 'crash-point:any' },
      /crash-point:any: .* cannot inject this fault to db .*use crash-point:at-sync.*it supports .*partition, kill/,
    ],
    [IMAGE, { nemesis: 'power:then-others' }, /--nemesis power:then-others: .*lacks: .*crash-point/],
    [IMAGE, { nemesis: 'clock' }, /--nemesis clock: .*lacks: clock; .*clock/],
    [IMAGE, { nemesis: 'membership' }, /db does not define how to add and remove nodes \(`members`/],
    [BOTH, { runtime: 'sim' }, /--runtime sim: .* can be simulated; use --runtime docker or process/],
    [IMAGE, { runtime: 'process' }, /without a `command`; use --runtime docker or vm$/],
    [`running({ ${NODES} })`, { nemesis: 'kill' }, /define faults.kill in running\(\)/],
    [`running({ ${NODES} })`, { nodes: '3' }, /--nodes: .* has the nodes a;/],
    [`running({ ${NODES}, ${KILL} })`, {}, /system.ready: .*confirm that a node was killed/],
    [`running({ ${NODES}, faults: { partition: { do() {}, undo() {} } } })`, {}, /faults.partition.carries/],
    ["running({ nodes: { a: { client: 'http://a.invalid:1' } } })", {}, /nodes.a.client: expected host:port/],
    ["running({ nodes: { '../a': { client: 'a.invalid:1' } } })", {}, /system.nodes: expected names/],
    ["service({ ports: ['client'] })", {}, /expected an image, a command, or both/],
    ["service({ image: 'db', ports: [6379] })", {}, /system.ports: expected port names/],
    ["service({ image: 'db', ports: ['client'], redy() {} })", {}, /no option "redy".*did you mean.*ready/],
    [`${IMAGE}, claim: []`, {}, /no option "claim" \(did you mean claims/],
    [
      `${IMAGE}, client: { read() {}, write() {} }`,
      {},
      /register needs a function "cas".*there are read, write/,
    ],
    ["{ image: 'db' }", {}, /expected the result of service/],
    [`${IMAGE}, nodeModule: import.meta.url`, {}, /either a nodeModule or a system/],
  ]) {
    it(`should refuse with ${message}`, async () => {
      await assert.rejects(planOf(system, options), { name: 'UsageError', message });
    });
  }

  it('should refuse the commands that simulate, and list the faults that are left', async () => {
    const file = fileOf(BOTH);
    const { code, stderr } = await splitbrain(['cap', file], { cwd: directory.path });
    assert.equal(code, 254);
    assert.match(stderr, /cap needs a program .* db is an external system/);
    const { stdout } = await splitbrain(['faults', file]);
    assert.match(stdout, /docker +process +vm\n +partition/);
    assert.doesNotMatch(stdout, /slow-node/);
    assert.match(stdout, /clients: drop, delay, cut, twice +emulated +emulated/);
  });

  it('should name the field and the node of a wrong argument', () => {
    const node = { id: 'n2', index: 1, listen: { client: 'a:1' }, reach: {}, nodes: [] };
    assert.deepEqual(launchOf({ args: ({ listen, index }) => [listen.client, index] }, node).args, [
      'a:1',
      '1',
    ]);
    assert.throws(
      () => launchOf({ args: ({ listen }) => [listen.peer] }, node),
      /args of n2: .*no port "peer"/,
    );
    assert.throws(
      () => launchOf({ env: { TOKEN: undefined } }, node),
      /system.env.TOKEN of n2: expected a string/,
    );
    assert.throws(() => launchOf({ files: { '../x': '' } }, node), /system.files of n2/);
  });
});
