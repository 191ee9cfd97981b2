// Package board reports the hardware of a box and its condition: model, temperature, power supply,
// clock and disks. It reads /sys and /proc through an fs.FS, so a test can represent any board as a
// file tree. The package does not judge the readings. It returns numbers with units, and whether
// each is known.
package board

import (
	"io/fs"
	"strconv"
	"strings"
	"time"

	"redhen/board/disk"
)

// Kind is the type of board, in as much detail as redhen needs.
type Kind uint8

// The kinds of board.
const (
	UnknownKind Kind = iota
	Pi3              // 3, 3+ and their compute modules
	Pi4              // 4, 400, compute module 4
	Pi5              // 5, 500, compute module 5
	PiZero2W         // Zero 2 W
	OtherPi
	PC
	VirtualMachine
)

// String returns a short lower-case name of the kind, such as "pi4".
func (k Kind) String() string {
	return [...]string{"unknown", "pi3", "pi4", "pi5", "pizero2w", "otherpi", "pc", "virtual"}[min(k, VirtualMachine)]
}

// IsPi reports whether the board is a Raspberry Pi.
func (k Kind) IsPi() bool { return k >= Pi3 && k <= OtherPi }

// HardwareReport is a snapshot of a board's hardware and sensor readings.
type HardwareReport struct {
	BoardKind       Kind
	Model           string // "Raspberry Pi 4 Model B Rev 1.4", "Dell Inc. OptiPlex 3050"
	Serial          string // empty if the board has no serial number or only a placeholder
	NumCPU          int
	TotalMemory     int64         // total RAM, in bytes
	AvailableMemory int64         // bytes of RAM still available to programs
	Uptime          time.Duration // since the kernel started
	CPUTemperature  Temperature
	PowerSupply     PowerSupply
	CPUThrottling   CPUThrottling
	RTC             RealTimeClock
	Disks           []disk.Disk
}

// Temperature is the CPU temperature.
type Temperature struct {
	Known                bool
	MilliCelsius         int
	CriticalMilliCelsius int // at which the kernel shuts down; 0 if not reported
}

// CPUThrottling reports whether the CPU is throttled.
type CPUThrottling struct {
	Known              bool
	IsThrottled        bool // throttled now, for any reason
	WasThrottled       bool // throttled at some time since boot
	ThermallyThrottled bool // throttled now because of heat
}

// RealTimeClock describes the real-time clock (RTC), which keeps time while the box is off.
type RealTimeClock struct {
	RTCDriverName     string    // name of the RTC's driver; empty if there is no RTC to survive a power cut
	RTCTime           time.Time // the RTC's reading; zero if it cannot be read
	RTCBattery        RTCBattery
	KernelClockSource string // the kernel's clock source, such as "arch_sys_counter"
}

// RTCBattery is the RTC battery of a Raspberry Pi 5. A PC does not report its battery.
type RTCBattery struct {
	Known              bool
	Microvolts         int64 // 0 if no battery is connected
	ChargingMicrovolts int64 // charging voltage; 0 if the battery is not being charged
}

// KeepsTimeWhileOff reports whether the real-time clock (RTC) keeps running while the box is off.
// The parameter now is the system time. An RTC that is more than a minute behind it is assumed to
// have stopped while the box was off because its battery is flat, as in many old PCs.
func (c RealTimeClock) KeepsTimeWhileOff(now time.Time) bool {
	const maxLag = time.Minute
	stopped := !c.RTCTime.IsZero() && now.Sub(c.RTCTime) > maxLag
	return c.RTCDriverName != "" && !stopped && (!c.RTCBattery.Known || c.RTCBattery.Microvolts >= 2_000_000)
}

// SerialNumbers returns the serial numbers of the board and its disks. An unknown number is "".
func (r HardwareReport) SerialNumbers() []string {
	numbers := []string{r.Serial}
	for _, d := range r.Disks {
		numbers = append(numbers, d.Serial)
	}
	return numbers
}

// Read inspects the board through a file system rooted at /. It never fails: a value whose file is
// missing is reported as unknown.
func Read(fsys fs.FS) HardwareReport {
	t := sysReader{fsys}
	r := HardwareReport{
		NumCPU: t.countCPUs(), TotalMemory: t.readMemInfo("MemTotal:"), AvailableMemory: t.readMemInfo("MemAvailable:"),
		CPUTemperature: t.readTemperature(), RTC: t.readRealTimeClock(), Disks: disk.List(fsys),
	}
	r.BoardKind, r.Model, r.Serial = t.readModel()
	flags := t.readFirmwareThrottling()
	r.PowerSupply, r.CPUThrottling = t.readPowerSupply(flags), t.readThrottling(flags)
	if up, _, ok := strings.Cut(t.readText("proc/uptime"), " "); ok {
		if s, err := strconv.ParseFloat(up, 64); err == nil && s >= 0 && s < 1e9 {
			r.Uptime = time.Duration(s * float64(time.Second)).Truncate(10 * time.Millisecond)
		}
	}
	return r
}

// sysReader reads the small text files in /sys and /proc.
type sysReader struct{ fs.FS }

// readText returns the content of a file without leading and trailing white space and NUL bytes. It
// returns "" if the file is unreadable or larger than 64 KiB.
func (s sysReader) readText(name string) string {
	b, err := fs.ReadFile(s, name)
	if err != nil || len(b) > 64<<10 {
		return ""
	}
	return strings.Trim(string(b), " \t\n\x00")
}

// readInt parses a file as a decimal integer. ok is false if the file does not contain one.
func (s sysReader) readInt(name string) (n int64, ok bool) {
	n, err := strconv.ParseInt(s.readText(name), 10, 64)
	return n, err == nil
}

func (s sysReader) glob(pattern string) []string {
	names, _ := fs.Glob(s, pattern) // never fails: the patterns are constants
	return names
}
