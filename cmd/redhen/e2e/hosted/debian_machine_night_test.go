//go:build e2e && night

package hosted

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/cmd/redhen/boxproc"
	"redhen/images/layout"
	"redhen/images/update/selfupdate/updatetest"
	"redhen/images/vmtest"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// debianSuiteEnv selects another release of Debian than bookworm.
const debianSuiteEnv = "REDHEN_DEBIAN_SUITE"

// bootstrapDebian creates a server in the directory $0. It has Docker, ufw and SSH, and apt has
// downloaded crun and catatonit. Docker does not start at boot.
const bootstrapDebian = `
rm -rf "$0.new"
debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,udev,kmod "$1" "$0.new"
cd "$0.new"
printf '#!/bin/sh\nexit 101\n' >usr/sbin/policy-rc.d
chmod +x usr/sbin/policy-rc.d
mount -t proc proc proc
export DEBIAN_FRONTEND=noninteractive
chroot . apt-get install -y --no-install-recommends linux-image-cloud-amd64 openssh-server docker.io apparmor ufw nftables \
	iproute2 procps busybox-static ca-certificates sudo
chroot . sh -c 'command -v docker || apt-get install -y --no-install-recommends docker-cli'
chroot . apt-get clean
chroot . apt-get install -y --no-install-recommends --download-only crun catatonit
umount proc
rm usr/sbin/policy-rc.d
mv "$0.new" "$0"`

// debianRoot returns the root directory of a Debian server. It must first be called before the test loses
// the internet.
func debianRoot(t *testing.T) string {
	suite := cmp.Or(os.Getenv(debianSuiteEnv), "bookworm")
	root := filepath.Join(os.Getenv(imageDirEnv), "debian-"+suite)
	if _, err := os.Stat(root); err != nil {
		testtier.RequireTool(t, "debootstrap")
		if out, err := exec.Command("unshare", "--mount", "sh", "-ec", bootstrapDebian, root, suite).CombinedOutput(); err != nil {
			t.Fatalf("create a Debian server: %v\n%s", err, boxproc.LastLines(string(out), 20))
		}
	}
	return root
}

// server is the Debian machine of a house. Its administrator has the program at /root/redhen.
type server struct {
	*house
	dir string // has the administrator's SSH key
}

// startServer boots an emulated Debian server with 2 GB of memory, and waits until it has started.
func (h *house) startServer() *server {
	t, s := h.t, &server{h, h.t.TempDir()}
	h.connectVirtualMachine()
	s.writeDisk()
	m, err := vmtest.Start(context.WithoutCancel(t.Context()), vmtest.Config{
		Board:             layout.AMD64,
		DiskImagePath:     s.dir + "/disk",
		Dir:               s.dir,
		MemoryMiB:         2048,
		TAP:               &vmtest.TAPDevice{Namespace: h.keeper, Name: "box"},
		UsesHostClock:     true, // certificates need the right time, and this server has no NTP
		DirectBoot:        true,
		ExtraKernelParams: "root=/dev/vda rootfstype=ext4 rw init=/lib/systemd/systemd net.ifnames=0",
	})
	must(t, err)
	h.cutPower = m.CutPower
	t.Cleanup(func() {
		if t.Failed() {
			log, err := s.try("journalctl --no-pager -n 60 -u redhen")
			t.Logf("the console at %s:\n%s\nits log:\n%s %v", h.name, m.ConsoleTail(15), log, err)
		}
		m.CutPower()
	})
	s.awaitSuccess("systemctl is-system-running --wait | grep -x 'running\\|degraded'")
	return s
}

// writeDisk writes the disk, the kernel and the SSH key to s.dir. The box differs from a real one only
// in that it votes after two seconds, and trusts the test's certificate authority.
func (s *server) writeDisk() {
	t, root := s.t, s.dir+"/root"
	must(t, os.Mkdir(root, 0o755))
	s.internet.run("mkdir "+s.dir+"/upper "+s.dir+"/work",
		fmt.Sprintf("mount -t overlay overlay -o lowerdir=%s,upperdir=%s/upper,workdir=%[2]s/work %s", debianRoot(t), s.dir, root))
	defer s.internet.run("umount " + root)
	program := updatetest.StampedExecutable(t, 1, testkit.Value(os.ReadFile(os.Getenv(boxproc.ProgramEnvVar))))
	for name, text := range map[string]string{
		"root/redhen":                       string(program),
		"etc/hostname":                      s.keeper + "-server\n",
		"etc/hosts":                         fmt.Sprintf("127.0.0.1 localhost %s-server\n%s %s\n", s.keeper, publicIP, caHostName),
		"etc/resolv.conf":                   "nameserver " + publicIP + "\n",
		"etc/ssl/certs/ca-certificates.crt": encodeCert(caServerCert(t).Certificate[0]),
		"etc/systemd/network/eth0.network":  "[Match]\nName=eth0\n[Network]\nDHCP=ipv4\n",
		"etc/systemd/system/redhen.service.d/override.conf": "[Service]\nExecStart=\n" +
			"ExecStart=redhen run --state /var/lib/redhen --http ${REDHEN_HTTP} --updates --promote-after " + promotionDelay.String() + "\n",
	} {
		must(t, os.MkdirAll(filepath.Dir(root+"/"+name), 0o755))
		must(t, os.WriteFile(root+"/"+name, []byte(text), 0o644))
	}
	shell(t, s.dir, `chmod 755 root/root/redhen
		ssh-keygen -q -t ed25519 -N '' -f key
		install -D -m 600 key.pub root/root/.ssh/authorized_keys
		chroot root systemctl enable systemd-networkd
		chroot root systemctl disable docker.service docker.socket containerd.service
		cp root/boot/vmlinuz-* kernel
		cp root/boot/initrd.img-* initramfs
		mke2fs -q -t ext4 -d root disk 8G`)
}

// try runs a shell script as root on the server, and returns its output.
func (s *server) try(script string) (string, error) {
	out, err := exec.Command(testtier.RequireTool(s.t, "ssh"), "-F", "none", "-i", s.dir+"/key", "-o", "StrictHostKeyChecking=no",
		"-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=error", "-o", "ConnectTimeout=60", "-o", "BatchMode=yes",
		"-o", "KexAlgorithms=curve25519-sha256", "root@"+s.ip(), "set -e; "+script).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

func (s *server) do(script string) string {
	s.t.Helper()
	out, err := s.try(script)
	must(s.t, err)
	return out
}

func (s *server) awaitSuccess(script string) {
	s.t.Helper()
	s.await(script, func() error {
		_, err := s.try(script)
		return err
	})
}
