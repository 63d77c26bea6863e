#!/bin/bash
# The first process in the cluster's namespaces. It hides the host's state, starts Kubernetes, and exits after two
# hours, so that a forgotten cluster goes away.
source "$(dirname "$0")/common.sh"
[ $$ = 1 ] || fail "init.sh would change the host's mounts; run up.sh"

NODE_IP=10.88.0.1

start() { "$@" &> "log/$1" & }

# Covers the file $1 with one that contains $2.
cover_file() {
  echo "$2" > "covers/${1##*/}"
  mount --bind "covers/${1##*/}" "$1"
}

# Hides the host's Docker, and redirects the paths that Kubernetes hard-codes.
isolate_files() {
  mount -t tmpfs tmpfs /run
  mount --bind var-lib /var/lib
  mount --bind var-log /var/log
  umount -R /sys
  mount -t sysfs -o ro sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  for controller in "${CONTROLLERS[@]}"; do
    mkdir "/sys/fs/cgroup/$controller"
    mount -t cgroup -o "$controller" cgroup "/sys/fs/cgroup/$controller"
  done
  mkdir /sys/fs/cgroup/systemd
  mount -t cgroup -o none,name=systemd cgroup /sys/fs/cgroup/systemd
}

# Only this network namespace's settings stay writable. The kubelet insists on six others, and gets plain files.
protect_kernel_settings() {
  mount --bind /proc/sys /proc/sys
  mount --bind /proc/sys/net /proc/sys/net
  mount -o remount,bind,ro /proc/sys
  cover_file /proc/sys/vm/overcommit_memory 1
  cover_file /proc/sys/vm/panic_on_oom 0
  cover_file /proc/sys/kernel/panic 10
  cover_file /proc/sys/kernel/panic_on_oops 1
  cover_file /proc/sys/kernel/keys/root_maxkeys 1000000
  cover_file /proc/sys/kernel/keys/root_maxbytes 25000000
}

# One bridge, and no route out.
create_network() {
  hostname node1
  cover_file /etc/resolv.conf 'nameserver 127.0.0.1'
  cover_file /etc/hosts $'127.0.0.1 localhost\n'"$NODE_IP node1"
  ip link set lo up
  ip link add cni0 type bridge
  ip link set cni0 address 02:00:0a:58:00:01
  ip addr add $NODE_IP/24 dev cni0
  ip link set cni0 up
}

# One throwaway certificate serves as authority, server and client.
create_certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -keyout key.pem -out cert.pem \
    -subj /O=system:masters/CN=admin -addext subjectAltName=IP:127.0.0.1,IP:$NODE_IP
  openssl ec -in key.pem -pubout -out pub.pem
}

write_configuration() {
  cat > kubeconfig << END
apiVersion: v1
kind: Config
current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://$NODE_IP:6443", certificate-authority: $STATE/cert.pem}}]
users: [{name: u, user: {client-certificate: $STATE/cert.pem, client-key: $STATE/key.pem}}]
END
  cat > cni/10.conflist << END
{
  "cniVersion": "1.0.0",
  "name": "pods",
  "plugins": [
    { "type": "bridge", "bridge": "cni0", "ipam": { "type": "host-local", "ranges": [[{ "subnet": "10.88.0.0/24" }]] } }
  ]
}
END
  cat > containerd.toml << END
version = 2
root = "$STATE/containerd/root"
state = "$STATE/containerd/state"
disabled_plugins = [
  "io.containerd.internal.v1.opt",
  "io.containerd.snapshotter.v1.aufs",
  "io.containerd.snapshotter.v1.zfs",
  "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.devmapper"
]
[grpc]
address = "$STATE/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "$KUBE_DIR/debian/usr/lib/cni"
conf_dir = "$STATE/cni"
END
  cat > kubelet.yaml << END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $NODE_IP
containerRuntimeEndpoint: unix://$STATE/containerd.sock
authentication: {x509: {clientCAFile: $STATE/cert.pem}}
cgroupDriver: cgroupfs
protectKernelDefaults: true
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
makeIPTablesUtilChains: false
resolvConf: ""
volumePluginDir: $STATE/volume-plugins
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
END
  cat > Corefile << END
. {
  bind $NODE_IP
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $STATE/kubeconfig c
    ttl 1
  }
}
END
}

start_kubernetes() {
  start containerd --config containerd.toml
  start etcd --data-dir etcd --listen-peer-urls http://127.0.0.1:2380 \
    --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
  start kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address $NODE_IP --advertise-address $NODE_IP \
    --tls-cert-file cert.pem --tls-private-key-file key.pem --client-ca-file cert.pem --authorization-mode RBAC \
    --kubelet-client-certificate cert.pem --kubelet-client-key key.pem --kubelet-preferred-address-types InternalIP \
    --service-account-key-file pub.pem --service-account-signing-key-file key.pem \
    --service-account-issuer splitbrain --service-cluster-ip-range 10.96.0.0/24

  wait_until test -S containerd.sock
  for image in "$KUBE_DIR"/images/*.tar; do ctr -a containerd.sock -n k8s.io images import "$image" > /dev/null; done
  wait_until curl -sf --cacert cert.pem --cert cert.pem --key key.pem https://$NODE_IP:6443/readyz

  start kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false \
    --root-ca-file cert.pem --service-account-private-key-file key.pem --flex-volume-plugin-dir "$STATE/volume-plugins"
  start kube-scheduler --kubeconfig kubeconfig --secure-port 0 --leader-elect=false
  start kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip $NODE_IP
  start coredns -conf Corefile
  wait_until kubectl wait node/node1 --for condition=Ready --timeout 60s
  wait_until kubectl get serviceaccount default
}

cd "$STATE"
mkdir var-lib var-log covers log cni
isolate_files
protect_kernel_settings
create_network
create_certificate 2> log/openssl
write_configuration
start_kubernetes
touch ready
echo "the cluster is ready"
sleep 2h
