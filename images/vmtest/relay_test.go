//go:build night

package vmtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/images/layout"
)

// installServerPackages uses apt, because debootstrap cannot install cloud-init's dependencies.
// policy-rc.d keeps the packages from starting services on the host.
const installServerPackages = `printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
	cloud-init curl busybox bind9-dnsutils systemd-resolved
`

// relayOperatorScript runs in the virtual machine. It offers the program for download, waits for
// cloud-init, and prints what the relay answers. QEMU gives the machine the address 10.0.2.15.
const relayOperatorScript = `busybox httpd -p 127.0.0.1:8000 -h /root
until [ -e /var/lib/cloud/instance/boot-finished ]; do sleep 1; done
ask() { dig +short +tries=1 "$1" @10.0.2.15 eggs.example.org NS; }
for _ in $(seq 60); do ask +tcp >/dev/null && break; sleep 1; done
echo "UDP: $(ask +notcp) TCP: $(ask +tcp)"
echo ports: $(for port in 80 443 8443 4717; do : </dev/tcp/10.0.2.15/$port && echo $port; done)
redhen relay invite >/dev/null && echo "invitation: created"
echo services: $(systemctl is-active systemd-resolved redhen-relay)
journalctl -u redhen-relay -n 10
echo "script: finished"
sleep infinity
`

// TestInstalledRelay_StartsFromCloudInit gives the output of "redhen install --relay --cloud-init"
// to Debian's cloud-init. The relay must serve its zone under its hardened systemd unit, although
// systemd-resolved also uses port 53. The machine has no route to other hosts.
func TestInstalledRelay_StartsFromCloudInit(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	disk := buildDebianDisk(t, "/bin/bash /root/operator.sh", func(root string) {
		mustRun(t, exec.Command("chroot", root, "sh", "-ec", installServerPackages))
		cmd := exec.Command(filepath.Join(root, "root/redhen"), "install", "--relay", "--zone", "eggs.example.org",
			"--public-ip", "203.0.113.7", "--cloud-init", "--program", "http://127.0.0.1:8000/redhen")
		cmd.Stderr = os.Stderr
		userData, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		writeFiles(t, root, map[string]string{
			"root/operator.sh":                     relayOperatorScript,
			"var/lib/cloud/seed/nocloud/user-data": string(userData),
			"var/lib/cloud/seed/nocloud/meta-data": "instance-id: relay\n",
			"etc/cloud/cloud.cfg.d/90-test.cfg":    "datasource_list: [NoCloud]\nnetwork: {config: disabled}\nlocale: false\n",
		})
	})
	m := startDebian(t, disk, nil)
	waitUntil(t, m, "the script has finished", func() bool { return strings.Contains(m.ConsoleOutput(), "script: finished") })
	for _, want := range []string{
		"UDP: eggs-relay.example.org. TCP: eggs-relay.example.org.", "ports: 80 443 8443 4717", "invitation: created", "services: active active",
	} {
		if !strings.Contains(m.ConsoleOutput(), want) {
			t.Fatalf("the console lacks %q:\n%s", want, m.ConsoleTail(60))
		}
	}
}
