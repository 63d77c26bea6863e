#!/bin/bash
# Downloads Kubernetes into KUBE_DIR and builds three small images, without Docker or a registry.
source "$(dirname "$0")/common.sh"
cd "$KUBE_DIR"

# Packs ./rootfs as the image localhost/$1:1, whose command is the JSON array $2.
pack_image() {
  tar -C rootfs -cf layer.tar .
  cat > config.json << END
{
  "architecture": "amd64",
  "os": "linux",
  "config": { "Env": ["PATH=/bin"], "Cmd": $2 },
  "rootfs": { "type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -c 1-64)"] }
}
END
  cat > manifest.json << END
[{ "Config": "config.json", "RepoTags": ["localhost/$1:1"], "Layers": ["layer.tar"] }]
END
  tar --remove-files -cf "$1.tar" manifest.json config.json layer.tar
}

micromamba create -y -q -p "$KUBE_DIR/env" -c conda-forge kubernetes-{server,client}=1.34.3 etcd coredns

mkdir -p debian images
cd debian
apt-get download containernetworking-plugins busybox-static
for package in *.deb; do dpkg --extract "$package" .; done

cd ../images
rm -rf rootfs
mkdir -p rootfs/{bin,etc}
mkdir -m 1777 rootfs/tmp
cp ../debian/bin/busybox rootfs/bin/
for applet in $(rootfs/bin/busybox --list | grep -vx busybox); do ln -s busybox "rootfs/bin/$applet"; done
pack_image pause '["sleep", "2147483647"]'

cp /usr/sbin/xtables-nft-multi rootfs/bin/iptables
for library in $(ldd rootfs/bin/iptables | grep -oE '/[^ ]+') /usr/lib/x86_64-linux-gnu/xtables/libxt_standard.so; do
  install -D "$library" "rootfs$library"
done
pack_image plain '["sh"]'

ln -s iptables rootfs/bin/iptables-restore
pack_image tools '["sh"]'
