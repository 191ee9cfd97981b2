package install

import (
	"errors"
	"strings"
	"testing"
)

// A relay is installed only if some circle is allowed to use it. It keeps its settings across a
// reinstall and its key across an uninstall. A box on the same machine is not affected.
func TestInstallRelay_PreservesSettingsAndKey(t *testing.T) {
	m := newFakeMachine(t, true)
	if err := InstallRelay(t.Context(), m.Config, RelayOptions{}); !errors.Is(err, ErrNoAllowedCircles) || !m.isMissing(RelayUnitPath) || !m.isMissing(BinaryPath) || len(m.commandsRun) != 0 {
		t.Fatalf("for nobody: %v, or something was changed", err)
	}
	one, two := strings.Repeat("ab", 16), strings.Repeat("cd", 16)
	m.P2PPort = 4800
	if err := InstallRelay(t.Context(), m.Config, RelayOptions{AllowedCircles: []string{one, two}, DailyLimitGBPerCircle: 20}); err != nil {
		t.Fatal(err)
	}
	m.P2PPort = 0
	if err := InstallRelay(t.Context(), m.Config, RelayOptions{MetricsAddr: "127.0.0.1:9100"}); err != nil {
		t.Fatal(err)
	}
	got := m.readFile(RelaySettingsPath)
	for _, line := range []string{"REDHEN_ALLOW=" + one + "," + two, "REDHEN_P2P=4800", "REDHEN_DAILY_GB=20", "REDHEN_METRICS=127.0.0.1:9100"} {
		if !strings.Contains(got, "\n"+line+"\n") {
			t.Errorf("%s is not in\n%s", line, got)
		}
	}
	want := "systemctl daemon-reload; systemctl enable redhen-relay.service; systemctl restart redhen-relay.service"
	if all := strings.Join(m.commandsRun, "; "); !strings.HasSuffix(all, want) {
		t.Errorf("ran %s", all)
	}
	m.writeFile(SystemdUnitPath, "a box")
	m.writeFile(RelayStateDir+"/box.key", "the key")
	if err := UninstallRelay(t.Context(), m.Config); err != nil {
		t.Fatal(err)
	}
	if !m.isMissing(RelayUnitPath) || !m.isMissing(RelaySettingsPath) || m.isMissing(BinaryPath) || m.isMissing(SystemdUnitPath) || m.readFile(RelayStateDir+"/box.key") != "the key" {
		t.Error("too much or too little was taken away")
	}
	if err := UninstallRelay(t.Context(), m.Config); !errors.Is(err, ErrNotInstalled) {
		t.Errorf("taken away twice: %v", err)
	}
}

func TestInstallRelay_RequiresRootAndSystemd(t *testing.T) {
	r := RelayOptions{AllowedCircles: []string{strings.Repeat("ab", 16)}}
	m := newFakeMachine(t, true)
	m.CallerUID = 1000
	if err := InstallRelay(t.Context(), m.Config, r); !errors.Is(err, ErrNotRoot) {
		t.Errorf("not root: %v", err)
	}
	m = newFakeMachine(t, false)
	if err := InstallRelay(t.Context(), m.Config, r); !errors.Is(err, ErrNoSystemd) || !m.isMissing(BinaryPath) {
		t.Errorf("no systemd: %v", err)
	}
}

// The relay's unit has the same hardening lines as the box's unit, and it starts the relay with the
// values from the settings file.
func TestRelayUnitTemplate_IsHardened(t *testing.T) {
	hardeningSection := func(u string) string { return u[strings.Index(u, "# Not root"):] }
	if hardeningSection(relayUnitTemplate) != hardeningSection(unitTemplate) {
		t.Error("the units differ in what they forbid")
	}
	for _, line := range []string{
		"User=redhen", "StateDirectory=redhen-relay", "StateDirectoryMode=0700", "EnvironmentFile=/etc/default/redhen-relay",
		"ExecStart=@PROGRAM@ relay --state /var/lib/redhen-relay --allow ${REDHEN_ALLOW} --p2p ${REDHEN_P2P} --daily-gb ${REDHEN_DAILY_GB} --metrics ${REDHEN_METRICS} --invite-only --zone ${REDHEN_ZONE} --host ${REDHEN_HOST} --public-ip ${REDHEN_PUBLIC_IP}",
	} {
		if !strings.Contains(relayUnitTemplate, "\n"+line+"\n") {
			t.Errorf("no line %s", line)
		}
	}
}
