package status

import (
	"fmt"
	"io/fs"
	"time"

	"redhen/appliance/i18n"
	"redhen/board"
	"redhen/board/clock"
	"redhen/board/disk"
)

// Bounds of the rules about the machine.
const (
	overheatMilliCelsius = 85_000   // thousandths of a degree: processors slow down about there
	wornLifePercent      = 90       // per cent of a disk's planned life
	minBetterDiskBytes   = 16 << 30 // bytes: what a disk must have to be a better place
)

// Hardware is the machine that a box runs on. The zero value is not known.
type Hardware struct {
	Board     board.Report
	Volume    disk.Volume // that holds the state directory
	HasVolume bool        // Volume is known
}

// ReadHardware reads the machine from a file system rooted at /; dir is the state
// directory, as an absolute path.
func ReadHardware(fsys fs.FS, dir string) Hardware {
	h := Hardware{Board: board.Read(fsys)}
	v, err := disk.VolumeOf(fsys, dir)
	h.Volume, h.HasVolume = v, err == nil // in memory or on the network there is no disk to tell of
	return h
}

// Wifi is the Wi-Fi that a box sends by, and how it stands there.
type Wifi struct {
	Network       string // empty: none, or a cable is better
	Signal        int    // hundredths of dBm
	JoinError     string // why the Wi-Fi is not joined, as package wifi names it; empty when all is well
	FailedNetwork string // that Wi-Fi
}

// MachineInfo is what a report says of the machine that this box runs on. What is not known
// is left out.
type MachineInfo struct {
	Kind      string    `json:"kind"` // "pi4", "pc", "virtual", …
	Model     string    `json:"model,omitempty"`
	Celsius   float64   `json:"celsius,omitempty"` // of the processor
	Power     string    `json:"power,omitempty"`   // "good", "low", "was low"
	Throttled bool      `json:"slowed,omitempty"`  // the processor is held back now
	Clock     string    `json:"clock,omitempty"`   // driver of the clock chip; none: it forgets the time without power
	Disk      *DiskInfo `json:"disk,omitempty"`    // that holds what the box keeps
}

// DiskInfo is the disk that holds what a box keeps.
type DiskInfo struct {
	Name             string `json:"name"`
	Kind             string `json:"kind"` // "card", "usb", "nvme", …
	Model            string `json:"model,omitempty"`
	Size             int64  `json:"size"`
	ReadOnly         bool   `json:"readOnly,omitempty"`
	WearPercent      *int   `json:"worn,omitempty"`    // per cent of its planned life
	FailedCommands   int64  `json:"failed,omitempty"`  // commands that failed since the start
	FilesystemErrors int64  `json:"errors,omitempty"`  // of the file system, since it was checked last
	BytesWritten     int64  `json:"written,omitempty"` // bytes, since the file system was made
}

func (h Hardware) machineInfo() MachineInfo {
	b := h.Board
	m := MachineInfo{Kind: b.Kind.String(), Model: b.Model, Throttled: b.Throttle.Throttled, Clock: b.Clock.RTCDriver}
	if b.Temperature.Known {
		m.Celsius = float64(b.Temperature.MilliCelsius/100) / 10
	}
	switch {
	case b.Power.Known && b.Power.UnderVoltage:
		m.Power = "low"
	case b.Power.Known && b.Power.HadUnderVoltage:
		m.Power = "was low"
	case b.Power.Known:
		m.Power = "good"
	}
	if h.HasVolume {
		d, v := h.Volume.Disk, h.Volume
		m.Disk = &DiskInfo{
			Name: d.Name, Kind: d.Kind.String(), Model: d.Model, Size: d.Size, ReadOnly: d.ReadOnly || v.ReadOnly,
			FailedCommands: d.Errors.FailedCommands, FilesystemErrors: v.Health.Errors, BytesWritten: v.Health.BytesWritten,
		}
		if d.Wear.Known {
			m.Disk.WearPercent = &d.Wear.PercentUsed
		}
	}
	return m
}

// diskKindName is what people call a disk.
func diskKindName(tr *i18n.Translator, k disk.Kind) string {
	switch k {
	case disk.SDCard:
		return tr.Translate("disk.card")
	case disk.USBStick:
		return tr.Translate("disk.stick")
	case disk.EMMC:
		return tr.Translate("disk.built-in")
	}
	return tr.Translate("disk.disk")
}

// diskFinding is a finding about the disk of this box.
func (s *ruleContext) diskFinding(pairs ...string) []finding {
	d := s.Hardware.Volume.Disk
	return []finding{s.boxFinding(s.Self, append([]string{"disk", diskKindName(s.Translator, d.Kind)}, pairs...)...)}
}

