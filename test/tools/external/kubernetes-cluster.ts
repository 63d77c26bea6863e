/**
 * A real Kubernetes of one node, from the scripts in `test/tools/kubernetes`, and objects to run on it. Everything runs
 * in the cluster's own namespaces, with its own kubeconfig, so no other cluster can be reached.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { eventually } from '../../../harness/base/polling.ts';
import { ROOT } from '../../support/e2e/cli.ts';

const SCRIPTS = join(ROOT, 'test/tools/kubernetes');
export const HOME = process.env.KUBE_DIR ?? join(tmpdir(), 'splitbrain-kubernetes');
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
  const temporary = join(HOME, 'state/tmp');
  mkdirSync(temporary, { recursive: true });
  return spawn(join(SCRIPTS, 'exec.sh'), ['env', `TMPDIR=${temporary}`, ...command], {
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
}

export async function inside(command: string[], input = ''): Promise<string> {
  const running = run(join(SCRIPTS, 'exec.sh'), command, { env, timeout: 200_000 });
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
      '/init.sh',
    );
  } catch {
    return false;
  }
}

/** Returns the function that takes the cluster down. */
export async function clusterUp(): Promise<() => Promise<unknown>> {
  assert.ok(!isUp(), `a cluster runs in ${HOME} already; end it with down.sh, or set another KUBE_DIR`);
  if (!existsSync(join(HOME, 'images/tools.tar'))) await run(join(SCRIPTS, 'install.sh'), { env });
  rmSync(join(HOME, 'state/ready'), { force: true });
  const up = spawn(join(SCRIPTS, 'up.sh'), { env, detached: true, stdio: ['ignore', 'ignore', 'inherit'] });
  const down = (): Promise<unknown> => run(join(SCRIPTS, 'down.sh'), { env });
  try {
    const isReady = (): boolean => existsSync(join(HOME, 'state/ready'));
    await eventually(() => isReady() || up.exitCode !== null, { withinMs: 400_000, everyMs: 200 });
    assert.ok(isReady(), `the cluster did not start; see ${HOME}/state/log`);
    return down;
  } catch (error) {
    await down();
    throw error;
  }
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
      hostPath: { path: join(HOME, `state/volumes/${n}`), type: 'DirectoryOrCreate' },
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
