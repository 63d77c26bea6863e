/**
 * What the guest has when its snapshot is taken: the scripts that it boots with, and the places that they create.
 *
 * A *slot* is the place of one node: a network namespace on a bridge, a disk and a cgroup. The guest has all slots
 * before it knows the nodes, so that no run pays for them, and an empty slot costs nothing.
 */
import { LIMITS } from '../../../base/limits.ts';
import { SUBNET } from '../../../simulator/builtins/network/endpoint.ts';

/** Counted from 1, as the nodes' addresses are. */
const SLOTS = Array.from({ length: LIMITS.guestNodes.most }, (_, at) => at + 1);
export const GATEWAY = `${SUBNET}.254`;
const FIRST_PORT_INDEX = 100;
export const DISK_SECTORS = 2 ** 23;
/** A file beside the data directory, whose content is on the disk. */
export const CANARY = { name: 'canary', synced: 'synced' };
/** Has a device for each window, by its number. */
export const WINDOWS = '/run/windows';
/** The devices that a node sees. */
export const NODE_DEVICES = '/run/devices';

export interface Slot {
  readonly number: number;
  readonly address: string;
  readonly namespace: string;
  /** The interface of the bridge that leads to the node. */
  readonly portIndex: number;
  /** The class of the node's packets at the ports of other nodes. */
  readonly band: number;
  readonly cgroup: string;
  readonly disk: {
    readonly name: string;
    readonly device: string;
    readonly ram: string;
    readonly path: string;
  };
}

export function locateSlot(number: number): Slot {
  return {
    number,
    address: `${SUBNET}.${number}`,
    namespace: `/run/netns/${number}`,
    portIndex: FIRST_PORT_INDEX + number,
    band: number + 1,
    cgroup: `/sys/fs/cgroup/${number}`,
    disk: {
      name: `disk${number}`,
      device: `/dev/dm-${number - 1}`,
      ram: `/dev/ram${number - 1}`,
      path: `/run/disks/${number}`,
    },
  };
}

/** The inode tables stay unwritten, because a RAM disk takes memory for each block that is written. */
export const DISK_OPTIONS = 'noinit_itable';

/** In the order in which they depend on each other, with their parameters. */
export const MODULES = [
  ...['libnvdimm', 'nd_btt', 'nd_pmem', 'nfit', 'squashfs', 'overlay'],
  ...['veth', 'llc', 'stp', 'bridge', 'sch_prio', 'sch_netem', 'cls_u32'],
  ...[`brd rd_nr=${SLOTS.length} rd_size=${DISK_SECTORS / 2}`, 'dm-mod'],
];

/** The first process. It moves to the system's image, which is the only window that is not empty. */
export const INIT = `#!/busybox sh
set -e
/busybox mount -t devtmpfs dev /dev
${MODULES.map((module) => `/busybox insmod /${module.replace(/ |$/, '.ko ')}`).join('\n')}
until [ -e /root/setup ]; do
  for device in /dev/pmem*; do /busybox mount -t squashfs -o ro $device /root 2> /dev/null && break; done || true
done
/busybox mount --move /dev /root/dev
exec /busybox switch_root /root /bin/busybox sh /setup
`;

const forEachSlot = (write: (slot: Slot) => string): string => SLOTS.map(locateSlot).map(write).join('\n');

/** Each port sorts the packets by their sender, so that a fault can give one link a qdisc of its own. */
const classifyPackets = ({ number }: Slot): string =>
  `qdisc add dev port${number} root handle 1: prio bands ${SLOTS.length + 1} priomap${' 0'.repeat(16)}\n` +
  forEachSlot(
    ({ address, band }) =>
      `filter add dev port${number} parent 1: protocol ip prio 1 u32 match ip src ${address} ` +
      `flowid 1:${band.toString(16)}`,
  );

const NETWORK = `
/bin/ip -batch - << END
link set lo up
link add bridge type bridge mcast_snooping 0
address add ${GATEWAY}/24 dev bridge
link set bridge up
${forEachSlot(
  ({ number, portIndex }) => `netns add ${number}
link add port${number} index ${portIndex} up master bridge txqueuelen 10000 type veth peer name eth0 netns ${number}`,
)}
END
# A packet for any other network then gets an error at once.
echo 1 > /proc/sys/net/ipv4/ip_forward
${forEachSlot(
  ({ namespace, address }) => `nsenter -F -n${namespace} sh -ec '
echo 0 > /proc/sys/net/ipv6/conf/lo/disable_ipv6
echo 0 > /proc/sys/net/ipv4/ip_unprivileged_port_start
ip link set lo up; ip link set eth0 up; ip address add ${address}/24 brd + dev eth0
ip route add default via ${GATEWAY}'`,
)}
/sbin/tc -batch - << END
${forEachSlot(classifyPackets)}
END`;

/** The device mapper lies between ext4 and the RAM disk, so that a power loss can hold back and fail writes. */
const DISKS = `
/sbin/dmsetup --noudevsync create --concise '${SLOTS.map(locateSlot)
  .map(({ number, disk }) => `${disk.name},,${number - 1},rw,0 ${DISK_SECTORS} linear ${disk.ram} 0`)
  .join(';')}'
${forEachSlot(
  ({ disk: { device, path } }) => `/sbin/mke2fs -q -b 4096 -I 256 -m 0 -J size=16 \\
  -O has_journal,extent,flex_bg,uninit_bg,sparse_super2,^resize_inode,dir_nlink,huge_file,extra_isize \\
  -E nodiscard,lazy_itable_init,lazy_journal_init,num_backup_sb=0 ${device}
mkdir -p ${path}; mount -t ext4 -o ${DISK_OPTIONS} ${device} ${path}
printf ${CANARY.synced} > ${path}/${CANARY.name}`,
)}
sync`;

/** @param agent the command that starts the agent */
export const createSetup = (agent: string): string => `set -e
/bin/busybox mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t tmpfs run /run
mount -t cgroup2 -o favordynmods cgroup /sys/fs/cgroup
mkdir ${SLOTS.map((number) => locateSlot(number).cgroup).join(' ')} ${NODE_DEVICES} ${NODE_DEVICES}/shm
cd /dev; cp -a null zero full random urandom tty ${NODE_DEVICES}; cd ${NODE_DEVICES}
ln -s /proc/self/fd fd; ln -s fd/0 stdin; ln -s fd/1 stdout; ln -s fd/2 stderr; cd /
# Otherwise the kernel would kill a node, and the node would get the blame.
echo 1 > /proc/sys/vm/panic_on_oom
echo 262144 > /proc/sys/vm/max_map_count
${NETWORK}
${DISKS}
# The kernel numbers the windows in any order, but their addresses are in the order of QEMU's flags.
mkdir ${WINDOWS}; cd /sys/block; count=0
for name in $(for one in pmem*; do echo $(($(cat $one/device/resource))) $one; done | sort -n | cut -d ' ' -f 2); do
  ln -s /dev/$name ${WINDOWS}/$count; count=$((count + 1))
done
cd /; ulimit -n 65536
echo 1 > /sys/bus/pci/devices/0000:00:04.0/enable
exec ${agent} /sys/bus/pci/devices/0000:00:04.0/resource2
`;
