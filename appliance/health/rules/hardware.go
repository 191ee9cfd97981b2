package rules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/board/clock"
	"redhen/board/disk"
)

// Thresholds of the hardware fault rules.
const (
	overheatMilliCelsius     = 85_000   // processors start to throttle at about this temperature
	diskWearThresholdPercent = 90       // share of a disk's rated life
	minReplacementDiskBytes  = 16 << 30 // minimum size of a disk that is suggested as a replacement
)

// machineInfo converts h to the hardware section of a report.
func machineInfo(h facts.Hardware, now time.Time) status.MachineInfo {
	b := h.BoardReport
	m := status.MachineInfo{Kind: b.BoardKind.String(), Model: b.Model, CPUThrottled: b.CPUThrottling.IsThrottled, RTCDriver: b.RTC.RTCDriverName}
	if b.CPUTemperature.Known {
		m.CPUCelsius = float64(b.CPUTemperature.MilliCelsius/100) / 10
	}
	addPowerInfo(&m, h, now)
	if h.HasVolume {
		d, v := h.StateVolume.Disk, h.StateVolume
		m.DataDisk = &status.DiskInfo{
			Name: d.Name, Kind: d.Kind.String(), Model: d.Model, Size: d.Size, ReadOnly: d.ReadOnly || v.ReadOnly,
			FailedCommands: d.ErrorStats.FailedCommands, FilesystemErrors: v.Health.ErrorCount, BytesWritten: v.Health.BytesWritten,
			Dropouts: len(h.DiskDropouts),
		}
		if d.Wear.Known {
			m.DataDisk.WearPercent = &d.Wear.LifeUsedPercent
		}
	}
	return m
}

// diskKindName returns the translated everyday name for a kind of disk.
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

// diskFinding returns a list with one finding (an occurrence of a fault) about the disk of this
// box. pairs holds further message placeholders as alternating names and values.
func (c *ruleContext) diskFinding(pairs ...string) []finding {
	d := c.Hardware.StateVolume.Disk
	return []finding{c.boxFinding(c.LocalBoxID, append([]string{"disk", diskKindName(c.Translator, d.Kind)}, pairs...)...)}
}

func findReadOnlyDisk(s *ruleContext) []finding {
	if h := s.Hardware; !h.HasVolume || !h.StateVolume.ReadOnly && !h.StateVolume.Disk.ReadOnly {
		return nil
	}
	return s.diskFinding()
}

func findWornDisk(s *ruleContext) []finding {
	l := s.Hardware.StateVolume.Disk.Wear
	if !s.Hardware.HasVolume || !l.IsWornOut && l.LifeUsedPercent < diskWearThresholdPercent && l.ReserveBlockState != disk.ReserveUrgent {
		return nil
	}
	return s.diskFinding()
}

// findDiskErrors reports errors that the file system has recorded. Failed disk commands do not
// count, because most USB disks reject a few commands when they are plugged in.
func findDiskErrors(s *ruleContext) []finding {
	v := s.Hardware.StateVolume
	if n := v.Health.ErrorCount; s.Hardware.HasVolume && n > 0 {
		list := s.diskFinding("faults", s.Translator.FormatCount(int(n), "fault"))
		list[0].technicalDetails = []string{fmt.Sprintf("%s: %d of the file system, %d failed commands", v.DeviceName, v.Health.ErrorCount, v.Disk.ErrorStats.FailedCommands)}
		return list
	}
	return nil
}

func findOverheating(s *ruleContext) []finding {
	b := s.Hardware.BoardReport
	if !(b.CPUThrottling.Known && b.CPUThrottling.IsThrottled && b.CPUThrottling.ThermallyThrottled) && !(b.CPUTemperature.Known && b.CPUTemperature.MilliCelsius >= overheatMilliCelsius) {
		return nil
	}
	degrees := ""
	if b.CPUTemperature.Known {
		degrees = fmt.Sprintf(" (%d °C)", b.CPUTemperature.MilliCelsius/1000)
	}
	return []finding{s.boxFinding(s.LocalBoxID, "degrees", degrees)}
}

// findUnsetClock reports a clock that shows an impossibly early time. The check needs no other box.
func findUnsetClock(s *ruleContext) []finding {
	if s.Now.Unix() >= clock.MinValidUnixTime {
		return nil
	}
	return []finding{s.boxFinding(s.LocalBoxID, "date", s.Translator.FormatLongDate(s.Now))}
}

// findBetterDisk reports an attached disk that would last longer than the SD card or USB stick in
// use.
func findBetterDisk(s *ruleContext) []finding {
	h := s.Hardware
	if !h.HasVolume || h.StateVolume.Disk.Kind != disk.SDCard && h.StateVolume.Disk.Kind != disk.USBStick {
		return nil
	} else if slices.ContainsFunc(s.Backups, status.Backup.IsPluggedIn) { // the advice would be to erase it
		return nil
	}
	best, ok := disk.BestForData(h.BoardReport.Disks, minReplacementDiskBytes)
	if !ok || best.Kind != disk.USBDisk && best.Kind != disk.SATA && best.Kind != disk.NVMe {
		return nil
	}
	return s.diskFinding("other", cmp.Or(best.Model, best.Name), "size", s.Translator.FormatBytes(best.Size))
}

func findWifiJoinError(s *ruleContext) []finding {
	if s.Wifi.JoinError == "" {
		return nil
	}
	return []finding{s.boxFinding(s.LocalBoxID, "trouble", s.Translator.Translate("wifi.trouble."+s.Wifi.JoinError, "name", s.Wifi.FailedNetworkName))}
}

// weakWifiSignalThreshold is the signal strength, in hundredths of a dBm, below which Wi-Fi loses many
// packets.
const weakWifiSignalThreshold = -8000

func findWeakWifi(s *ruleContext) []finding {
	if wifi := s.Wifi; wifi.NetworkName != "" && wifi.SignalStrength < weakWifiSignalThreshold {
		return []finding{s.boxFinding(s.LocalBoxID, "network", wifi.NetworkName)}
	}
	return nil
}

func findCardSettingsProblems(s *ruleContext) (list []finding) {
	for _, p := range s.CardSettingsProblems {
		list = append(list, s.boxFinding(s.LocalBoxID, "problem", i18n.EnsureFullStop(p.Translate(s.Translator))))
	}
	return list
}

func findRepairedStateFiles(s *ruleContext) []finding {
	if len(s.RepairedStateFiles) == 0 {
		return nil
	}
	return []finding{s.boxFinding(s.LocalBoxID)}
}
