package selftest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/board"
	"redhen/board/disk"
	"redhen/board/kmsg"
	"redhen/images/layout"
	"redhen/provision/sleep"
)

const (
	// minMemory is the least RAM, in bytes, that the kernel of a 512 MB board reports.
	minMemory = 384 << 20
	// loadDuration is how long the processor and the disk run at full load.
	loadDuration = time.Minute
	// hotMilliCelsius is the temperature at which processors start to throttle.
	hotMilliCelsius = 85_000
)

func (t *Tester) checkBoard(context.Context) []Result {
	b, driverless := board.Read(t.cfg.MachineFS), devicesWithoutDriver(t.cfg.MachineFS)
	faults, _ := layout.ReadFaults(t.cfg.MachineFS) // an error leaves the faults that could be read
	r := passed(PartBoard, "selftest.board.ok", "model", cmp.Or(b.Model, runtime.GOARCH), "memory", b.TotalMemory>>20)
	switch {
	case b.TotalMemory == 0:
		r = notTried(PartBoard, "selftest.board.unknown")
	case b.TotalMemory < minMemory:
		r = problem(PartBoard, "selftest.board.memory", "selftest.do.memory", "memory", b.TotalMemory>>20)
	case len(faults) > 0:
		r = problem(PartBoard, "selftest.board.boot", "selftest.do.status")
	case len(driverless) > 0:
		r = problem(PartBoard, "selftest.board.driver", "selftest.do.report")
	}
	r = r.with(fmt.Sprintf("%s, %s, cores: %d, Linux %s, up %s", b.BoardKind, runtime.GOARCH, b.NumCPU, readText(t.cfg.MachineFS, "proc/sys/kernel/osrelease"), b.Uptime.Round(time.Second)))
	if t.cfg.Card != nil {
		r = r.with("running from slot " + string(t.cfg.Card.RunningSlot()))
	}
	for _, f := range faults {
		r = r.with("boot fault: " + string(f.Code))
	}
	return []Result{r.with(driverless...)}
}

// devicesWithoutDriver describes the PCI devices that a box could use but has no driver for.
func devicesWithoutDriver(fsys fs.FS) (found []string) {
	useful := []string{"0x0200", "0x0106", "0x0108", "0x0c03"} // the classes of Ethernet, SATA, NVMe and USB controllers
	devices, _ := fs.Glob(fsys, "sys/bus/pci/devices/*")       // the pattern is valid
	for _, dir := range devices {
		class := readText(fsys, dir+"/class")
		if slices.Contains(useful, class[:min(len(class), 6)]) && driverOf(fsys, dir) == noDriver {
			found = append(found, fmt.Sprintf("no driver for PCI device %s:%s of class %s", readText(fsys, dir+"/vendor"), readText(fsys, dir+"/device"), class))
		}
	}
	return found
}

const noDriver = "no driver"

// driverOf returns the name of the driver that is bound to a device in sysfs, or noDriver.
func driverOf(fsys fs.FS, device string) string {
	target, err := fs.ReadLink(fsys, device+"/driver")
	if err != nil {
		return noDriver
	}
	return path.Base(target)
}

// hasSDIOChip reports whether the board has a chip on the bus that Raspberry Pis use for Wi-Fi.
func hasSDIOChip(fsys fs.FS) bool {
	chips, _ := fs.ReadDir(fsys, "sys/bus/sdio/devices")
	return len(chips) > 0
}

