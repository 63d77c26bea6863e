/** `kubernetes(…)` on a real cluster (kubernetes-cluster.ts), which these tests bring up and down. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../../harness/base/polling.ts';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import {
  PLAIN,
  TOOLS,
  apply,
  clusterUp,
  etcdObjects,
  inside,
  kubectl,
  startInside,
  template,
} from './kubernetes-cluster.ts';
import { requirePrograms } from '../../support/programs.ts';
import { skip } from '../../support/skip.ts';

const etcdTarget = (options: object): string => `import { kubernetes } from 'splitbrain';
import etcd from ${JSON.stringify(join(ROOT, 'targets/external/etcd.ts'))};
const { ready, leads } = etcd.system;
const system = kubernetes({ ...${JSON.stringify(options)}, ports: { client: 2379 }, ready, leads });
export default { ...etcd, system };`;

const webTarget = (
  options: object,
): string => `import { defineTarget, kubernetes, op, repeat } from 'splitbrain';
import { uniqueIds } from 'splitbrain/checkers';
const generate = ({ get }) => get('http', '/cgi-bin/id');
export default defineTarget({
  name: 'web',
  system: kubernetes({ ...${JSON.stringify(options)}, ports: { http: 8080 }, ready: generate }),
  client: { generate },
  workloads: [{
    name: 'ids', summary: 'ids differ', operations: { generate: 'returns an id' },
    generator: () => repeat(op('generate')), checkers: [uniqueIds],
  }],
});`;

/** It ignores SIGTERM, and crashes at SIGUSR1. */
const WEB = `mkdir -p /tmp/cgi-bin; cd /tmp/cgi-bin
cat > id << 'END'
#!/bin/sh
printf 'Content-Type: application/json\\r\\n\\r\\n"%s"' $(cat /proc/sys/kernel/random/uuid)
END
chmod +x id
httpd -p 8080 -h /tmp; echo "serving as $HOSTNAME"
trap 'echo "fatal: as asked"; exit 3' USR1; sleep 9999 & wait`;

const podOf = (name: string, namespace: string): object => {
  const { metadata, spec } = template(name, WEB, {}, { automountServiceAccountToken: false });
  return { apiVersion: 'v1', kind: 'Pod', metadata: { ...metadata, name, namespace }, spec };
};

const until = async (what: string, condition: () => boolean | Promise<boolean>): Promise<void> =>
  assert.ok(await eventually(condition, { withinMs: 180_000, everyMs: 500 }), `waited in vain for ${what}`);

const podsOf = async (app: string) =>
  JSON.parse(await kubectl('get', 'pods', `--selector=app=${app}`, '--output=json')).items;

const inPod = (pod, container: string, ...command: string[]): Promise<string> =>
  kubectl('exec', pod.metadata.name, `--container=${container}`, '--', ...command);

/** The chains of splitbrain in these pods. */
async function chainsIn(app: string): Promise<string[]> {
  const rules = [];
  for (const pod of await podsOf(app)) rules.push(await inPod(pod, 'splitbrain-1', 'iptables', '-S'));
  return rules.join('\n').match(/^-N splitbrain.*/gm) ?? [];
}

const forwarders = async (): Promise<number> =>
  (await inside(['ps', '-eo', 'args'])).split('\n').filter((line) => line.includes(' port-forward ')).length;

