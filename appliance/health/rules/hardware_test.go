package rules_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/healthtest"
	"redhen/appliance/health/monitor"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/board"
	"redhen/board/boardtest"
	"redhen/board/disk"
)

// factsOnBoard returns the facts of three healthy houses, seen from a box that runs on the named
// fake board of package boardtest.
func factsOnBoard(name, dir string, change func(fstest.MapFS)) rules.Facts {
	tree := boardtest.NewFS(name)
	change(tree)
	f := healthtest.HealthyFacts(3)
	f.Hardware = monitor.ReadHardware(tree, dir)
	return f
}

func leaveUnchanged(fstest.MapFS) {}

// fixedMessage is a message about the SD card that is the same in every language.
type fixedMessage string

func (m fixedMessage) Translate(*i18n.Translator) string { return string(m) }

// hardwareScenarios returns facts that trigger each hardware fault, by fault code.
func hardwareScenarios() map[status.FaultCode]rules.Facts {
	hot, low, wasLow, unset, card, worn := healthtest.HealthyFacts(3), healthtest.HealthyFacts(3), healthtest.HealthyFacts(3), healthtest.HealthyFacts(3), healthtest.HealthyFacts(3), healthtest.HealthyFacts(3)
	hot.Hardware.BoardReport = board.HardwareReport{CPUTemperature: board.Temperature{Known: true, MilliCelsius: 86_200}}
	low.Hardware.BoardReport.PowerSupply = board.PowerSupply{Known: true, HasUnderVoltage: true, HadUnderVoltage: true}
	wasLow.Hardware.VoltageDrops = dropsEnding(time.Hour)
	wifi, weak := healthtest.HealthyFacts(3), healthtest.HealthyFacts(3)
	wifi.Wifi.JoinError, wifi.Wifi.FailedNetworkName = "absent", "Attic"
	unset.Now = time.Date(1970, 1, 1, 0, 5, 0, 0, time.UTC)
	weak.Wifi = facts.Wifi{NetworkName: "Attic", SignalStrength: -8500}
	card.CardSettingsProblems = []facts.Translatable{fixedMessage("redhen-wifi.txt, line 2: a Wi-Fi password has 8 to 63 characters")}
	worn.Hardware = facts.Hardware{HasVolume: true, StateVolume: disk.Volume{Disk: disk.Disk{Kind: disk.EMMC, Wear: disk.Wear{Known: true, LifeUsedPercent: 90}}}}
	repaired := healthtest.HealthyFacts(3)
	repaired.RepairedStateFiles = []string{"tickets"}
	updatable, old := healthtest.HealthyFacts(3), healthtest.HealthyFacts(3)
	updatable.Release, old.Release = facts.Release{Name: "1.0", IsYearOld: true, AvailableName: "1.1"}, facts.Release{Name: "1.0", IsYearOld: true}
	return map[status.FaultCode]rules.Facts{
		status.CodeUpdateAvailable: updatable, status.CodeReleaseOld: old,
		status.CodeDiskDropouts: factsWithDropouts(time.Hour, 50*time.Hour), status.CodeInodesLow: factsWithFreeInodes(20_000), status.CodeInodesExhausted: factsWithFreeInodes(0),

		status.CodeStateFileRepaired: repaired,
		status.CodeUSBPowerLimited:   factsWithPower(board.PowerSupply{SupplyMilliamps: 3000, IsUSBCurrentLimited: true}, facts.VoltageDrops{}, disk.USBDisk),
		status.CodeUSBOverCurrent:    factsWithPower(board.PowerSupply{HadUSBOverCurrent: true}, facts.VoltageDrops{}, disk.USBDisk),
		status.CodeDiskReadOnly:      factsOnBoard("zero2w", "/perm/redhen", leaveUnchanged), status.CodeDiskErrors: factsOnBoard("pi3", "/perm/redhen", leaveUnchanged),
		status.CodeDiskWorn: worn, status.CodeOverheating: hot, status.CodePowerLow: low, status.CodePowerWasLow: wasLow, status.CodeClockUnset: unset, status.CodeCardSettingsInvalid: card, status.CodeWifiJoinFailed: wifi, status.CodeWifiWeak: weak,
		status.CodeBetterDiskAvailable: factsOnBoard("pi4", "/perm/redhen", func(m fstest.MapFS) {
			boardtest.SetFile(m, "proc/self/mountinfo", "31 1 179:4 / /perm rw,relatime - ext4 /dev/mmcblk0p4 rw\n")
		}),
	}
}