// checkUnderLoad watches the supply voltage and the temperature while the box is as busy as it can
// be. It stops at the first problem.
func (t *Tester) checkUnderLoad(ctx context.Context) []Result {
	before := board.Read(t.cfg.MachineFS)
	if !before.PowerSupply.Known && !before.CPUTemperature.Known {
		return []Result{notTried(PartPower, "selftest.no-sensor"), notTried(PartHeat, "selftest.no-sensor")}
	}
	if !t.diskVerified { // without a reliable state file, a crash under load could repeat at every boot
		return []Result{notTried(PartPower, "selftest.skip.unsafe"), notTried(PartHeat, "selftest.skip.unsafe")}
	}
	ctx, cancel := context.WithTimeout(ctx, loadDuration)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer cancel()
	begin, now, hottest := time.Now(), before, before.CPUTemperature.MilliCelsius
	workers.Go(func() { t.loadCPU(ctx) })
	workers.Go(func() { t.loadDisk(ctx) })
	for !now.PowerSupply.HasUnderVoltage && !isHot(now) && sleep.For(ctx, time.Second) == nil { // the voltage alarm lasts two seconds
		now = board.Read(t.cfg.MachineFS)
		hottest = max(hottest, now.CPUTemperature.MilliCelsius)
	}
	completed := ctx.Err() != nil
	detail := fmt.Sprintf("from %d °C to %d °C in %s of load", before.CPUTemperature.MilliCelsius/1000, hottest/1000, time.Since(begin).Round(time.Second))
	return []Result{t.judgePower(now.PowerSupply, completed), judgeHeat(now, hottest, completed, detail)}
}

func isHot(b board.HardwareReport) bool {
	return b.CPUTemperature.MilliCelsius >= hotMilliCelsius || b.CPUThrottling.ThermallyThrottled
}

func (t *Tester) judgePower(p board.PowerSupply, completed bool) Result {
	records, _ := t.cfg.KernelLog() // only the log remembers a drop before the load began
	wasLow := slices.ContainsFunc(records, func(r kmsg.Record) bool { return strings.Contains(r.Text, board.UnderVoltageLogMessage) })
	volume, _ := disk.VolumeOf(t.cfg.MachineFS, t.cfg.StateDir) // zero if the data is not on one disk
	r := passed(PartPower, "selftest.power.ok")
	switch {
	case p.HasUnderVoltage:
		r = problem(PartPower, "selftest.power.low", "selftest.do.power")
	case wasLow || p.HadUnderVoltage || p.WasResetByUnderVoltage:
		r = problem(PartPower, "selftest.power.was-low", "selftest.do.power")
	case p.HadUSBOverCurrent || p.IsUSBCurrentLimited && volume.Disk.Kind == disk.USBDisk:
		r = problem(PartPower, "selftest.power.usb", "selftest.do.hub")
	case !p.Known:
		r = notTried(PartPower, "selftest.no-sensor")
	case !completed:
		r = notTried(PartPower, "selftest.skip.load")
	}
	if p.SupplyMilliamps > 0 {
		return r.with(fmt.Sprintf("the supply offers %d mA; USB limited to 600 mA: %t", p.SupplyMilliamps, p.IsUSBCurrentLimited))
	}
	return r
}

func judgeHeat(now board.HardwareReport, hottest int, completed bool, detail string) Result {
	switch {
	case !now.CPUTemperature.Known:
		return notTried(PartHeat, "selftest.no-sensor")
	case isHot(now):
		return problem(PartHeat, "selftest.heat.hot", "selftest.do.cool", "degrees", hottest/1000).with(detail)
	case !completed:
		return notTried(PartHeat, "selftest.skip.load").with(detail)
	}
	return passed(PartHeat, "selftest.heat.ok", "degrees", hottest/1000).with(detail)
}

// loadCPU keeps all cores busy until ctx is done.
func loadCPU(ctx context.Context) {
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for data := make([]byte, 64<<10); ctx.Err() == nil; runtime.Gosched() { // yields to the box's own work
				sha256.Sum256(data)
			}
		})
	}
	workers.Wait()
}

// loadDisk keeps the disk busy until ctx is done. After its first seconds it only reads, because a
// write during a voltage dip may damage a card. Errors end the load; checkDisk judges the disk.
func (t *Tester) loadDisk(ctx context.Context) {
	f, err := t.openScratch()
	if err != nil {
		return
	}
	defer f.Close()
	pattern := newTestPattern()
	blocks, err := pattern.write(ctx, f, minTestBlocks)
	for err == nil {
		err = pattern.verify(ctx, f, blocks)
	}
}
