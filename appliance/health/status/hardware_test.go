package status

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"redhen/appliance/i18n"
	"redhen/board"
	"redhen/board/boardtest"
	"redhen/board/disk"
)

// factsOnBoard returns the facts of three healthy houses, seen from a box that runs on the named
// fake board of package boardtest.
func factsOnBoard(name, dir string, change func(fstest.MapFS)) Facts {
	tree := boardtest.NewFS(name)
	change(tree)
	f := healthyFacts(3)
	f.Hardware = ReadHardware(tree, dir)
	return f
}

func leaveUnchanged(fstest.MapFS) {}

// fixedMessage is a message about the SD card that is the same in every language.
type fixedMessage string

func (c fixedMessage) Translate(*i18n.Translator) string { return string(c) }

// hardwareScenarios returns facts that trigger each hardware fault, by fault code.
func hardwareScenarios() map[FaultCode]Facts {
	hot, low, wasLow, unset, card, worn := healthyFacts(3), healthyFacts(3), healthyFacts(3), healthyFacts(3), healthyFacts(3), healthyFacts(3)
	hot.Hardware.Board = board.HardwareReport{Temperature: board.Temperature{Known: true, MilliCelsius: 86_200}}
	low.Hardware.Board.PowerSupply = board.PowerSupply{Known: true, UnderVoltage: true, HadUnderVoltage: true}
	wasLow.Hardware.Board.PowerSupply = board.PowerSupply{Known: true, HadUnderVoltage: true}
	wifi, weak := healthyFacts(3), healthyFacts(3)
	wifi.Wifi.JoinError, wifi.Wifi.FailedNetwork = "absent", "Attic"
	unset.Now = time.Date(1970, 1, 1, 0, 5, 0, 0, time.UTC)
	weak.Wifi = Wifi{Network: "Attic", SignalStrength: -8500}
	card.CardSettingsProblems = []Translatable{fixedMessage("redhen-wifi.txt, line 2: a Wi-Fi password has 8 to 63 characters")}
	worn.Hardware = Hardware{HasVolume: true, Volume: disk.Volume{Disk: disk.Disk{Kind: disk.EMMC, Wear: disk.Wear{Known: true, PercentUsed: 90}}}}
	repaired := healthyFacts(3)
	repaired.RepairedStateFiles = []string{"tickets"}
	return map[FaultCode]Facts{
		CodeStateFileRepaired: repaired,
		CodeDiskReadOnly:      factsOnBoard("zero2w", "/perm/redhen", leaveUnchanged), CodeDiskErrors: factsOnBoard("pi3", "/perm/redhen", leaveUnchanged),
		CodeDiskWorn: worn, CodeOverheating: hot, CodePowerLow: low, CodePowerWasLow: wasLow, CodeClockUnset: unset, CodeCardSettingsInvalid: card, CodeWifiJoinFailed: wifi, CodeWifiWeak: weak,
		CodeBetterDiskAvailable: factsOnBoard("pi4", "/perm/redhen", func(m fstest.MapFS) {
			boardtest.SetFile(m, "proc/self/mountinfo", "31 1 179:4 / /perm rw,relatime - ext4 /dev/mmcblk0p4 rw\n")
		}),
	}
}

// hardwareFaultCodes returns the codes of the hardware faults in the report for f.
func hardwareFaultCodes(f Facts) (list []string) {
	machine := hardwareScenarios()
	for _, x := range BuildReport(f).Faults {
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
	if got := hardwareFaultCodes(healthyFacts(3)); len(got) != 0 {
		t.Errorf("nothing is known of the machine, and yet: %q", got)
	}
}

func TestHardware_Thresholds(t *testing.T) {
	for want, edit := range map[string]func(*Hardware){
		"hot": func(h *Hardware) {
			h.Board.CPUThrottling = board.CPUThrottling{Known: true, Throttled: true, ThermallyThrottled: true}
		},
		"":               func(h *Hardware) { h.Board.Temperature = board.Temperature{Known: true, MilliCelsius: 84_999} },
		"disk-worn":      func(h *Hardware) { h.Volume.Disk.Wear.ReserveBlocks = disk.ReserveUrgent },
		"disk-read-only": func(h *Hardware) { h.Volume.ReadOnly = true },
		"disk-faults":    func(h *Hardware) { h.Volume.Health.Errors = 1 },
	} {
		f := healthyFacts(3)
		f.Hardware.HasVolume = true
		edit(&f.Hardware)
		if got := strings.Join(hardwareFaultCodes(f), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f := healthyFacts(3) // throttling caused by under-voltage is not overheating
	f.Hardware.Board.CPUThrottling = board.CPUThrottling{Known: true, Throttled: true}
	if got := hardwareFaultCodes(f); len(got) != 0 {
		t.Errorf("got %q", got)
	}
}

func TestHardware_ReportJSON(t *testing.T) {
	b, err := json.Marshal(BuildReport(factsOnBoard("pc", "/var/lib/redhen", leaveUnchanged)).Machine)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"kind":"pc"`, `"name":"mmcblk0"`, `"kind":"emmc"`, `"worn":70`, `"written":107374182400`} {
		if !strings.Contains(string(b), want) {
			t.Errorf("lacks %s: %s", want, b)
		}
	}
	b, err = json.Marshal(BuildReport(healthyFacts(3)).Machine)
	if err != nil || string(b) != `{"kind":"unknown"}` {
		t.Errorf("nothing is known: %s, %v", b, err)
	}
}

// The monitor caches the hardware information and rereads it when it has expired.
func TestMonitor_CachesHardware(t *testing.T) {
	c, now, reads := newFakeNode(t), testNoon, 0
	m, err := New(Config{Box: boxID(1), RaftNode: c, Now: func() time.Time { return now }, ReportMaxAge: time.Nanosecond,
		Hardware: func() Hardware { reads++; return Hardware{Board: board.HardwareReport{Model: "a board"}} }})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []int{1, 1, 2} {
		if r, err := m.Report(t.Context()); err != nil || r.Machine.Model != "a board" || reads != want {
			t.Errorf("report %d: %q after %d reads, want %d; %v", i, r.Machine.Model, reads, want, err)
		}
		now = now.Add(8 * time.Second)
	}
}
