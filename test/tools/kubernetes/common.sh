# Sourced by the other scripts: where the cluster's files are, and how to find its first process.
set -euo pipefail

SCRIPTS=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
KUBE_DIR=$(realpath -m "${KUBE_DIR:-${TMPDIR:-/tmp}/splitbrain-kubernetes}")
STATE=$KUBE_DIR/state
CONTROLLERS=(cpu cpuacct cpuset memory devices freezer blkio pids)
# Nothing is inherited, so that no command sees the user's kubeconfig or proxies.
CLEAN_ENV=(env -i "PATH=$KUBE_DIR/env/bin:/usr/sbin:/usr/bin:/sbin:/bin" "HOME=$STATE" "KUBECONFIG=$STATE/kubeconfig")

fail() {
  echo "$*" >&2
  exit 1
}

wait_until() {
  local deadline=$((SECONDS + 180))
  until "$@" &> /dev/null; do
    ((SECONDS < deadline)) || fail "timed out: $*; see $STATE/log"
    sleep 0.25
  done
}

# Prints the PID of the cluster's first process. Fails if the cluster is down, even if its PID was reused.
find_init() {
  [ -f "$KUBE_DIR/pid" ] && pgrep --parent "$(< "$KUBE_DIR/pid")" --full '/init\.sh$'
}

# Root runs programs from this directory, and any user could have created it.
mkdir -p "$KUBE_DIR"
[ -O "$KUBE_DIR" ] || fail "$KUBE_DIR belongs to another user; set KUBE_DIR"
