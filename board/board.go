// Package board tells what a box is made of and how it fares: model, temperature,
// power, clock, disks. It reads /sys and /proc through an fs.FS, so that every board
// can be had as a tree in a test. It judges nothing: numbers with units, and whether
// they are known.
package board

import (
	"io/fs"
	"strconv"
	"strings"
	"time"

	"redhen/board/disk"
)

// Kind is what a board is, as far as it matters to redhen.
type Kind uint8

// Kinds of boards.
const (
	UnknownKind Kind = iota
	Pi3              // 3, 3+, and their compute modules
	Pi4              // 4, 400, compute module 4
	Pi5              // 5, 500, compute module 5
	PiZero2W         // Zero 2 W
	OtherPi
	PC
	VirtualMachine // a virtual machine
)

// String returns the name of the constant in lower case.
func (k Kind) String() string {
	return [...]string{"unknown", "pi3", "pi4", "pi5", "pizero2w", "otherpi", "pc", "virtual"}[min(k, VirtualMachine)]
}

// IsPi reports whether the board is a Raspberry Pi.
func (k Kind) IsPi() bool { return k >= Pi3 && k <= OtherPi }

// Report is a board at one moment.
type Report struct {
	Kind            Kind
	Model           string // "Raspberry Pi 4 Model B Rev 1.4", "Dell Inc. OptiPlex 3050"
	Serial          string // of the board; empty when it has none, or none that means anything
	NumCPU          int
	TotalMemory     int64         // bytes
	AvailableMemory int64         // bytes that programs can still have
	Uptime          time.Duration // since the kernel started
	Temperature     Temperature
	Power           Power
	Throttle        Throttle
	Clock           Clock
	Disks           []disk.Disk
}

// Temperature is that of the processor.
type Temperature struct {
	Known                bool
	MilliCelsius         int // thousandths of a degree Celsius
	CriticalMilliCelsius int // where the kernel switches off, thousandths; 0 when it does not say
}

// Power is the supply of a Raspberry Pi. Other boards do not tell.
type Power struct {
	Known           bool
	UnderVoltage    bool // under-voltage within the last seconds
	HadUnderVoltage bool // since the start, as far as the firmware remembers
}

// Throttle is whether the processor is slowed down.
type Throttle struct {
	Known              bool
	Throttled          bool // slowed down, for whatever reason
	WasThrottled       bool // since the start
	ThermallyThrottled bool // Now, and because of heat
}

// Clock is what the box knows of time while it is off.
type Clock struct {
	RTCDriver         string    // name of the clock chip's driver; empty: none, time is lost with the power
	RTCTime           time.Time // what the chip shows; zero when it cannot be read
	Battery           Battery
	KernelClockSource string // the kernel's clock source, "arch_sys_counter"
}

// Battery is that of the clock chip of a Raspberry Pi 5. A PC does not tell.
type Battery struct {
	Known              bool
	Microvolts         int64 // volts, in millionths; 0: none is connected
	ChargingMicrovolts int64 // charging voltage, in millionths; 0: it is not charged
}

// KeepsTimeWhileOff reports whether the clock goes on while the box is off. now is the box's time: a chip that
// shows less was found wrong at the start, so its battery is flat, as in many an old PC.
func (c Clock) KeepsTimeWhileOff(now time.Time) bool {
	const maxLag = time.Minute
	stopped := !c.RTCTime.IsZero() && now.Sub(c.RTCTime) > maxLag
	return c.RTCDriver != "" && !stopped && (!c.Battery.Known || c.Battery.Microvolts >= 2_000_000)
}

// Read reads the board from a file system rooted at /. What is missing there is not
// known; there is no error.
func Read(fsys fs.FS) Report {
	t := sysReader{fsys}
	r := Report{
		NumCPU: t.countCPUs(), TotalMemory: t.readMemInfo("MemTotal:"), AvailableMemory: t.readMemInfo("MemAvailable:"),
		Temperature: t.readTemperature(), Clock: t.readClock(), Disks: disk.List(fsys),
	}
	r.Kind, r.Model, r.Serial = t.readModel()
	r.Power, r.Throttle = t.readPower()
	if up, _, ok := strings.Cut(t.readText("proc/uptime"), " "); ok {
		if s, err := strconv.ParseFloat(up, 64); err == nil && s >= 0 && s < 1e9 {
			r.Uptime = time.Duration(s * float64(time.Second)).Truncate(10 * time.Millisecond)
		}
	}
	return r
}

// sysReader reads small files.
type sysReader struct{ fs.FS }

// readText returns the content without blanks and zero bytes at its ends; empty when the
// file cannot be read or is not small.
func (t sysReader) readText(name string) string {
	b, err := fs.ReadFile(t, name)
	if err != nil || len(b) > 64<<10 {
		return ""
	}
	return strings.Trim(string(b), " \t\n\x00")
}

// readInt returns a decimal number; ok is false when there is none.
func (t sysReader) readInt(name string) (n int64, ok bool) {
	n, err := strconv.ParseInt(t.readText(name), 10, 64)
	return n, err == nil
}

func (t sysReader) glob(pattern string) []string {
	names, _ := fs.Glob(t, pattern) // the patterns are constants
	return names
}
