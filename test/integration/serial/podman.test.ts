/**
 * Podman in place of Docker, as root and as an ordinary user, from an empty storage to an empty storage. Each case
 * builds on the cases before it. Podman's own command tells what is left, and not the code under test.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { confirmedFamilies } from '../../../harness/store/results.ts';
import { ROOT } from '../../support/e2e/cli.ts';
import { PROGRAMS, type PodmanMachine, startPodmanMachine } from '../../support/e2e/podman-machine.ts';
import { requirePrograms, skipUnlessRequired } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

/** The first block of code on the page that has these words. */
function readBlock(page: string, words: string): string {
  const blocks = readFileSync(join(ROOT, page), 'utf8').matchAll(/^```\w+\n(.*?)^```/gms);
  return [...blocks].map(([, code]) => code).find((code) => code.includes(words)) ?? assert.fail(words);
}

const write = (file: string, content: string): string => `cat > ${file} <<'END'\n${content}\nEND`;

/** The target's invariant holds only if Redis keeps its data over kills. */
const COMPOSE = `
services:
  db:
    build: .
    command: redis-server --protected-mode no --dir /data --appendonly yes --appendfsync always
    volumes: ['data:/data']
    expose: [6379]
    tty: true
  web:
    build: .
    command: node /server.mjs
    environment: { DB_HOST: db, DB_PORT: 6379, HOST: 0.0.0.0, PORT: 8080, COMMAND: HSET }
    expose: [8080]
    depends_on: [db]
volumes: { data: }`;

/** The README's etcd, and an application whose Compose file builds its image. */
const PROJECT = [
  `mkdir node_modules app; echo '{"type":"module"}' > package.json`,
  'ln -s ../../splitbrain ../../splitbrain/node_modules/fast-check node_modules',
  write('etcd.ts', readBlock('README.md', '// etcd.ts')),
  'cp ../splitbrain/test/fixtures/external/app/server.{ts,mjs} app',
  write('app/compose.yml', COMPOSE),
].join('\n');

const dockerfile = (base: string): string => `FROM ${base}
RUN apt-get update && apt-get install -y --no-install-recommends redis-server
COPY server.mjs /`;

const LIST = `
podman ps --all --external --format 'container {{.Names}}'
podman network ls --format 'network {{.Name}}' | grep -vx 'network podman'
podman volume ls --format 'volume {{.Name}}'`;
const NO_CGROUPS = /rootless engine cannot pause or limit containers/;

describe('Podman', () => {
  let machine: PodmanMachine | undefined;
  before(async function () {
    requirePrograms(this, ...PROGRAMS);
    if (process.getuid?.() !== 0) skipUnlessRequired(this, 'only root can make a machine of namespaces');
    machine = await startPodmanMachine();
  });
  after(() => machine?.remove());

  for (const user of ['root', 'tester'] as const)
    describe(user === 'root' ? 'as root' : 'as an ordinary user', () => {
      // The machine has no systemd, so the ordinary user gets no cgroups.
      const canPause = user === 'root';
      const faults = ['kill', 'partition', ...(canPause ? ['pause'] : [])];
      const read = (file: string): string => readFileSync(join(machine.path, user, file), 'utf8');

      async function run(script: string, expectedCode = 0): Promise<string> {
        const { code, output } = await machine.run(user, script);
        assert.equal(code, expectedCode, output);
        return output;
      }

      /** Returns the output of a test that has passed under all `faults`, and has left nothing behind. */
      async function pass(words: string): Promise<string> {
        const output = await run(`splitbrain test ${words} --interval 1s --seed 1`);
        const results = JSON.parse(read('store/latest/results.json'));
        assert.deepEqual(confirmedFamilies(results.faults).toSorted(), faults, output);
        assert.equal(await run(LIST), '');
        return output;
      }

      before(() =>
        run(PROJECT + (canPause ? '' : `\n${readBlock('docs/reference/docker.md', 'storage.conf')}`)),
      );

      it('should name the command that starts the service, and then find its socket', async () => {
        const refusal = await run('splitbrain test raft --runtime docker', 255);
        const [, command] = /start Podman's service with `(.*?)`/.exec(refusal) ?? assert.fail(refusal);
        await run(`exec > service.log 2>&1; ${command}`);
        await until(async () => (await machine.run(user, 'podman --remote version')).code === 0);
        assert.match(await run('splitbrain doctor'), /^ok +Docker engine .*\/podman\/podman\.sock/m);
      });

      it('should build the base image, and say whether containers can be paused', async () => {
        const output = await run('splitbrain doctor --fix');
        assert.match(output, /^ok +Packet filters/m);
        assert.equal(NO_CGROUPS.test(output), !canPause, output);
        assert.doesNotMatch(output, /vfs/);
      });

      it('should remove what a killed run has left, and test a node program with the default faults', async () => {
        await run(`
          splitbrain test raft --runtime docker --nodes 1 --nemesis none --time-limit 10m --out killed &
          until [ -s killed/raft/latest/history.jsonl ]; do kill -0 $! || exit; sleep 0.1; done
          kill -KILL $!`);
        assert.match(await run(LIST), /^container .*^network .*^volume /ms);
        const output = await pass('raft --runtime docker --nodes 3 --time-limit 10s');
        assert.equal(NO_CGROUPS.test(output.replaceAll(/\s+/g, ' ')), !canPause, output);
      });

      if (!canPause)
        it('should refuse a pause that the user asks for', async () => {
          const output = await run('splitbrain test raft --runtime docker --nodes 1 --nemesis pause', 254);
          assert.match(output, /The fault pause cannot be tested: a rootless engine/);
          assert.equal(await run(LIST), '');
        });

      it("should build an image of Debian's packages, and test the README's etcd", async () => {
        const nemesis = faults.map((fault) => `${fault}:one`).join();
        await pass(`./etcd.ts --nemesis ${nemesis} --time-limit 12s`);
      });

      it('should build the image of a Compose file, and test the application', async () => {
        const base = await run('podman images --format {{.Repository}}:{{.Tag}} splitbrain-node');
        await run(write('app/Dockerfile', dockerfile(base.trim())));
        await pass(`./app/server.ts --param composed=true --nemesis ${faults.join()} --time-limit 10s`);
        // A terminal echoes its input, and the program must get none.
        assert.doesNotMatch(read('store/latest/nodes/db/node.log'), /stdout/);
        assert.match(read('store/latest/nodes/db/node.log'), /Ready to accept connections/);
      });

      it('should remove the images', async () => {
        await run('splitbrain clean');
        assert.equal(await run('podman images --all --quiet'), '');
      });
    });
});
