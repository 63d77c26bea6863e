/**
 * Keeps a node from opening more file descriptors. The kernel's limit caps a descriptor's number, and a new descriptor
 * always gets the lowest free number. With the limit at that number, the node can open nothing more, and keeps
 * everything that is open.
 *
 * A lower limit would also take the descriptor that libuv keeps in reserve to refuse connections. Without it, the node
 * would spin on incoming connections.
 */

/** The limit is final after this many checks find no newly freed descriptor. */
const QUIET_CHECKS = 10;

/** Scripts for `sh -e` that limit the descriptors of the process `$pid`, and remove the limit. They need Linux. */
export const DESCRIPTOR_SCRIPTS = {
  limit: `
limit=
quiet=0
while [ "$quiet" -lt ${QUIET_CHECKS} ]; do
  free=0
  while [ -L "/proc/$pid/fd/$free" ]; do free=$((free + 1)); done
  quiet=$((quiet + 1))
  if [ -z "$limit" ] || [ "$free" -lt "$limit" ]; then
    limit=$free
    prlimit --pid "$pid" --nofile="$limit:"
    quiet=0
  fi
  sleep 0.005
done`,
  // Node.js raises its limit to the hard one when it starts, so that was the limit before.
  restore:
    'prlimit --pid "$pid" --nofile="$(prlimit --pid "$pid" --nofile --output HARD --noheadings --raw):"',
} as const;
