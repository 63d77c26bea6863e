/** Signals and the clean-up reach all processes of a node, however they have left their parent, and no others. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { isAlive, markOf } from '../../../harness/platform/owner.ts';
import { findProcess, listByPs } from '../../../harness/platform/process-table.ts';
import { membersOf } from '../../../harness/platform/process/group.ts';
import { reapMarked, RunMarks } from '../../../harness/platform/process/marks.ts';
import { NodeProcess } from '../../../harness/platform/process/node-process.ts';
import { requirePrograms } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const SLEEP = `sh -c 'echo $$; exec sleep 600'`;
/** Each descendant keeps only one tie to the node. */
const TIES = {
  parent: `env -i setsid ${SLEEP} 3>&- &`,
  'process group': `(env -i ${SLEEP} 3>&- &);`,
  variable: `(setsid ${SLEEP} 3>&- &);`,
  'open file': `(env -i setsid ${SLEEP} &);`,
};

describe('the processes of a node', () => {
  const incarnations: NodeProcess[] = [];
  let marks: RunMarks;

  before(function () {
    requirePrograms(this, 'setsid', 'ps');
    marks = new RunMarks(`group-${process.pid}`);
  });
  afterEach(async () => {
    await Promise.all(incarnations.splice(0).map((incarnation) => incarnation.kill()));
    marks.remove();
  });

  /** The first process ends when its input does. */
  async function start(script: string, node = 'n1') {
    const args = ['-c', `${script} read line`];
    const incarnation = new NodeProcess({
      node,
      command: 'sh',
      args,
      env: process.env,
      stdio: ['pipe', 'pipe', 'ignore'],
      marks,
    });
    incarnations.push(incarnation);
    const pid = Number(String(await once(incarnation.pipes.stdout, 'data')));
    await until(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8').startsWith('sleep'));
    return { incarnation, pid, mark: markOf(pid) };
  }

  for (const [tie, script] of Object.entries(TIES)) {
    it(`should pause and kill a descendant that is known by its ${tie}`, async () => {
      const { incarnation, pid, mark } = await start(script);
      const other = await start(script, 'n2');
      await incarnation.pause();
      assert.deepEqual([incarnation.state(), findProcess(pid).state], ['paused', 'paused']);
      process.kill(pid, 'SIGCONT');
      assert.equal(incarnation.state(), 'running');
      await incarnation.kill();
      assert.deepEqual(
        [incarnation.state(), isAlive(mark), findProcess(other.pid).state],
        ['down', false, 'running'],
      );
    });
  }

  it('should end a daemon with the first process', async () => {
    const { incarnation, mark } = await start(TIES['open file']);
    incarnation.pipes.stdin.end();
    await incarnation.ended;
    assert.deepEqual([incarnation.leftOthers, incarnation.wasKilled, isAlive(mark)], [true, false, false]);
  });

  it('should find descendants by ps', async () => {
    const { incarnation, pid } = await start(TIES.variable);
    assert.ok(
      [incarnation.pid, pid].every((one) =>
        incarnation.members(listByPs()).some((member) => member.pid === one),
      ),
    );
    assert.deepEqual(membersOf({ leader: `${incarnation.pid}@0`, tag: undefined }, listByPs()), []);
  });

  it('should reap the processes and files of a dead harness, but no process that only has the same id', async () => {
    const [own, stranger] = [await start(TIES.variable), await start(TIES.variable, 'n2')];
    const directory = marks.privateDirectory();
    const file = directory.replace(/files$/, 'json');
    const { nodes, tags } = JSON.parse(readFileSync(file, 'utf8'));
    const record = {
      owner: '1@gone',
      nodes: { ...nodes, n2: `${stranger.incarnation.pid}@0` },
      tags: { n1: tags.n1 },
    };
    writeFileSync(file, JSON.stringify(record));
    reapMarked();
    await until(() => !isAlive(own.mark));
    assert.deepEqual([existsSync(directory), stranger.incarnation.state()], [false, 'running']);
  });
});