describe('a system on Kubernetes', () => {
  const scratch = temporaryDirectory();
  const running = new Set<ReturnType<typeof start>>();
  let down: (() => Promise<unknown>) | undefined;
  let runs = 0;

  before(async function () {
    if (process.getuid?.() !== 0 || !existsSync('/sys/fs/cgroup/memory'))
      skip(this, 'the cluster needs root and cgroup v1');
    requirePrograms(this, 'micromamba', 'containerd', 'runc', 'iptables');
    down = await clusterUp();
  });
  afterEach(async () => {
    for (const run of running) run.signal('SIGINT');
    await Promise.all([...running].map(({ ended }) => ended));
  });
  after(async () => {
    await down?.();
    scratch.remove();
  });

  function start(target: string, args: string, faults?: object[]) {
    const base = join(scratch.path, String(runs++));
    writeFileSync(`${base}.ts`, target);
    writeFileSync(`${base}.json`, JSON.stringify(faults ?? []));
    const command = [
      process.execPath,
      join(ROOT, 'harness/cli/splitbrain.js'),
      'test',
      `${base}.ts`,
      '--json',
    ];
    const schedule = faults === undefined ? [] : ['--schedule', `${base}.json`];
    const child = startInside(...command, '--out', base, ...args.split(' '), ...schedule);
    let [stdout, said] = ['', ''];
    child.stdout.on('data', (text) => (stdout += text));
    child.stderr.on('data', (text) => (said += text));
    const run = {
      signal: (name: NodeJS.Signals) => process.kill(-child.pid, name),
      read: (file: string) => (existsSync(join(base, file)) ? readFileSync(join(base, file), 'utf8') : ''),
      log: (node: string) => run.read(`${node.split('-')[0]}/latest/nodes/${node}/node.log`),
      logged: (node: string, text: string) =>
        until(text, () => run.log(node).includes(text) || (!running.has(run) && assert.fail(said))),
      ended: once(child, 'close').then(([code]) => {
        running.delete(run);
        said += run.read('web/latest/harness.log');
        return { code, said, results: stdout === '' ? undefined : JSON.parse(stdout).results };
      }),
    };
    running.add(run);
    return run;
  }

  describe('etcd as a StatefulSet', () => {
    const PLACE = { context: 'c', namespace: 'default', selector: 'app=etcd', partitionImage: TOOLS };
    const etcd = etcdTarget(PLACE);

    before(async () => {
      await apply(...etcdObjects(), podOf('bystander', 'default'));
      await kubectl('rollout', 'status', 'statefulset/etcd', '--timeout=180s');
    });
    after(() => down && kubectl('delete', 'statefulset/etcd', '--wait=false'));

    it('should change no pod if the selector also finds one that is not ready', async () => {
      const wide = etcdTarget({ ...PLACE, selector: 'app', readyTimeoutMs: 10_000 });
      const { code, said } = await start(wide, '--nemesis partition').ended;
      assert.equal(code, 255, said);
      assert.match(said, /bystander was not ready/);
      assert.doesNotMatch(await kubectl('get', 'pods', '--output=json'), /ephemeralContainers/);
    });

    it('should pass under kills and partitions, and touch no other pod', async () => {
      const [bystander] = await podsOf('bystander');
      const run = start(etcd, '--time-limit 45s --rate 20', [
        { family: 'partition', kind: 'leader', start: '2s', lastsMs: '4s' },
        { family: 'kill', kind: 'etcd-1', start: '10s', lastsMs: '1s' },
        { family: 'partition', kind: 'etcd-0>etcd-1', start: '30s', lastsMs: '2s' },
        { family: 'kill', kind: 'leader', start: '38s', lastsMs: '1s' },
      ]);
      const { code, said, results } = await run.ended;
      assert.equal(code, 0, results?.summary ?? said);
      assert.deepEqual(
        results.faults.map(({ family, confirmed, healed }) => [family, confirmed, healed]),
        ['partition', 'kill', 'partition', 'kill'].map((family) => [family, true, true]),
      );
      assert.match(run.log('etcd-1'), /received terminated signal.*"started".*restarting member/s);
      assert.deepEqual(await chainsIn('etcd'), []);
      assert.equal(await forwarders(), 0);
      const [{ metadata, spec }] = await podsOf('bystander');
      assert.deepEqual([metadata.uid, spec], [bystander.metadata.uid, bystander.spec]);
    });

    it('should catch serializable reads, with the containers of the earlier run', async () => {
      const { code, said, results } = await start(
        etcd,
        '--variant serializable --time-limit 90s --rate 50 --fail-fast',
        [{ family: 'partition', kind: 'etcd-0', start: '1s', lastsMs: '90s' }],
      ).ended;
      assert.equal(code, 1, results?.summary ?? said);
      assert.match(JSON.stringify(results.checks), /stale read/);
      for (const { spec } of await podsOf('etcd')) assert.equal(spec.ephemeralContainers.length, 1);
    });
  });

  describe('a Deployment', () => {
    const PLACE = { context: 'c', namespace: 'default', selector: 'app=web', partitionImage: PLAIN };
    const web = webTarget(PLACE);
    const LONG = '--time-limit 10m --rate 5 --concurrency 3';
    const SHORT = '--time-limit 3s --rate 30 --concurrency 3';
    const CUT = { family: 'partition', kind: 'web-n1', start: 0, lastsMs: '10m' };

    before(async () => {
      const spec = { replicas: 3, selector: { matchLabels: { app: 'web' } }, template: template('web', WEB) };
      await apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec });
      await kubectl('rollout', 'status', 'deployment/web', '--timeout=180s');
    });

    async function podAt(run, node: string) {
      const name = [...run.log(node).matchAll(/"pod","name":"(.*?)"/g)].at(-1)[1];
      return (await podsOf('web')).find(({ metadata }) => metadata.name === name);
    }

    const reaches = async (from, to): Promise<boolean> =>
      (await inPod(from, 'web', 'sh', '-c', `nc -w 3 ${to.status.podIP} 9 2>&1 || true`)).includes('refused');

    it('should keep a partition for a replacement, and undo it after Ctrl-C', async () => {
      const before = (await podsOf('web')).map(({ metadata }) => metadata.uid);
      const run = start(web, LONG, [CUT, { family: 'kill', kind: 'web-n1', start: '1s', lastsMs: '1s' }]);
      await run.logged('web-n1', '"fault-undone","fault":"kill');
      const [one, two, three] = await Promise.all([1, 2, 3].map((n) => podAt(run, `web-n${n}`)));
      assert.deepEqual(
        [one, two, three].map(({ metadata }) => before.includes(metadata.uid)),
        [false, true, true],
      );
      assert.deepEqual([await reaches(one, two), await reaches(two, three)], [false, true]);
      assert.match(
        await inPod(one, 'splitbrain-1', 'iptables', '-S'),
        RegExp(`${two.status.podIP}/32 -j DROP`),
      );
      assert.match(
        await inPod(two, 'splitbrain-1', 'iptables', '-S'),
        RegExp(`${one.status.podIP}/32 -j DROP`),
      );
      await run.logged('web-n1', `serving as ${one.metadata.name}`);
      run.signal('SIGINT');
      await run.ended;
      assert.deepEqual(await chainsIn('web'), []);
      assert.equal(await reaches(one, two), true);
    });

    it('should leave the rules of a live run alone, and clean up after SIGKILL', async () => {
      const run = start(web, LONG, [CUT]);
      await run.logged('web-n1', 'fault-begun');
      const second = await start(web, `${SHORT} --nemesis partition`).ended;
      assert.equal(second.code, 254, second.said);
      assert.match(second.said, /another run of splitbrain is testing the pod web-/);
      const chains = await chainsIn('web');
      assert.equal(chains.length, 3);

      // One shell gets no chance to remove its chain. The others notice that their input has ended.
      const [pod] = await podsOf('web');
      await inPod(pod, 'splitbrain-1', 'kill', '-STOP', chains[0].split('-').at(-1));
      run.signal('SIGKILL');
      await run.ended;
      await inPod(pod, 'splitbrain-1', 'kill', '-KILL', chains[0].split('-').at(-1));
      await until('two chains to go', async () => (await chainsIn('web')).length === 1);
      assert.notEqual(await forwarders(), 0);

      const next = await start(web, `${SHORT} --nemesis none`).ended;
      assert.equal(next.code, 0, next.said);
      assert.match(next.said, /cleaned up after an interrupted run: removed its firewall rules in web-/);
      assert.deepEqual([await chainsIn('web'), await forwarders()], [[], 0]);
    });

    it('should cut again when the connection to a pod has broken', async () => {
      const run = start(web, LONG, [CUT]);
      await run.logged('web-n1', 'fault-begun');
      const pod = await podAt(run, 'web-n1');
      const cutBy = async () =>
        /^-A (\S+) .* DROP/m.exec(await inPod(pod, 'splitbrain-1', 'iptables', '-S'))?.[1];
      let first;
      await until('the cut', async () => (first = await cutBy()) !== undefined);
      await inPod(pod, 'splitbrain-1', 'kill', '-KILL', first.split('-').at(-1));
      await until('a new chain', async () => ![first, undefined].includes(await cutBy()));
      run.signal('SIGINT');
      assert.match((await run.ended).said, /A partition was briefly incomplete/);
      assert.deepEqual(await chainsIn('web'), []);
    });

    it('should free a pod whose labels change', async () => {
      const run = start(web, LONG, [CUT]);
      await run.logged('web-n1', 'fault-begun');
      const pod = await podAt(run, 'web-n1');
      const rules = (): Promise<string> => inPod(pod, 'splitbrain-1', 'iptables', '-S');
      await until('the cut', async () => (await rules()).includes('DROP'));
      // The quota keeps the Deployment from replacing the pod.
      await kubectl('create', 'quota', 'full', '--hard=pods=1');
      await kubectl('label', 'pod', pod.metadata.name, 'app=other', '--overwrite');
      await until('the rules to go', async () => !(await rules()).includes('splitbrain'));
      await kubectl('label', 'pod', pod.metadata.name, 'app=web', '--overwrite');
      await until('the cut to return', async () => (await rules()).includes('DROP'));
      await kubectl('delete', 'quota', 'full');
      run.signal('SIGINT');
      assert.match((await run.ended).said, /web-n1 disappeared.*labels changed/);
    });

    it('should fail a run in which a container crashes', async () => {
      const run = start(web, '--time-limit 20s --rate 5 --concurrency 3 --nemesis none');
      await until('an operation', () => run.read('web/latest/history.jsonl').includes('"ok"'));
      await inPod(await podAt(run, 'web-n2'), 'web', 'kill', '-USR1', '1');
      const { code, said, results } = await run.ended;
      assert.equal(code, 1, said);
      assert.match(JSON.stringify(results.checks), /web-n2.*exit code 3: fatal: as asked/);
    });

    async function refusal(options: object, nemesis: string): Promise<string> {
      const { code, said } = await start(webTarget({ ...PLACE, ...options }), `${SHORT} --nemesis ${nemesis}`)
        .ended;
      assert.equal(code, 254, said);
      return said;
    }

    it('should refuse partitions where no probe arrives, as under a NetworkPolicy', async () => {
      const [from, to] = await podsOf('web');
      const rule = ['OUTPUT', '-d', to.status.podIP, '-j', 'DROP'];
      await inPod(from, 'splitbrain-1', 'iptables', '-A', ...rule);
      const said = await refusal({}, 'partition');
      await inPod(from, 'splitbrain-1', 'iptables', '-D', ...rule);
      assert.match(said, /no packet from web-n1 arrived at web-n2.*NetworkPolicy/);
      assert.deepEqual(await chainsIn('web'), []);
    });

    it('should ask only for the rights that the faults need', async () => {
      const account = await kubectl('create', 'token', 'default');
      await kubectl('config', 'set-credentials', 'reader', `--token=${account}`);
      await kubectl('config', 'set-context', 'reader', '--cluster=c', '--user=reader');
      assert.match(await refusal({ context: 'reader' }, 'none'), /may not list pods, watch pods/);
      const group = { apiVersion: 'rbac.authorization.k8s.io/v1', metadata: { name: 'reader' } };
      const rules = [
        { apiGroups: [''], resources: ['pods', 'pods/log'], verbs: ['get', 'list', 'watch'] },
        { apiGroups: [''], resources: ['pods/portforward'], verbs: ['create'] },
      ];
      const subjects = [{ kind: 'ServiceAccount', name: 'default', namespace: 'default' }];
      await apply(
        { ...group, kind: 'Role', rules },
        {
          ...group,
          kind: 'RoleBinding',
          subjects,
          roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'reader' },
        },
      );
      assert.match(
        await refusal({ context: 'reader' }, 'kill,partition'),
        /may not update pods\/ephemeralcontainers, create pods\/exec, delete pods\./,
      );
      const { code, said } = await start(
        webTarget({ ...PLACE, context: 'reader' }),
        `${SHORT} --nemesis none`,
      ).ended;
      assert.equal(code, 0, said);

      // The rights in the guide are enough: kubectl does without `get` on the subresources.
      const more = [
        { apiGroups: [''], resources: ['pods'], verbs: ['delete'] },
        { apiGroups: [''], resources: ['pods/ephemeralcontainers'], verbs: ['update'] },
        { apiGroups: [''], resources: ['pods/exec'], verbs: ['create'] },
      ];
      await apply({ ...group, kind: 'Role', rules: [...rules, ...more] });
      const kill = { family: 'kill', kind: 'web-n1', start: '1s', lastsMs: '1s' };
      const run = start(webTarget({ ...PLACE, context: 'reader' }), '--time-limit 45s --rate 5', [CUT, kill]);
      await run.logged('web-n1', '"fault-undone","fault":"kill');
      const pod = await podAt(run, 'web-n1');
      assert.match(await inPod(pod, 'splitbrain-1', 'iptables', '-S'), /DROP/);

      // A port that can no longer be forwarded is not the system's fault.
      await apply({ ...group, kind: 'Role', rules: [rules[0], ...more] });
      await kubectl('delete', 'pod', pod.metadata.name, '--grace-period=1');
      const lost = await run.ended;
      assert.equal(lost.code, 255, lost.said);
      assert.match(lost.said, /kubectl cannot forward ports to the pod web-.*forbidden/);
    });

    it('should refuse partitions that Pod Security or the image rules out', async () => {
      const level = 'pod-security.kubernetes.io/enforce';
      await apply({
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name: 'strict', labels: { [level]: 'baseline' } },
      });
      await kubectl('--namespace=strict', 'wait', '--for=create', 'serviceaccount/default');
      const pods = ['a', 'b'].map((name) => podOf(name, 'strict'));
      await apply(...pods);
      const place = { namespace: 'strict', selector: 'app in (a, b)' };
      assert.match(await refusal(place, 'kill'), /no StatefulSet or Deployment would recreate the pod a/);
      assert.match(await refusal(place, 'partition'), /PodSecurity "baseline.*level privileged/);
      await kubectl('label', 'namespace', 'strict', `${level}-`);
      const unfit = await refusal({ ...place, partitionImage: 'localhost/pause:1' }, 'partition');
      assert.match(unfit, /localhost\/pause:1 does not run in the pod a .*has no iptables/);
      const absent = await refusal({ ...place, partitionImage: 'localhost/absent:1' }, 'partition');
      assert.match(absent, /localhost\/absent:1 does not run in the pod a .*Image/);
      assert.doesNotMatch(
        await kubectl('--namespace=strict', 'get', 'pod/b', '--output=json'),
        /ephemeralContainers/,
      );
    });
  });
});
