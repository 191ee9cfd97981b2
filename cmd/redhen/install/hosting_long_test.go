//go:build long && linux

package install

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/provision/testtier/testkit"
)

// owners returns the different owners of the files below a path of the machine.
func (m *fakeMachine) owners(path string) string {
	out, err := exec.Command("sh", "-c", `find -H "$0" -printf '%U:%G\n' | sort -u`, m.rootedPath(path)).Output()
	testkit.Must(m.t, err)
	return strings.Join(strings.Fields(string(out)), " ")
}

// The state directory is a link to another disk, and has locked files and a link that leads outside.
func TestInstall_ReturnsAllFilesWhenHostingEnds(t *testing.T) {
	for name, end := range map[string]func(*fakeMachine){
		"turned off":  func(m *fakeMachine) { m.install(HostingOff) },
		"uninstalled": func(m *fakeMachine) { testkit.Must(m.t, Uninstall(m.t.Context(), m.Config)) },
	} {
		t.Run(name, func(t *testing.T) {
			m, volume := newHostingMachine(t), fscrypttest.Mount(t, 32<<20, "-O", "encrypt")
			m.writeFile("/var/lib/other", "")
			testkit.Must(t, os.Symlink(volume.Dir, m.rootedPath(StateDir)))
			testkit.Must(t, os.Chown(volume.Dir, 991, 992))
			m.writeFile(StateDir+"/programs/redhen-9999999999", "written by the user redhen")
			m.install(HostingOn)
			if got := m.owners(StateDir); got != "0:0" || !m.isMissing(StateDir+"/programs") {
				t.Errorf("root runs from a directory of %s, or with the user's executable", got)
			}

			encrypted := filepath.Join(volume.Dir, "encrypted")
			testkit.Must(t, os.Mkdir(encrypted, 0o700))
			testkit.Must(t, fscrypt.Kernel{}.Encrypt(encrypted, fscrypt.Key{1}))
			m.writeFile(StateDir+"/encrypted/chunks/00/a", "a photo")
			testkit.Must(t, fscrypt.Kernel{}.Lock(encrypted))
			testkit.Must(t, os.Symlink(m.rootedPath("/var/lib/other"), filepath.Join(volume.Dir, "link")))
			end(m)
			if got := m.owners(StateDir); got != "991:992" || !m.isMissing(HostingPath) {
				t.Errorf("the files belong to %s, or hosting is still on", got)
			}
			if got := m.owners("/var/lib/other"); got != "0:0" {
				t.Errorf("a file outside belongs to %s", got)
			}
		})
	}
}

func TestInstall_WarnsOfUnsavedProgramsOnlyIfTheLastSaveFails(t *testing.T) {
	const runFile = StateDir + "/services/00000000000000a1.run"
	for name, c := range map[string]struct {
		end   func(*fakeMachine)
		warns bool
	}{
		"uninstalled": {func(m *fakeMachine) { testkit.Must(m.t, Uninstall(m.t.Context(), m.Config)) }, true},
		"confirmed": {func(m *fakeMachine) {
			m.AllowsUnsaved = true
			m.install(HostingOff)
		}, true},
		"saved while stopping": {func(m *fakeMachine) {
			m.RunCommand = func(_ context.Context, _ string, args ...string) error {
				if args[0] == "stop" {
					return os.Remove(m.rootedPath(runFile))
				}
				return nil
			}
			m.install(HostingOff)
		}, false},
	} {
		m := newHostingMachine(t)
		m.writeFile("/etc/passwd", fmt.Sprintf("redhen:x:%d:%d::/:\n", os.Getuid(), os.Getgid()))
		m.install(HostingOn)
		m.writeFile(runFile, "the ID of a run that holds the lease")
		c.end(m)
		if !m.isMissing(HostingPath) || strings.Contains(m.out.String(), "only on this box") != c.warns {
			t.Errorf("%s: said %s", name, &m.out)
		}
		if strings.Contains(m.out.String(), "Set aside") != c.warns {
			t.Errorf("%s: the advice is %s", name, &m.out)
		}
	}
}

func TestInstall_WarnsThatALockedBoxMayHaveUnsavedPrograms(t *testing.T) {
	for _, isLocked := range []bool{false, true} {
		m := newHostingMachine(t)
		m.Fscrypt = fscrypttest.Fake{}
		m.writeFile("/etc/passwd", fmt.Sprintf("redhen:x:%d:%d::/:\n", os.Getuid(), os.Getgid()))
		m.install(HostingOn)
		dir := m.rootedPath(StateDir + "/encrypted")
		testkit.Must(t, os.MkdirAll(dir, 0o700))
		testkit.Must(t, m.Fscrypt.Encrypt(dir, fscrypt.Key{}))
		if isLocked {
			m.writeFile(StateDir+"/encrypted/services/00000000000000a1.run", "")
			testkit.Must(t, m.Fscrypt.Lock(dir))
		}
		m.install(HostingOff)
		for _, text := range []string{"is locked", "only on this box", "Set aside"} {
			if strings.Contains(m.out.String(), text) != isLocked {
				t.Errorf("locked is %t, and the installer said %s", isLocked, &m.out)
			}
		}
	}
}

func TestPrerm_TurnsHostingOffBeforeARemovalOrDowngrade(t *testing.T) {
	dpkg, err := exec.LookPath("dpkg")
	if err != nil {
		t.Skip("dpkg is not installed")
	}
	m := newFakeMachine(t, false)
	m.writeFile(HostingPath, "")
	m.writeFile(debianBinaryPath, "#!/bin/sh\necho redhen \"$@\"\n")
	testkit.Must(t, os.Chmod(m.rootedPath(debianBinaryPath), 0o755))
	testkit.Must(t, os.Symlink(dpkg, m.rootedPath("/usr/bin/dpkg")))
	script := strings.NewReplacer(
		"@VERSION@", "1:1.0",
		HostingPath, m.rootedPath(HostingPath),
		debianBinaryPath, m.rootedPath(debianBinaryPath),
	).Replace(string(testkit.Value(os.ReadFile("files/redhen.prerm"))))
	for args, want := range map[string]bool{
		"remove":                  true,
		"upgrade 0.20270104.9000": true,
		"upgrade 1:1.0~rc1":       true,
		"upgrade 1:1.0":           false,
		"upgrade 1:1.1":           false,
	} {
		cmd := exec.Command("sh", append([]string{"-c", script, "prerm"}, strings.Fields(args)...)...)
		cmd.Env = []string{"PATH=" + m.rootedPath("/usr/bin")} // which has no systemctl
		out, err := cmd.CombinedOutput()
		if err != nil || strings.Contains(string(out), "redhen install --no-hosting --yes") != want {
			t.Errorf("prerm %s: %v: %s", args, err, out)
		}
	}
}
