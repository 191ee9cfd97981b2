package install

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// newHostingMachine returns a machine with crun and catatonit, whose configuration turns hosting on.
func newHostingMachine(t *testing.T) *fakeMachine {
	m := newFakeMachine(t, true)
	m.writeFile("/usr/bin/crun", "")
	m.writeFile("/usr/bin/catatonit", "")
	m.writeFile("/etc/passwd", "root:x:0:0::/root:/bin/sh\nredhen:x:991:992:redhen box:/var/lib/redhen:/usr/sbin/nologin\n")
	m.Hosting = HostingOn
	return m
}

func (m *fakeMachine) install(hosting Hosting) {
	m.t.Helper()
	m.out.Reset()
	m.commandsRun = nil
	m.Hosting = hosting
	if err := Install(m.t.Context(), m.Config); err != nil {
		m.t.Fatal(err)
	}
}

// installPackage makes the machine's program that of the Debian package.
func (m *fakeMachine) installPackage() {
	m.writeFile(debianUnitPath, "")
	m.writeFile(debianBinaryPath, "the package's program")
	m.SourceBinaryPath = m.rootedPath(debianBinaryPath)
	m.HTTPAddr = ""
}

func TestInstall_KeepsHostingUntilItIsTurnedOff(t *testing.T) {
	m := newHostingMachine(t)
	for _, hosting := range []Hosting{HostingOn, HostingUnchanged, HostingOn} {
		m.install(hosting)
		if got := m.readFile(HostingPath); !strings.Contains(got, "\nUser=root\n") || !strings.Contains(got, "=-"+BinaryPath+" run") {
			t.Errorf("the drop-in is:\n%s", got)
		}
		if !strings.Contains(m.out.String(), "the box runs as root") {
			t.Errorf("said %s", &m.out)
		}
		m.writeFile(HostingPath, "from an older release")
	}
	for _, hosting := range []Hosting{HostingOff, HostingOff, HostingUnchanged} {
		m.install(hosting)
		if !m.isMissing(filepath.Dir(HostingPath)) || strings.Contains(m.out.String(), "root") {
			t.Errorf("hosting is on: %s", &m.out)
		}
	}
}

func TestInstall_SwitchesOnlyHostingOfThePackage(t *testing.T) {
	m := newHostingMachine(t)
	m.installPackage()
	m.install(HostingOn)
	if !strings.Contains(m.readFile(HostingPath), "=-/usr/bin/redhen run") || !m.isMissing(BinaryPath) || !m.isMissing(SystemdUnitPath) {
		t.Error("the package was not left in charge")
	}
	if got := strings.Join(m.commandsRun, "; "); got != "systemctl daemon-reload; systemctl restart redhen.service" {
		t.Errorf("ran %s", got)
	}
	m.install(HostingOff)
	if !m.isMissing(HostingPath) {
		t.Error("hosting is still on")
	}
}

func TestInstall_RefusesHostingWithoutChangingAnything(t *testing.T) {
	for name, c := range map[string]struct {
		setUp func(*fakeMachine)
		want  error
	}{
		"no crun":        {func(m *fakeMachine) { os.Remove(m.rootedPath("/usr/bin/crun")) }, ErrNoContainerRuntime},
		"no catatonit":   {func(m *fakeMachine) { os.Remove(m.rootedPath("/usr/bin/catatonit")) }, ErrNoContainerRuntime},
		"a container":    {func(m *fakeMachine) { m.writeFile("/run/systemd/container", "lxc") }, ErrInContainer},
		"the kernel":     {func(m *fakeMachine) { m.CheckKernel = func() error { return errors.New("no seccomp") } }, ErrCannotIsolate},
		"not root":       {func(m *fakeMachine) { m.installPackage(); m.CallerUID = 1000 }, ErrNotRoot},
		"another binary": {func(m *fakeMachine) { m.installPackage(); m.SourceBinaryPath = m.rootedPath("/downloaded") }, ErrNotPackagedProgram},
		"other settings": {func(m *fakeMachine) { m.installPackage(); m.P2PPort = 4800 }, ErrDebianPackageInstalled},
	} {
		m := newHostingMachine(t)
		c.setUp(m)
		if err := Install(t.Context(), m.Config); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v", name, err)
		}
		if !m.isMissing(BinaryPath) || !m.isMissing(HostingPath) || len(m.commandsRun) != 0 {
			t.Errorf("%s: something was changed", name)
		}
	}
}

func TestInstall_StartsTheBoxAgainIfHostingCannotBeTurnedOff(t *testing.T) {
	m := newHostingMachine(t)
	m.install(HostingOn)
	m.writeFile(StateDir+"/box.key", "")
	m.writeFile("/etc/passwd", "")
	m.Hosting = HostingOff
	err := Install(t.Context(), m.Config)
	if last := m.commandsRun[len(m.commandsRun)-1]; err == nil || m.isMissing(HostingPath) || last != "systemctl start redhen.service" {
		t.Errorf("got %v after %s", err, last)
	}
}

func TestInstall_DoesNotRepeatHintsWhenItOnlyTurnsOnHosting(t *testing.T) {
	m := newHostingMachine(t)
	m.writeFile("/etc/ufw/ufw.conf", "ENABLED=yes\n")
	m.install(HostingUnchanged)
	m.HTTPAddr = ""
	m.install(HostingOn)
	if said := m.out.String(); strings.Contains(said, "ufw allow") || !strings.Contains(said, "runs as root") {
		t.Errorf("it said %s", said)
	}
}

func TestInstall_NamesThePortsIfUfwIsOn(t *testing.T) {
	m := newFakeMachine(t, true)
	for setting, want := range map[string]bool{"ENABLED=no": false, "ENABLED=yes": true} {
		m.writeFile("/etc/ufw/ufw.conf", "# a comment\n"+setting+"\nLOGLEVEL=low\n")
		m.install(HostingUnchanged)
		if strings.Contains(m.out.String(), "ufw allow") != want {
			t.Errorf("with %s, it said %s", setting, &m.out)
		}
	}
}

func TestInstall_RefusesHostingWhileAnEarlierInstallationOverridesThePackage(t *testing.T) {
	m := newHostingMachine(t)
	m.install(HostingUnchanged)
	m.installPackage()
	m.Hosting = HostingOn
	if err := Install(t.Context(), m.Config); !errors.Is(err, ErrEarlierInstall) || !m.isMissing(HostingPath) {
		t.Errorf("got %v, and said %s", err, &m.out)
	}
	m.install(HostingOff) // removing the package needs this

	m.writeFile(SystemdUnitPath, "ExecStart="+debianBinaryPath+" run") // as "systemctl edit --full" leaves it
	m.install(HostingOn)
}

func TestInstall_KeepsHostingOnWhileAProgramIsUnsaved(t *testing.T) {
	for _, dataDir := range []string{StateDir, StateDir + "/encrypted"} {
		m := newHostingMachine(t)
		m.install(HostingOn)
		m.writeFile(dataDir+"/services/00000000000000a1.run", "the ID of a run that holds the lease")
		m.Hosting = HostingOff
		err := Install(t.Context(), m.Config)
		if !errors.Is(err, ErrUnsavedPrograms) || m.isMissing(HostingPath) {
			t.Fatalf("got %v, and said %s", err, &m.out)
		}
		if last := m.commandsRun[len(m.commandsRun)-1]; last != "systemctl start redhen.service" {
			t.Errorf("the last command is %s", last)
		}
	}
}
