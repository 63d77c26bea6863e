/**
 * The scripts with which a shell enters a node, and the commands that it has there. They are written after the stop, so
 * no run pays for them. The shell is the guest's static busybox, which has its own tools, so an image needs none.
 */
import { quoted } from '../../../base/shell.ts';
import type { NodeId } from '../../../node/program.ts';
import type { GuestFiles } from '../guest/files.ts';
import type { Guest } from '../guest/guest.ts';
import { NODE_DEVICES, type Slot } from '../guest/layout.ts';

/** It has this path in the guest and in each node, whose /dev is not a part of its image. */
const TOOLS = '/dev/splitbrain';
const BUSYBOX = `${TOOLS}/busybox`;
/** A named pipe. Each line has the id of the process that waits for the response, its node, and its command. */
export const REQUESTS = `${TOOLS}/requests`;
/** The commands that the host carries out. */
const COMMANDS = ['stacks', 'packets'] as const;

export interface NodePlace {
  readonly id: NodeId;
  readonly slot: Slot;
  /** The node's root directory, as the agent sees it. */
  readonly root: string;
  /** The data directory, as the node sees it. */
  readonly data: string;
  readonly env: Readonly<Record<string, string>>;
}

export const locateResponse = (pid: string, stream: 'output' | 'error'): string =>
  `${TOOLS}/${pid}.${stream}`;

export const SETUP = `set -e
mkdir ${TOOLS}/proc ${NODE_DEVICES}/splitbrain ${NODE_DEVICES}/pts /dev/pts
cp /bin/busybox ${BUSYBOX}; mkfifo ${REQUESTS}
mount --bind /proc ${TOOLS}/proc; mount -t devpts pts /dev/pts`;

const ASK_HOST_SCRIPT = `output=${locateResponse('$$', 'output')} error=${locateResponse('$$', 'error')}
echo "$$ $SPLITBRAIN_NODE \${0##*/} $*" > ${REQUESTS}
until [ -e $output -o -e $error ]; do usleep 10000; done
[ -e $output ] && exec cat $output
cat $error >&2; exit 1`;

/**
 * The command `on <node>`. Without a terminal it needs a command: the outer shell reads its input ahead, so it would
 * run the lines that were meant for the inner shell.
 */
const ON_SCRIPT = `cd ${TOOLS}/enter
[ -f "$1" ] || { echo 'usage: on <node> [<command>], where <node> is one of' * >&2; exit 1; }
[ $# = 1 -a ! -t 0 ] && { echo "on: without a terminal, give a command, as in: on $1 ls" >&2; exit 1; }
node=$1; shift
exec nsenter -F -m${TOOLS}/proc/1/ns/mnt unshare -mu ${TOOLS}/enter/"$node" "$@"`;

/** Nodes share their process ids. So the shell gets a /proc that has only the processes of its node. */
function writeEnter({ id, slot, root, data, env }: NodePlace): string {
  const own = { PATH: `${TOOLS}/bin:${env['PATH']}`, PS1: `${id}:\\w# `, SPLITBRAIN_NODE: id };
  const variables = Object.entries({ ...env, ...own }).map((variable) => quoted(variable.join('=')));
  return `set -e
hostname ${quoted(id)}
mount --rbind ${TOOLS} ${root}${TOOLS}; mount --bind /dev/pts ${root}/dev/pts
mount -t tmpfs proc ${root}/proc; ln -s ${TOOLS}/proc/[a-z]* ${root}/proc
for pid in $(cat ${slot.cgroup}/cgroup.procs); do
  mkdir ${root}/proc/$pid; mount --bind /proc/$pid ${root}/proc/$pid
done
[ $# = 0 ] && set sh
exec nsenter -F -n${slot.namespace} env -i TERM="$TERM" ${variables.join(' ')} \\
  chroot ${root} ${BUSYBOX} sh -c 'cd "$0"; exec "$@"' ${quoted(data)} "$@"`;
}

export const enterNode = (node: NodeId): string => `unshare -mu ${TOOLS}/enter/${quoted(node)}`;

/** Run `SETUP` afterwards. */
export function writeScripts(guest: Guest, files: GuestFiles, nodes: readonly NodePlace[]): void {
  const write = (name: string, script: string): void => {
    files.write(`${TOOLS}/${name}`, `#!${BUSYBOX} sh\n${script}\n`);
    guest.call('chmod', `${TOOLS}/${name}`, 0o755);
  };
  for (const name of ['bin', 'enter']) files.makeDirectory(`${TOOLS}/${name}`);
  for (const name of COMMANDS) write(`bin/${name}`, ASK_HOST_SCRIPT);
  write('bin/on', ON_SCRIPT);
  for (const node of nodes) write(`enter/${node.id}`, writeEnter(node));
}
