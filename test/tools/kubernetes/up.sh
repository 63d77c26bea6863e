#!/bin/bash
# Runs init.sh in new namespaces, and in new cgroups below the caller's. Stays in the foreground.
source "$(dirname "$0")/common.sh"

[ -f "$KUBE_DIR/images/tools.tar" ] || fail "Kubernetes is not installed in $KUBE_DIR; run install.sh"
[ -d /sys/fs/cgroup/memory ] || fail "this cluster needs cgroup v1"
if find_init > /dev/null; then fail "a cluster is already running in $KUBE_DIR; stop it with down.sh"; fi

# A cluster that timed out has left its cgroups behind.
"$SCRIPTS/down.sh"
rm -rf "$STATE"
mkdir "$STATE"

for controller in "${CONTROLLERS[@]}" systemd; do
  parent=/sys/fs/cgroup/$controller$(grep -E ":(name=)?$controller:" /proc/self/cgroup | cut -d : -f 3) ||
    fail "the cgroup controller $controller needs a hierarchy of its own"
  cgroup=$parent/splitbrain-kubernetes-$$
  mkdir "$cgroup"
  echo "$cgroup" >> "$KUBE_DIR/cgroups"
  case $controller in
    cpuset) for file in cpuset.{cpus,mems}; do cat "$parent/$file" > "$cgroup/$file"; done ;;
    memory) echo 4G > "$cgroup/memory.limit_in_bytes" ;;
  esac
  echo $$ > "$cgroup/cgroup.procs"
done

echo $$ > "$KUBE_DIR/pid"
exec "${CLEAN_ENV[@]}" "KUBE_DIR=$KUBE_DIR" unshare --net --mount --pid --uts --ipc --cgroup \
  --fork --kill-child --mount-proc --propagation private bash "$SCRIPTS/init.sh"
