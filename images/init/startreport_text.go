package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/board"
	"redhen/board/disk"
	"redhen/board/kmsg"
	"redhen/images/layout"
)

// Labels of the lines that the next start reads back.
const (
	stageLabel       = "Progress: "
	shortStartsLabel = "Short starts in a row: "
)

// Limits of the parts of a report.
const (
	maxProblemBytes     = 600
	maxReportedWarnings = 30
)

// format returns the text of the report. It contains no names, keys, addresses or serial numbers.
func (r *startReporter) format(now startProgress, previous startStage, shortStarts int) string {
	hardware := board.Read(r.rootFS)
	release, _ := layout.ReadReleaseInfo(r.rootFS) // on error, the release is reported as unknown
	lines := []string{
		"redhen start report",
		"The box rewrites this file at each start. It has no names, keys, addresses or serial numbers.",
		"",
		stageLabel + string(now.stage),
	}
	for _, p := range now.problems {
		if p != "" {
			lines = append(lines, "Problem: "+formatProblem(p))
		}
	}
	lines = append(lines,
		fmt.Sprintf("Written: %v after the kernel started, at %s UTC by the box's clock", hardware.Uptime.Round(time.Second), time.Now().UTC().Format(time.DateTime)),
		"Last stop: "+r.stopCause,
		"Progress of the last reported start: "+cmp.Or(string(previous), "unknown"),
		shortStartsLabel+strconv.Itoa(shortStarts),
	)
	if shortStarts >= maxShortStarts {
		lines = append(lines, fmt.Sprintf("The box may be in a restart loop. To spare the card, only a start that lasts %.0f minutes updates this file.", settledUptime.Minutes()))
	}
	lines = append(lines, "",
		fmt.Sprintf("Release: %s (number %d, image %s)", cmp.Or(release.ReleaseName, "unknown"), release.ReleaseNumber, release.Board),
		"Slot: "+string((&bootState{rootFS: r.rootFS}).runningSlot()),
		fmt.Sprintf("Board: %s (%s), processor cores: %d", cmp.Or(hardware.Model, "unknown"), hardware.BoardKind, hardware.NumCPU),
		fmt.Sprintf("Memory: %d MiB, %d MiB available", hardware.TotalMemory>>20, hardware.AvailableMemory>>20),
	)
	return strings.Join(slices.Concat(lines, r.diskLines(hardware.Disks), r.networkLines(), r.kernelLines(hardware.SerialNumbers())), "\n") + "\n"
}

// formatProblem makes one anonymous line of a message. Messages put the name of a disk, which may
// end in its serial number, in curly quotes.
func formatProblem(text string) string {
	text = regexp.MustCompile(`“[^”]*”`).ReplaceAllString(text, "(name)")
	text = kmsg.Anonymize(strings.Join(strings.Fields(text), " "))
	return strings.ToValidUTF8(text[:min(len(text), maxProblemBytes)], "")
}

func (r *startReporter) diskLines(disks []disk.Disk) (lines []string) {
	for _, d := range disks {
		line := fmt.Sprintf("Disk %s: %s, %.1f GB, %d partitions", d.Name, d.Kind, float64(d.Size)/1e9, len(d.Partitions))
		if d.ReadOnly {
			line += ", write-protected"
		}
		lines = append(lines, line)
	}
	v, err := disk.VolumeOf(r.rootFS, layout.StateDir)
	if err != nil || v.FileSystem != "ext4" {
		return append(lines, "Data: not mounted")
	}
	line := fmt.Sprintf("Data: %s mounted at %s, %d file system errors", v.DeviceName, v.MountPoint, v.Health.ErrorCount)
	if v.ReadOnly {
		line += ", read-only"
	}
	if u, err := disk.UsageOf(v.MountPoint); err == nil {
		line += fmt.Sprintf(", %d of %d MiB free", u.AvailableBytes>>20, u.Size>>20)
	}
	return append(lines, line)
}

// networkLines describes each physical network interface
// (linux/Documentation/ABI/testing/sysfs-class-net).
func (r *startReporter) networkLines() (lines []string) {
	devices, _ := fs.Glob(r.rootFS, "sys/class/net/*/device") // the pattern is valid
	for _, device := range devices {
		dir := strings.TrimSuffix(device, "device")
		name, state := strings.Split(dir, "/")[3], "not connected"
		if carrier, _ := fs.ReadFile(r.rootFS, dir+"carrier"); strings.HasPrefix(string(carrier), "1") { // unreadable while the interface is down
			state = "connected, no IP address"
			if r.hasAddress(name) {
				state = "connected, has an IP address"
			}
		}
		lines = append(lines, fmt.Sprintf("Network %s: %s", kmsg.Anonymize(name), state))
	}
	if lines == nil {
		return []string{"Network: no adapter found"}
	}
	return lines
}

// hasRoutableAddress reports whether a network interface has an address that is not link-local.
func hasRoutableAddress(name string) bool {
	iface, err := net.InterfaceByName(name)
	if err != nil {
		return false
	}
	addrs, _ := iface.Addrs() // on error, no address is known
	return slices.ContainsFunc(addrs, func(a net.Addr) bool {
		prefix, ok := a.(*net.IPNet)
		return ok && prefix.IP.IsGlobalUnicast()
	})
}

// kernelLines lists the kernel's warnings, without addresses and without the given serial numbers.
func (r *startReporter) kernelLines(serialNumbers []string) []string {
	records, err := r.readKernelLog()
	if err != nil {
		return []string{"", "Kernel warnings: " + err.Error()}
	}
	all, anonymize := kmsg.Warnings(records, len(records)), kmsg.NewAnonymizer(serialNumbers)
	lines := []string{"", fmt.Sprintf("Kernel warnings: %d, newest first", len(all))}
	for _, w := range slices.Backward(kmsg.Warnings(all, maxReportedWarnings)) { // a report that is too long loses its end
		w.Text = anonymize(w.Text)
		lines = append(lines, w.String())
	}
	return lines
}

// previousStart is what the report on the card says about an earlier start.
type previousStart struct {
	stage       startStage // "" if unknown
	shortStarts int        // from 0 to maxShortStarts
}

// parsePreviousStart parses a report that a power cut or a text editor may have changed. It takes
// over only known values, and treats anything else as missing.
func parsePreviousStart(report string) (p previousStart) {
	stages := []startStage{stageDisks, stageFailed, stageMigrating, stageStarting, stageDegraded, stageServing}
	for line := range strings.Lines(report) {
		line = strings.TrimSpace(line)
		if stage, ok := strings.CutPrefix(line, stageLabel); ok && slices.Contains(stages, startStage(stage)) {
			p.stage = startStage(stage)
		}
		if count, ok := strings.CutPrefix(line, shortStartsLabel); ok {
			if n, err := strconv.Atoi(count); err == nil {
				p.shortStarts = min(max(n, 0), maxShortStarts)
			}
		}
	}
	return p
}
