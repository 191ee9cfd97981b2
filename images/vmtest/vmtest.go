// Package vmtest runs redhen's real images in QEMU, and lives with them: power cuts,
// updates, cards with settings. Everything is emulated (TCG), so that it shows the same
// on every computer; what no emulator has is the firmware of a Raspberry Pi.
package vmtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"redhen/images/disk/card"
	"redhen/images/layout"
)

// Config says what machine to run. Board and Disk are needed.
type Config struct {
	Board        layout.Board
	Disk         string   // raw; written to
	ReadOnlyDisk bool     // the disk cannot be written to
	MemoryMiB    int      // MiB; 0 = 1024
	Dir          string   // for its console and the like; it is there
	House        *House   // where it stands; nil: nowhere, with its pages alone in reach
	PeerAddr     string   // the box of a friend on this computer, host:port, without a House: for the machine it is at peerGuestAddr
	ExtraArgs    []string // more arguments of QEMU
	ExtraCmdline string   // more of the kernel's command line, with Direct
	// DirectBoot has QEMU start the kernel of slot a by itself, which saves half of the time
	// until the first page: for tests that are not about the boot loader.
	DirectBoot bool
	// AlternateHardware has it be another board: its card is an NVMe disk, its network has another address.
	AlternateHardware bool
	// Pi3Boot has the machine be a Raspberry Pi 3 as far as QEMU knows one: its kernel is
	// started by QEMU, since the firmware of a Raspberry Pi cannot be had.
	Pi3Boot *Pi3BootConfig
}

// Pi3BootConfig is what QEMU starts on a Raspberry Pi 3. Board is ARM64, and Disk has a size that
// is a power of two.
type Pi3BootConfig struct{ KernelPath, DeviceTreePath, Cmdline string }

// Machine is one that runs.
type Machine struct {
	Config
	httpPort int
	cmd      *exec.Cmd
	exited   chan struct{} // closed when QEMU is gone
}

// Where Debian has UEFI for virtual machines.
const (
	amd64FirmwarePath = "/usr/share/OVMF/OVMF_CODE_4M.fd"
	amd64EFIVarsPath  = "/usr/share/OVMF/OVMF_VARS_4M.fd"
	arm64FirmwarePath = "/usr/share/qemu-efi-aarch64/QEMU_EFI.fd"
)

// MissingDependency names what this computer lacks to run a board's machines; empty: nothing.
func MissingDependency(b layout.Board) string {
	for _, tool := range []string{qemuBinary(b), "mksquashfs", "unsquashfs"} {
		if _, err := exec.LookPath(tool); err != nil {
			return tool
		}
	}
	code := amd64FirmwarePath
	if b == layout.ARM64 {
		code = arm64FirmwarePath
	}
	if _, err := os.Stat(code); err != nil {
		return code
	}
	return ""
}

func qemuBinary(b layout.Board) string {
	if b == layout.ARM64 {
		return "qemu-system-aarch64"
	}
	return "qemu-system-x86_64"
}

// Start switches a machine on. It ends with ctx, by Cut, or by itself.
func Start(ctx context.Context, c Config) (*Machine, error) {
	if c.MemoryMiB == 0 {
		c.MemoryMiB = 1024
	}
	m := &Machine{Config: c, exited: make(chan struct{})}
	netdev, err := m.setUpNetwork()
	if err != nil {
		return nil, fmt.Errorf("start machine: %w", err)
	}
	args, err := m.boardArgs()
	if err != nil {
		return nil, fmt.Errorf("start machine: %w", err)
	}
	args = append(args, "-m", fmt.Sprint(c.MemoryMiB), "-display", "none", "-no-user-config", "-nodefaults",
		"-serial", "file:"+m.consolePath(), "-netdev", netdev, "-monitor", "unix:"+m.monitorSocketPath()+",server,nowait")
	args = append(append([]string{qemuBinary(c.Board)}, args...), c.ExtraArgs...)
	m.cmd = exec.CommandContext(ctx, args[0], args[1:]...)
	if c.House != nil {
		m.cmd = c.House.Command(ctx, args...) // ip becomes QEMU
	}
	var stderr bytes.Buffer
	m.cmd.Stderr = &stderr
	if err := m.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start machine: %w", err)
	}
	go func() { // ends with QEMU
		if err := m.cmd.Wait(); err != nil && stderr.Len() > 0 {
			os.WriteFile(filepath.Join(c.Dir, "qemu.log"), stderr.Bytes(), 0o644)
		}
		close(m.exited)
	}()
	return m, nil
}