// hardwareFaultCodes returns the codes of the hardware faults in the report for f.
func hardwareFaultCodes(f rules.Facts) (list []string) {
	machine := hardwareScenarios()
	for _, x := range rules.BuildReport(f).Faults {
		if _, ok := machine[x.Code]; ok {
			list = append(list, string(x.Code))
		}
	}
	return list
}

// Healthy boards have no faults, and faulty boards have the expected ones.
func TestHardware_ReportsExpectedFaultsPerBoard(t *testing.T) {
	for _, c := range []struct{ board, dir, want string }{
		{"pi4", "/perm/redhen", ""},
		{"pi5", "/perm/redhen", ""},
		{"vm", "/perm/redhen", ""},
		{"zero2w", "/perm/redhen", "disk-read-only"},
		{"pi3", "/perm/redhen", "disk-faults"},
		{"pc", "/tmp/redhen", ""}, // a memory file system
	} {
		got := strings.Join(hardwareFaultCodes(factsOnBoard(c.board, c.dir, leaveUnchanged)), " ")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.board, got, c.want)
		}
	}
	if got := hardwareFaultCodes(healthtest.HealthyFacts(3)); len(got) != 0 {
		t.Errorf("nothing is known of the machine, and yet: %q", got)
	}
}

func TestHardware_DoesNotAdviseMovingToBackupDisk(t *testing.T) {
	f := hardwareScenarios()[status.CodeBetterDiskAvailable]
	f.Backups = []status.Backup{{Kind: "disk", AddedAt: f.Now, DiskState: status.DiskRemovable}}
	if codes := hardwareFaultCodes(f); slices.Contains(codes, string(status.CodeBetterDiskAvailable)) {
		t.Errorf("got %q", codes)
	}
}

func TestHardware_Thresholds(t *testing.T) {
	for want, edit := range map[string]func(*facts.Hardware){
		"hot": func(h *facts.Hardware) {
			h.BoardReport.CPUThrottling = board.CPUThrottling{Known: true, IsThrottled: true, ThermallyThrottled: true}
		},
		"": func(h *facts.Hardware) {
			h.BoardReport.CPUTemperature = board.Temperature{Known: true, MilliCelsius: 84_999}
		},
		"disk-worn":      func(h *facts.Hardware) { h.StateVolume.Disk.Wear.ReserveBlockState = disk.ReserveUrgent },
		"disk-read-only": func(h *facts.Hardware) { h.StateVolume.ReadOnly = true },
		"disk-faults":    func(h *facts.Hardware) { h.StateVolume.Health.ErrorCount = 1 },
	} {
		f := healthtest.HealthyFacts(3)
		f.Hardware.HasVolume = true
		edit(&f.Hardware)
		if got := strings.Join(hardwareFaultCodes(f), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f := healthtest.HealthyFacts(3) // throttling caused by under-voltage is not overheating
	f.Hardware.BoardReport.CPUThrottling = board.CPUThrottling{Known: true, IsThrottled: true}
	if got := hardwareFaultCodes(f); len(got) != 0 {
		t.Errorf("got %q", got)
	}
}

func TestHardware_ReportJSON(t *testing.T) {
	b, err := json.Marshal(rules.BuildReport(factsOnBoard("pc", "/var/lib/redhen", leaveUnchanged)).Machine)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"kind":"pc"`, `"name":"mmcblk0"`, `"kind":"emmc"`, `"worn":70`, `"written":107374182400`} {
		if !strings.Contains(string(b), want) {
			t.Errorf("lacks %s: %s", want, b)
		}
	}
	b, err = json.Marshal(rules.BuildReport(healthtest.HealthyFacts(3)).Machine)
	if err != nil || string(b) != `{"kind":"unknown"}` {
		t.Errorf("nothing is known: %s, %v", b, err)
	}
}