func findReadOnlyDisk(s *ruleContext) []finding {
	if h := s.Hardware; !h.HasVolume || !h.Volume.ReadOnly && !h.Volume.Disk.ReadOnly {
		return nil
	}
	return s.diskFinding()
}

func findWornDisk(s *ruleContext) []finding {
	l := s.Hardware.Volume.Disk.Wear
	if !s.Hardware.HasVolume || !l.WornOut && l.PercentUsed < wornLifePercent && l.Reserve != disk.ReserveUrgent {
		return nil
	}
	return s.diskFinding()
}

// findDiskErrors tells of faults that the file system has met. Failed commands do not
// count: most USB disks refuse some when they are plugged in.
func findDiskErrors(s *ruleContext) []finding {
	v := s.Hardware.Volume
	if n := v.Health.Errors; s.Hardware.HasVolume && n > 0 {
		list := s.diskFinding("faults", s.Translator.FormatCount(int(n), "fault"))
		list[0].details = []string{fmt.Sprintf("%s: %d of the file system, %d failed commands", v.Device, v.Health.Errors, v.Disk.Errors.FailedCommands)}
		return list
	}
	return nil
}

func findOverheating(s *ruleContext) []finding {
	b := s.Hardware.Board
	if !(b.Throttle.Known && b.Throttle.Throttled && b.Throttle.ThermallyThrottled) && !(b.Temperature.Known && b.Temperature.MilliCelsius >= overheatMilliCelsius) {
		return nil
	}
	degrees := ""
	if b.Temperature.Known {
		degrees = fmt.Sprintf(" (%d °C)", b.Temperature.MilliCelsius/1000)
	}
	return []finding{s.boxFinding(s.Self, "degrees", degrees)}
}

func findUnderVoltage(now bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		p := s.Hardware.Board.Power
		if !p.Known || now != p.UnderVoltage || !p.UnderVoltage && !p.HadUnderVoltage {
			return nil
		}
		return []finding{s.boxFinding(s.Self)}
	}
}

// findUnsetClock tells of a clock that cannot be right, whoever is in reach.
func findUnsetClock(s *ruleContext) []finding {
	if s.Now.Unix() >= clock.MinValidUnixTime {
		return nil
	}
	return []finding{s.boxFinding(s.Self, "date", s.Translator.FormatLongDate(s.Now))}
}

// findBetterDisk tells of a disk that would last longer than the card.
func findBetterDisk(s *ruleContext) []finding {
	h := s.Hardware
	if !h.HasVolume || h.Volume.Disk.Kind != disk.SDCard && h.Volume.Disk.Kind != disk.USBStick {
		return nil
	}
	best, ok := disk.BestForData(h.Board.Disks, minBetterDiskBytes)
	if !ok || best.Kind != disk.USBDisk && best.Kind != disk.SATA && best.Kind != disk.NVMe {
		return nil
	}
	return s.diskFinding("other", stringOr(best.Model, best.Name), "size", s.Translator.FormatBytes(best.Size))
}

func findWifiJoinError(s *ruleContext) []finding {
	if s.Wifi.JoinError == "" {
		return nil
	}
	return []finding{s.boxFinding(s.Self, "trouble", s.Translator.Translate("wifi.trouble."+s.Wifi.JoinError, "name", s.Wifi.FailedNetwork))}
}

// weakSignalThreshold is in hundredths of dBm: below it Wi-Fi loses much of what it sends.
const weakSignalThreshold = -8000

func findWeakWifi(s *ruleContext) []finding {
	if wifi := s.Wifi; wifi.Network != "" && wifi.Signal < weakSignalThreshold {
		return []finding{s.boxFinding(s.Self, "network", wifi.Network)}
	}
	return nil
}

func findCardSettingsProblems(s *ruleContext) (list []finding) {
	for _, p := range s.CardProblems {
		list = append(list, s.boxFinding(s.Self, "problem", i18n.EnsureFullStop(p.Translate(s.Translator))))
	}
	return list
}

func findRepairedStateFiles(s *ruleContext) []finding {
	if len(s.RepairedStateFiles) == 0 {
		return nil
	}
	return []finding{s.boxFinding(s.Self)}
}

// hardwareMaxAge is how old what was read of the machine may be.
const hardwareMaxAge = 15 * time.Second

// cachedHardware reads the machine, seldom: on some Raspberry Pis each reading is logged.
func (m *Monitor) cachedHardware(now time.Time) Hardware {
	m.hardwareMu.Lock()
	defer m.hardwareMu.Unlock()
	if m.cfg.Hardware != nil && (m.hardwareReadAt.IsZero() || now.Sub(m.hardwareReadAt).Abs() >= hardwareMaxAge) {
		m.lastHardware, m.hardwareReadAt = m.cfg.Hardware(), now
	}
	return m.lastHardware
}