// setUpNetwork finds the port of its pages, and returns the network in QEMU's words.
func (m *Machine) setUpNetwork() (netdev string, err error) {
	if m.House != nil {
		m.httpPort, err = m.House.startHTTPProxy()
		return m.House.netdevArg(), err
	}
	m.httpPort, err = freePort()
	netdev = fmt.Sprintf("user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:%d-:80", m.httpPort)
	if m.PeerAddr != "" && err == nil {
		var self string
		self, err = os.Executable()
		netdev += fmt.Sprintf(",guestfwd=tcp:%s-cmd:%s %s %s", peerGuestAddr, self, peerProxyArg, m.PeerAddr)
	}
	return netdev, err
}

// peerGuestAddr is where a machine has the box of a friend on this computer. QEMU runs a program
// for each call there: the test itself, with peerProxyArg for its first argument.
var peerGuestAddr = netip.MustParseAddrPort("10.0.2.100:4717")

const peerProxyArg = "calls-friend"

// proxyStdio connects its own input and output with an address, until either ends.
func proxyStdio(addr string) {
	c, err := net.Dial("tcp4", addr)
	if err != nil {
		return // the machine sees a call that ends
	}
	defer c.Close()
	go func() { // ends with the process
		io.Copy(c, os.Stdin)
		c.(*net.TCPConn).CloseWrite()
	}()
	io.Copy(os.Stdout, c)
}

// ClockArgs are QEMU's arguments for the clock of a PC. Where a program gets only a part of a
// processor, it goes on by 2 ns with each instruction, as on a small board: such a machine is
// slow, and never late. Elsewhere it is the computer's, since counting takes 1.7 times as long.
func ClockArgs() []string {
	const busyThreshold = 0.4
	if measureCPUShare(200*time.Millisecond) > busyThreshold {
		return nil
	}
	return []string{"-icount", "shift=1,sleep=on"}
}

// measureCPUShare returns the share of a processor that a program gets that wants one for some time.
func measureCPUShare(d time.Duration) float64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(rusageThread, &u); err != nil {
			return 0
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	begin, before := time.Now(), used()
	for time.Since(begin) < d {
	}
	return float64(used()-before) / float64(time.Since(begin))
}

const rusageThread = 1 // RUSAGE_THREAD of getrusage(2)

// boardArgs are the arguments that differ from board to board. A second thread for the
// processor hung one start in eight on amd64 (QEMU 7.2).
func (m *Machine) boardArgs() ([]string, error) {
	if m.Pi3Boot != nil {
		return m.pi3Args(), nil
	}
	drive := "file=" + m.Disk + ",format=raw,if=virtio,cache=unsafe"
	if m.ReadOnlyDisk {
		drive += ",readonly=on"
	}
	disk := []string{"-drive", drive, "-device", "virtio-net-pci,netdev=net"}
	if m.AlternateHardware {
		disk = []string{
			"-drive", strings.Replace(drive, "if=virtio", "if=none,id=card", 1), "-device", "nvme,drive=card,serial=1,bootindex=1",
			"-device", "virtio-net-pci,netdev=net,mac=52:54:00:65:43:21",
		}
	}
	if m.Board == layout.ARM64 {
		return append(disk, "-accel", "tcg,thread=multi", "-M", "virt", "-cpu", "cortex-a72", "-smp", "2", "-bios", arm64FirmwarePath), nil
	}
	disk = append(disk, "-accel", "tcg,thread=single", "-cpu", "max", "-smp", "1", "-device", "i6300esb", "-watchdog-action", "reset")
	disk = append(disk, ClockArgs()...)
	if m.DirectBoot {
		kernel, line, err := m.extractKernel()
		return append(disk, "-M", "pc,i8042=off", "-kernel", kernel, "-append", line+fastBootParams), err
	}
	vars := filepath.Join(m.Dir, "vars.fd")
	if _, err := os.Stat(vars); errors.Is(err, os.ErrNotExist) {
		b, err := os.ReadFile(amd64EFIVarsPath)
		if err == nil {
			err = os.WriteFile(vars, b, 0o600)
		}
		if err != nil {
			return nil, err
		}
	}
	return append(disk, "-drive", "if=pflash,format=raw,unit=0,readonly=on,file="+amd64FirmwarePath,
		"-drive", "if=pflash,format=raw,unit=1,file="+vars), nil
}

// fastBootParams leaves out of the kernel what an emulated processor pays for, and shows nothing here.
// For the same reason there is no keyboard controller. Nor does the kernel look whether its
// timer ticks: on a busy computer it did not at that moment, and the kernel gave up.
const fastBootParams = " mitigations=off no_timer_check"

