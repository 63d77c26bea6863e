#!/bin/bash
# Kills the cluster's first process, and with it all others. Then removes the cgroups that up.sh created.
source "$(dirname "$0")/common.sh"

if init=$(find_init); then
  kill -KILL "$init"
  # up.sh exits last. A zombie has an empty command line.
  while grep -qs init.sh "/proc/$(< "$KUBE_DIR/pid")/cmdline"; do sleep 0.2; done
fi

if [ -f "$KUBE_DIR/cgroups" ]; then
  while read -r cgroup; do
    if [ -d "$cgroup" ]; then find "$cgroup" -depth -type d -exec rmdir {} +; fi
  done < "$KUBE_DIR/cgroups"
fi
rm -f "$KUBE_DIR"/{pid,cgroups} "$STATE/ready"
