/** `kubernetes(…)` with a mock of kubectl. The test plays the controller, and the programs in the pods. */
import assert from 'node:assert/strict';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { eventually } from '../../../../harness/base/polling.ts';
import { allLinks } from '../../../../harness/cluster/cluster.ts';
import { probeLinks } from '../../../../harness/cluster/probe.ts';
import { kubernetes } from '../../../../harness/index.ts';
import { kubernetesRuntime } from '../../../../harness/external/kubernetes/runtime.ts';
import { SYSTEM } from '../../../../harness/external/shape.ts';
import { MockKubectl } from '../../../fixtures/mock-kubectl.ts';
import { listening, release } from '../../../fixtures/external/loopback.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

/** The shell of an `exec` only notes its orders. Its counts grow for the rules in the file `arriving`. */
const SCRIPT = `#!/bin/sh
cd "\${0%/*}"
[ "$1 $2" = '--context=staging --namespace=tests' ] || exit 9
shift 2
echo "$1 $2" >> calls
case "$*" in
  'config view'*) echo https://gateway.invalid/clusters/7 ;;
  config*) echo staging ;;
  auth*) if [ -e "denied.$3" ]; then echo no; exit 1; fi; echo yes ;;
  get*--watch*) exec tail -n +1 -f events ;;
  get*) cat pods ;;
  delete*) cat > deletion.new; mv deletion.new deletion ;;
  logs*--since-time*) cat "rest.$2" ;;
  logs*--follow) cat "log.$2" || exec sleep 600 ;;
  port-forward*) pod=\${2#pod/}; echo $$ > "forwarder.$pod"
    echo "Forwarding from $(cat "address.$pod") -> 80"; exec sleep 600 ;;
  exec*) n=0; while read -r order; do
    echo "$2 $order" >> orders
    [ "$order" = count ] && n=$((n + 1)) && sed "s/PACKETS/$n/" arriving
    echo '= 0'
  done ;;
esac
`;

const OPTIONS = {
  context: 'staging',
  namespace: 'tests',
  selector: 'app=web',
  ports: { http: 80 },
  partitionImage: 'tools',
  ready: ({ get }) => get('http', '/'),
};

const RUNS = { restartCount: 0, state: { running: {} } };

function podOf(name: string, host: number, { kind = 'ReplicaSet', spec = {}, status = RUNS } = {}) {
  const ownerReferences = [{ kind, name: 'web-5d4', controller: true }];
  return {
    metadata: { name, uid: `uid-${host}`, labels: { 'pod-template-hash': '5d4' }, ownerReferences },
    spec: { containers: [{ name: 'web' }], ephemeralContainers: [{ name: 'splitbrain-1' }], ...spec },
    status: {
      podIPs: [{ ip: `192.0.2.${host}` }],
      containerStatuses: [{ name: 'web', ...status }],
      ephemeralContainerStatuses: [{ name: 'splitbrain-1', ...RUNS }],
    },
  };
}

const until = async (condition: () => boolean | Promise<boolean>): Promise<void> =>
  assert.ok(await eventually(condition, { withinMs: 30_000, everyMs: 10 }), String(condition));

