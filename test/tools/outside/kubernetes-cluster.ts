/**
 * A real Kubernetes of one node, from the scripts in `../shared/kubernetes`, which are not part of this project. This
 * file adds what a StatefulSet needs: DNS and volumes. Everything runs in the cluster's own namespaces, with its own
 * kubeconfig, so no other cluster can be reached. It needs root. `KUBE_DIR` keeps the programs between runs.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { eventually } from '../../../harness/base/polling.ts';
import { ROOT } from '../../support/e2e/cli.ts';

export const SCRIPTS = join(ROOT, '../shared/kubernetes');
export const HOME = process.env.KUBE_DIR ?? join(tmpdir(), 'splitbrain-kubernetes-tests');
/** Busybox and iptables. */
export const PLAIN = 'localhost/plain:1';
/** The same with iptables-restore. */
export const TOOLS = 'localhost/tools:1';
const NODE_IP = '10.88.0.1';
const env = { ...process.env, KUBE_DIR: HOME };

const run = promisify(execFile);

/**
 * Starts a command in the cluster's namespaces, as a process group of its own. It gets its own temporary directory:
 * splitbrain cannot see the processes outside, and would clean up after their runs as if they were dead.
 */
export function startInside(...command: string[]): ChildProcess {
  const temporary = join(HOME, 's/tmp');
  mkdirSync(temporary, { recursive: true });
  return spawn(join(SCRIPTS, 'in.sh'), ['env', `TMPDIR=${temporary}`, ...command], {
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
}

export async function inside(command: string[], input = ''): Promise<string> {
  const running = run(join(SCRIPTS, 'in.sh'), command, { env, timeout: 200_000 });
  running.child.stdin.on('error', () => undefined).end(input);
  return (await running).stdout.trim();
}

export const kubectl = (...args: string[]): Promise<string> => inside(['kubectl', '--context=c', ...args]);

export async function apply(...items: object[]): Promise<void> {
  const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  await inside(['kubectl', '--context=c', 'apply', '--filename=-'], list);
}

function isUp(): boolean {
  try {
    return readFileSync(`/proc/${Number(readFileSync(join(HOME, 'pid'), 'utf8'))}/cmdline`).includes(
      '/inside.sh',
    );
  } catch {
    return false;
  }
}

/** Returns the function that takes the cluster down. */
export async function clusterUp(): Promise<() => Promise<unknown>> {
  assert.ok(!isUp(), `a cluster runs in ${HOME} already; end it with down.sh, or set another KUBE_DIR`);
  if (!existsSync(join(HOME, 'img/tools.tar'))) await run(join(SCRIPTS, 'install.sh'), { env });
  if (!existsSync(join(HOME, 'env/bin/coredns')))
    await run('micromamba', ['install', '-y', '-q', '-p', join(HOME, 'env'), '-c', 'conda-forge', 'coredns']);
  rmSync(join(HOME, 's/ready'), { force: true });
  const up = spawn(join(SCRIPTS, 'up.sh'), { env, detached: true, stdio: ['ignore', 'ignore', 'inherit'] });
  const down = (): Promise<unknown> => run(join(SCRIPTS, 'down.sh'), { env });
  try {
    const isReady = (): boolean => existsSync(join(HOME, 's/ready'));
    await eventually(() => isReady() || up.exitCode !== null, { withinMs: 400_000, everyMs: 200 });
    assert.ok(isReady(), `the cluster did not start; see ${HOME}/s/log`);
    await addImage();
    startDns();
    return down;
  } catch (error) {
    await down();
    throw error;
  }
}

async function addImage(): Promise<void> {
  const other = join(HOME, 's/other');
  mkdirSync(join(other, 'img/tools/bin'), { recursive: true });
  symlinkSync(join(HOME, 'root'), join(other, 'root'));
  symlinkSync('iptables', join(other, 'img/tools/bin/iptables-restore'));
  await run(join(SCRIPTS, 'images.sh'), ['small'], { env: { ...env, KUBE_DIR: other } });
  const images = ['ctr', '-a', join(HOME, 's/containerd.sock'), '-n', 'k8s.io', 'images'];
  await inside([...images, 'tag', TOOLS, PLAIN]);
  await inside([...images, 'import', join(other, 'img/tools.tar')]);
}

/** It ends with the cluster's namespaces. */
function startDns(): void {
  const file = join(HOME, 's/Corefile');
  const zone = `kubernetes cluster.local in-addr.arpa {\nkubeconfig ${HOME}/s/kubeconfig c\nttl 1\n}`;
  writeFileSync(file, `. {\nbind ${NODE_IP}\n${zone}\n}\n`);
  const dns = startInside('coredns', '-conf', file);
  dns.stdout.resume();
  dns.stderr.resume();
}

/** The template of pods that run a shell script in `PLAIN`. */
export function template(app: string, script: string, container: object = {}, spec: object = {}): object {
  const main = {
    name: app,
    image: PLAIN,
    imagePullPolicy: 'Never',
    command: ['sh', '-c', script],
    ...container,
  };
  const dnsConfig = {
    nameservers: [NODE_IP],
    searches: ['default.svc.cluster.local'],
    options: [{ name: 'ndots', value: '2' }],
  };
  return {
    metadata: { labels: { app } },
    spec: { containers: [main], dnsPolicy: 'None', dnsConfig, ...spec },
  };
}

const ETCD = `until nslookup $HOSTNAME.etcd.default.svc.cluster.local > /dev/null; do sleep 0.5; done
exec /etcd --name=$HOSTNAME --data-dir=/data/etcd --listen-client-urls=http://0.0.0.0:2379 \
--advertise-client-urls=http://$HOSTNAME.etcd:2379 --listen-peer-urls=http://0.0.0.0:2380 \
--initial-advertise-peer-urls=http://$HOSTNAME.etcd:2380 \
--initial-cluster=${[0, 1, 2].map((n) => `etcd-${n}=http://etcd-${n}.etcd:2380`).join()}`;

/** etcd as a StatefulSet of three, with a headless Service and a volume for each pod. */
export function etcdObjects(): object[] {
  const storage = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
  const volumes = [0, 1, 2].map((n) => ({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `etcd-${n}` },
    spec: {
      ...storage,
      capacity: { storage: '1Gi' },
      claimRef: { namespace: 'default', name: `data-etcd-${n}` },
      hostPath: { path: join(HOME, `s/volumes/${n}`), type: 'DirectoryOrCreate' },
    },
  }));
  const mounts = [
    { name: 'program', mountPath: '/etcd', readOnly: true },
    { name: 'data', mountPath: '/data' },
  ];
  const program = { name: 'program', hostPath: { path: join(HOME, 'env/bin/etcd') } };
  const service = { clusterIP: 'None', publishNotReadyAddresses: true, selector: { app: 'etcd' } };
  const set = {
    replicas: 3,
    serviceName: 'etcd',
    podManagementPolicy: 'Parallel',
    selector: { matchLabels: { app: 'etcd' } },
    template: template('etcd', ETCD, { volumeMounts: mounts }, { volumes: [program] }),
    volumeClaimTemplates: [
      { metadata: { name: 'data' }, spec: { ...storage, resources: { requests: { storage: '1Gi' } } } },
    ],
  };
  return [
    ...volumes,
    { apiVersion: 'v1', kind: 'Service', metadata: { name: 'etcd' }, spec: service },
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'etcd' }, spec: set },
  ];
}
