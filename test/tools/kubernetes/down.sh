#!/bin/bash
# Kills up.sh, and with it the whole cluster. Removes its cgroups as soon as their last process has exited.
source "$(dirname "$0")/common.sh"

if find_init > /dev/null; then kill -KILL "$(< "$KUBE_DIR/pid")"; fi

if [ -f "$KUBE_DIR/cgroups" ]; then
  while read -r cgroup; do
    if [ -d "$cgroup" ]; then wait_until find "$cgroup" -depth -type d -exec rmdir {} +; fi
  done < "$KUBE_DIR/cgroups"
fi
rm -f "$KUBE_DIR"/{pid,cgroups} "$STATE/ready"
