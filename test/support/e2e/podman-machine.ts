/**
 * A machine with Podman and without Docker, made of namespaces. Podman's sockets, storage, firewall rules and
 * processes, and the account of an ordinary user, exist only inside. So a Docker on the real machine notices nothing.
 * The processes and mounts end with the namespaces, also if the test is killed. Only Podman's empty cgroups stay.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { ROOT, temporaryDirectory } from './cli.ts';

export const PROGRAMS = 'podman runc catatonit slirp4netns newuidmap mmdebstrap iptables useradd'.split(' ');
type User = 'root' | 'tester';
const UID = 47_000;

/** The remedies of docs/reference/docker.md for hosts with low limits or hybrid cgroups. They harm no other host. */
const CONFIG = `
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
runtime = "runc"`;

const SET_UP = `
for folder in etc var/lib; do
  mkdir -p upper/$folder scratch/$folder
  mount -t overlay overlay -o lowerdir=/$folder,upperdir=$PWD/upper/$folder,workdir=$PWD/scratch/$folder /$folder
done
mkdir -p storage /var/lib/containers splitbrain bin root
mount --bind storage /var/lib/containers
mkdir -m 1777 tmp

# The ordinary user may have no access to the folders above the checkout and Node.
for path in "$CHECKOUT"/*; do
  if [ -d "$path" ]; then mkdir "splitbrain/\${path##*/}"; mount --bind "$path" "splitbrain/\${path##*/}"
  else cp "$path" splitbrain; fi
done
touch bin/node; mount --bind "$NODE" bin/node
ln -s "$PWD/splitbrain/harness/cli/splitbrain.js" bin/splitbrain

for folder in /run /dev/shm /dev/net; do mount -t tmpfs -o mode=755 none $folder; done
chmod 1777 /dev/shm
# The mode that udev gives it.
mknod -m 666 /dev/net/tun c 10 200
while dockerd=$(command -v dockerd) && [ -f "$dockerd" ]; do mount --bind /dev/null "$dockerd"; done
mount --make-rshared /

useradd --no-log-init --uid ${UID} --create-home --home-dir "$PWD/tester" tester
install -d -m 700 -o tester /run/user/${UID}
printf %s "$CONFIG" > /etc/containers/containers.conf
rm -f /etc/resolv.conf; echo nameserver 10.0.9.3 > /etc/resolv.conf
# Docker sets this policy on every machine where it runs.
iptables -P FORWARD DROP
echo ready
exec catatonit -- cat`;

export interface PodmanMachine {
  /** Has a home directory for each user, by name. */
  readonly path: string;
  /** Runs a script of bash in the user's home directory, with `splitbrain` on PATH. */
  run(user: User, script: string): Promise<{ code: number | null; output: string }>;
  remove(): Promise<void>;
}

/** Needs root. */
export async function startPodmanMachine(): Promise<PodmanMachine> {
  const directory = temporaryDirectory();
  const { path } = directory;
  chmodSync(path, 0o755);
  const spaces = ['--mount', '--net', '--pid'];
  const env = { ...process.env, CONFIG, CHECKOUT: ROOT, NODE: process.execPath };
  const init = spawn('unshare', [...spaces, '--fork', '--mount-proc', 'sh', '-ec', SET_UP], {
    cwd: path,
    env,
  });
  const children: ChildProcess[] = [init];
  const ends = [once(init, 'exit')];
  async function remove(): Promise<void> {
    for (const child of children) child.stdin?.end();
    await Promise.all(ends);
    directory.remove();
  }
  try {
    await untilReady(init);
    const pid = readFileSync(`/proc/${init.pid}/task/${init.pid}/children`, 'utf8').trim();
    // The way to Debian's mirror. The rootless Podman inside takes the default subnet.
    const flags = ['--configure', '--cidr=10.0.9.0/24', '--mtu=65520', '--exit-fd=0', '--ready-fd=3'];
    const uplink = spawn('sh', ['-c', 'exec slirp4netns "$@" 3>&1 >&2', 'sh', ...flags, pid, 'tap0']);
    children.push(uplink);
    ends.push(once(uplink, 'exit'));
    await untilReady(uplink);
    return { path, remove, run: (user, script) => runAs(user, script, path, ['--target', pid, ...spaces]) };
  } catch (error) {
    await remove();
    throw error;
  }
}

async function untilReady(child: ChildProcess): Promise<void> {
  const failed = text(child.stderr).then((words) => assert.fail(`${child.spawnfile} has ended: ${words}`));
  await Promise.race([once(child.stdout, 'data'), failed]);
}

async function runAs(user: User, script: string, path: string, entrance: string[]) {
  const env = {
    PATH: `${path}/bin:${process.env['PATH']}`,
    HOME: join(path, user),
    TMPDIR: join(path, 'tmp'),
    USER: user,
    ...(user === 'tester' && { XDG_RUNTIME_DIR: `/run/user/${UID}` }),
  };
  const login = ['setpriv', '--reuid', user, '--regid', user, '--init-groups'];
  const child = spawn('nsenter', [...entrance, ...login, 'bash', '-c', `exec 2>&1; cd; ${script}`], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [output] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  return { code: child.exitCode, output };
}