describe('a system on Kubernetes, with a mock of kubectl', () => {
  const { PATH } = process.env;
  let scratch, mock, cluster;
  const read = (file: string): string =>
    existsSync(join(scratch.path, file)) ? readFileSync(join(scratch.path, file), 'utf8') : '';

  beforeEach(() => {
    scratch = temporaryDirectory();
    mock = new MockKubectl(join(scratch.path, 'bin'), SCRIPT);
    process.env.PATH = mock.path;
    mock.write('events', '');
  });
  afterEach(async () => {
    await cluster?.stop();
    cluster = undefined;
    process.env.PATH = PATH;
    await release();
    scratch.remove();
  });

  function runtimeOn(items: object[], options = {}) {
    mock.write('pods', JSON.stringify({ items }));
    return kubernetesRuntime(kubernetes({ ...OPTIONS, ...options }));
  }

  /** The program of a pod answers with the pod's name. */
  async function serve({ metadata: { name } }): Promise<void> {
    const server = createServer((_, response) =>
      response.setHeader('connection', 'close').end(JSON.stringify(name)),
    );
    mock.write(`address.${name}`, await listening(server));
  }

  async function startOn(pods: object[], ...abilities: string[]): Promise<void> {
    for (const pod of pods) await serve(pod);
    mock.write(
      'arriving',
      [1, 2, 3, 4].map((n) => `-A c -s 192.0.2.${n}/32 -c PACKETS 0 -j RETURN\n`).join(''),
    );
    const runtime = await runtimeOn(pods);
    const plan = { runId: `kubernetes-test-${process.pid}`, nodes: runtime.nodes, directory: scratch.path };
    cluster = runtime.create({ ...plan, abilities: new Set(abilities), progress: () => undefined });
    await cluster.start();
  }

  const tell = (type: string, object: object): void =>
    appendFileSync(join(scratch.path, 'bin/events'), `${JSON.stringify({ type, object })}\n`);
  const answerOf = (node: string) =>
    cluster.system
      .access(node, 5000)
      .get('http', '/')
      .catch(() => 'nobody');

  it('should refuse a description that could strike the wrong pods', () => {
    const findProgramBug = (options) =>
      SYSTEM.safeParse(kubernetes({ ...OPTIONS, ...options })).error?.issues[0].path[0];
    assert.equal(findProgramBug({}), undefined);
    for (const field of ['context', 'namespace', 'selector', 'ready'])
      for (const value of [undefined, '', ' ']) assert.equal(findProgramBug({ [field]: value }), field);
    assert.equal(findProgramBug({ namespace: '../other' }), 'namespace');
  });

  it('should name the nodes, and offer only the faults that their pods can suffer', async () => {
    const set = ['db-10', 'db-2'].map((name, host) => podOf(name, host, { kind: 'StatefulSet' }));
    assert.partialDeepStrictEqual(await runtimeOn([...set, podOf('web-5d4-x', 3)]), {
      nodes: ['db-2', 'db-10', 'web-n1'],
      nemesis: 'partition,kill',
    });
    const unfit = await runtimeOn([podOf('once', 1, { kind: 'Job', spec: { hostNetwork: true } })]);
    assert.equal(unfit.nemesis, 'none');
    assert.match(`${unfit.lacks.cut}; ${unfit.lacks.kill}`, /once has hostNetwork.*recreate the pod once/);
    assert.match((await runtimeOn(set, { partitionImage: undefined })).lacks.cut, /partitionImage/);
    await assert.rejects(runtimeOn([]), /no pod with app=web runs in the namespace tests/);
  });

  it('should refuse a missing right only if a fault needs it', async () => {
    mock.write('denied.delete', '');
    await assert.rejects(startOn([podOf('a', 1)], 'kill'), {
      name: 'UsageError',
      message: /may not delete pods\./,
    });
    await cluster.stop();
    await startOn([podOf('a', 1)]);
    assert.equal(await answerOf('web-n1'), 'a');
  });

  it('should delete a pod by uid, and give its address and its partition to the replacement', async () => {
    const [pods, next] = [['a', 'b', 'c'].map((name, n) => podOf(name, n + 1)), podOf('d', 4)];
    await startOn(pods, 'cut', 'kill');
    const address = cluster.endpoint('web-n1');
    await cluster.links.cut(allLinks(cluster.nodes).filter(({ from, to }) => [from, to].includes('web-n1')));
    assert.match(read('bin/orders'), /^a change iptables -A 192.0.2.2 DROP -A 192.0.2.3 DROP -D/m);

    let isDead = false;
    const killed = cluster.kill('web-n1').then(() => (isDead = true));
    await until(() => read('bin/deletion') !== '');
    assert.ok(mock.calls.includes('delete --raw=/clusters/7/api/v1/namespaces/tests/pods/a'));
    assert.deepEqual(JSON.parse(read('bin/deletion')).preconditions, { uid: 'uid-1' });
    await serve(next);
    tell('ADDED', next);
    await until(() => cluster.notes.some((note) => note.includes('no fault was injected into them: d')));
    assert.equal(isDead, false);
    tell('DELETED', pods[0]);
    await killed;
    await cluster.restart('web-n1');
    assert.deepEqual([cluster.endpoint('web-n1'), await answerOf('web-n1')], [address, 'd']);
    assert.match(read('bin/orders'), /^d change iptables -A 192.0.2.2 DROP -A 192.0.2.3 DROP$/m);
    assert.match(read('bin/orders'), /^b change iptables -A 192.0.2.4 DROP -D 192.0.2.1 DROP$/m);
    assert.match(cluster.notes.join(), /was briefly incomplete/);
    assert.doesNotMatch(cluster.notes.join(), /no fault was injected|disappeared/);

    mock.write(
      'arriving',
      '-A c -s 192.0.2.4/32 -c PACKETS 0 -j DROP\n-A c -s 192.0.2.3/32 -c PACKETS 0 -j RETURN\n',
    );
    const links = ['web-n1', 'web-n3'].map((from) => ({ from, to: 'web-n2' }));
    assert.deepEqual(await probeLinks(cluster, links, 0), ['silent', 'heard']);
    await cluster.stop();
    assert.deepEqual(
      read('bin/orders')
        .match(/\w(?= close)/g)
        .sort(),
      ['b', 'c', 'd'],
    );
    assert.equal(mock.calls.filter((call) => call.startsWith('exec')).length, 4);
  });

  it('should outlive a forwarding kubectl, resume logs, and record a crash', async () => {
    const lines = (...seconds) =>
      seconds.map((n) => `2030-01-01T00:00:0${n}.000000000Z line ${n}\n`).join('');
    for (const pod of ['a', 'b']) mock.write(`log.${pod}`, lines(1, 2));
    mock.write('rest.a', lines(2, 3));
    mock.write('rest.b', lines(4));
    await startOn([podOf('a', 1, { status: { ...RUNS, restartCount: 5 } }), podOf('b', 2)]);
    const forwarder = read('bin/forwarder.a');
    process.kill(Number(forwarder) || assert.fail('no kubectl forwards'));
    await until(async () => (await answerOf('web-n1')) === 'a' && read('bin/forwarder.a') !== forwarder);
    const logOf = (node: string): string => read(`nodes/${node}/node.log`);
    await until(() => logOf('web-n1').includes('line 3') && logOf('web-n2').includes('line 4'));
    assert.deepEqual(logOf('web-n1').match(/line \d/g), ['line 1', 'line 2', 'line 3']);
    assert.match(cluster.notes.join('\n'), /^The log of web-n2 may lack lines.*$/);

    const lastState = { terminated: { exitCode: 137, reason: 'OOMKilled' } };
    for (const status of [{ state: lastState }, { state: { waiting: {} } }, { restartCount: 1 }])
      tell('MODIFIED', podOf('b', 2, { status: { ...RUNS, lastState, ...status } }));
    tell('DELETED', podOf('b', 2));
    await until(() => cluster.notes.join().includes('web-n2 disappeared'));
    assert.deepEqual(logOf('web-n2').match(/"error".*?OOMKilled/g), [
      '"error","event":"ended","ending":"exit code 137: OOMKilled',
    ]);
    assert.doesNotMatch(logOf('web-n1'), /"error"/);

    // The pod's labels match again.
    tell('ADDED', podOf('b', 2, { status: { ...RUNS, restartCount: 2, lastState } }));
    await until(() => logOf('web-n2').match(/"error"/g).length === 2);
  });
});
