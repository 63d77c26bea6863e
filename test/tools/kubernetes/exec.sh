#!/bin/bash
# Runs a command in the cluster's namespaces.
source "$(dirname "$0")/common.sh"

init=$(find_init) || fail "no cluster is running in $KUBE_DIR; start one with up.sh"
exec "${CLEAN_ENV[@]}" nsenter --target "$init" --net --mount --pid --uts --wd="$PWD" "$@"