// extractKernel copies the kernel of slot a from the card, once for all starts in the same
// folder: later ones do without the FAT. It returns the kernel's command line too.
func (m *Machine) extractKernel() (path, line string, err error) {
	path = filepath.Join(m.Dir, "kernel")
	line = layout.Cmdline(m.Board, layout.SlotA, "tty1", "ttyS0,115200") + " " + m.ExtraCmdline
	if _, err := os.Stat(path); err == nil {
		return path, line, nil
	}
	f, err := os.Open(m.Disk)
	if err != nil {
		return "", "", err
	}
	defer f.Close()
	fat, err := card.OpenFAT(f)
	if err != nil {
		return "", "", err
	}
	b, err := fat.ReadFile(layout.SlotA.KernelDir() + "/" + layout.KernelFile)
	if err != nil {
		return "", "", err
	}
	return path, line, os.WriteFile(path, b, 0o600)
}

// pi3Args are the arguments of a Raspberry Pi 3. What the kernel is told beside the card's
// line are quirks of the emulator: its USB controller and watchdog are not whole, and a
// network device without a Raspberry Pi's address is not eth0.
func (m *Machine) pi3Args() []string {
	m.MemoryMiB = 1024
	line := m.Pi3Boot.Cmdline + " dwc_otg.lpm_enable=0 dwc_otg.fiq_enable=0 dwc_otg.fiq_fsm_enable=0 dwc_otg.nak_holdoff=0" +
		" initcall_blacklist=bcm2835_wdt_driver_init"
	return []string{
		"-M", "raspi3b", "-kernel", m.Pi3Boot.KernelPath, "-dtb", m.Pi3Boot.DeviceTreePath, "-append", line,
		"-drive", "file=" + m.Disk + ",format=raw,if=sd,cache=unsafe",
		"-device", "usb-net,netdev=net,mac=b8:27:eb:12:34:56",
	}
}

func freePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, fmt.Errorf("find a free port: %w", err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}

func (m *Machine) consolePath() string { return filepath.Join(m.Dir, "console") }

// ConsoleOutput is what the machine said on its serial line since it was switched on.
func (m *Machine) ConsoleOutput() string {
	b, err := os.ReadFile(m.consolePath())
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// ConsoleTail returns the last lines of the console, for a test that failed.
func (m *Machine) ConsoleTail(n int) string {
	lines := strings.Split(strings.TrimSpace(m.ConsoleOutput()), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// URL is where its pages are, without a slash at the end.
func (m *Machine) URL() string { return fmt.Sprintf("http://127.0.0.1:%d", m.httpPort) }

// CutPower cuts the power. What the machine had handed to its disk is there.
func (m *Machine) CutPower() {
	m.cmd.Process.Kill() // fails when it is gone already
	<-m.exited
}

// pollInterval is the pause between two looks at a machine that starts.
const pollInterval = 200 * time.Millisecond

// WaitUntil waits until a page, or the console, is as wanted.
func (m *Machine) WaitUntil(ctx context.Context, cond func() bool) error {
	for {
		if cond() {
			return nil
		}
		select {
		case <-m.exited:
			return errors.New("the machine ended")
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
	}
}

// GetPage returns a page of the machine, and false while there is none.
func (m *Machine) GetPage(ctx context.Context, path string) (string, bool) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, m.URL()+path, nil)
	if err != nil {
		return "", false
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", false
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	return string(b), err == nil && resp.StatusCode == http.StatusOK
}

// WaitForPage waits until the machine shows a page that contains a text.
func (m *Machine) WaitForPage(ctx context.Context, path, text string) error {
	err := m.WaitUntil(ctx, func() bool {
		page, ok := m.GetPage(ctx, path)
		return ok && strings.Contains(page, text)
	})
	if err != nil {
		return fmt.Errorf("wait for %s to show %q: %w", path, text, err)
	}
	return nil
}

// WriteCardImage copies an image to a file that is as large as a card of size bytes. Holes stay holes.
func WriteCardImage(image, to string, size int64) error {
	in, err := os.Open(image)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	defer out.Close()
	if err := out.Truncate(size); err != nil {
		return err
	}
	buf, zeros := make([]byte, 1<<20), make([]byte, 1<<20)
	for at := int64(0); ; {
		n, err := io.ReadFull(in, buf)
		if n > 0 && !bytes.Equal(buf[:n], zeros[:n]) {
			if _, err := out.WriteAt(buf[:n], at); err != nil {
				return err
			}
		}
		at += int64(n)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return out.Close()
		}
		if err != nil {
			return err
		}
	}
}
