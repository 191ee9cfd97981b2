// Package vmtest boots redhen's real disk images in QEMU and tests them with power cuts, updates
// and preconfigured cards. The tests' machines are fully emulated (TCG), so that the results are the
// same on every host. The Raspberry Pi firmware is not covered, because no emulator has it.
package vmtest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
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

// Config describes the machine to run. Board and DiskImagePath are required.
type Config struct {
	Board             layout.Board
	DiskImagePath     string   // path of a raw disk image, which the machine writes to
	ReadOnlyDisk      bool     // makes the disk read-only
	MemoryMiB         int      // in MiB; 0 means 1024
	Dir               string   // existing directory for the console log and similar files
	HouseNetwork      *House   // network to join; if nil, only the machine's web pages are reachable
	HostPeerAddr      string   // host:port of a box on the host; a VM without a HouseNetwork reaches it at peerGuestAddr
	ExtraQEMUArgs     []string // additional QEMU arguments
	ExtraKernelParams string   // additional kernel parameters; requires DirectBoot
	FirmwarePath      string   // firmware of an ARM machine, such as U-Boot; "" means EDK II
	// DirectBoot makes QEMU boot the kernel of A/B slot "a" without the boot loader, which halves
	// the time until the machine serves its first web page. It is for tests that are not about the
	// boot loader.
	DirectBoot bool
	// AlternateHardware simulates moving the disk to a different board: the disk image appears as
	// an NVMe disk, and the network interface has another MAC address.
	AlternateHardware bool
	// BootFromUSB attaches the disk image as a USB disk with the QEMU device ID usbDiskID.
	BootFromUSB bool
	// TAP connects the machine to a network that the caller has built. The machine then has no URL,
	// and HouseNetwork must be nil.
	TAP *TAPDevice
	// UserNetwork holds options for QEMU's user-mode network, such as hostfwd, if the caller forwards
	// the ports. The machine then has no URL, and cannot reach the internet.
	UserNetwork string
	// Interactive is for a PC that a person uses. The machine uses KVM if that works on the host, and its
	// clock follows the host's clock even on a busy host.
	Interactive bool
	// UsesHostClock makes the clock of an emulated PC follow the host's clock even on a busy host.
	UsesHostClock bool
	// PiBoot makes the machine a Raspberry Pi, as far as QEMU emulates one. QEMU boots the kernel
	// directly, because the Raspberry Pi firmware is not available.
	PiBoot *PiBootConfig
	// QEMUPath is the emulator's program; "" means the one on the PATH.
	QEMUPath string
}

// TAPDevice is an existing TAP device in a named network namespace.
type TAPDevice struct{ Namespace, Name string }

// usbDiskID is the name by which the QEMU monitor unplugs a USB disk.
const usbDiskID = "usb-disk"

// Machine is a running virtual machine.
type Machine struct {
	Config
	hostHTTPPort int
	cmd          *exec.Cmd
	exited       chan struct{} // closed when QEMU has exited
	exitErr      error         // set before exited is closed
}

// Paths of Debian's UEFI firmware for virtual machines.
const (
	amd64FirmwarePath = "/usr/share/OVMF/OVMF_CODE_4M.fd"
	amd64EFIVarsPath  = "/usr/share/OVMF/OVMF_VARS_4M.fd"
	arm64FirmwarePath = "/usr/share/qemu-efi-aarch64/QEMU_EFI.fd"
)

// MissingDependency returns the name of a program or file that the host lacks to test machines for
// board b. It returns "" if nothing is missing.
func MissingDependency(b layout.Board) string {
	for _, tool := range []string{"mksquashfs", "unsquashfs"} {
		if _, err := exec.LookPath(tool); err != nil {
			return tool
		}
	}
	return MissingEmulator(b)
}

// MissingEmulator returns the name of QEMU's program or of the firmware file for board b, if the host
// lacks it. It returns "" if [Start] has all that it needs.
func MissingEmulator(b layout.Board) string {
	if _, err := exec.LookPath(qemuBinary(b)); err != nil {
		return qemuBinary(b)
	}
	code := amd64FirmwarePath
	if b.Arch() == "arm64" {
		code = arm64FirmwarePath
	}
	if _, err := os.Stat(code); err != nil {
		return code
	}
	return ""
}

func qemuBinary(b layout.Board) string {
	if b.Arch() == "arm64" {
		return "qemu-system-aarch64"
	}
	return "qemu-system-x86_64"
}

// Start starts a machine. The machine runs until ctx is done, CutPower is called, or QEMU exits by
// itself.
func Start(ctx context.Context, c Config) (*Machine, error) {
	if c.MemoryMiB == 0 {
		c.MemoryMiB = 1024
	}
	m := &Machine{Config: c}
	netdev, err := m.setUpNetwork()
	if err != nil {
		return nil, fmt.Errorf("start machine: %w", err)
	}
	args, err := m.boardArgs()
	if err != nil {
		return nil, fmt.Errorf("start machine: %w", err)
	}
	args = append(args, "-m", fmt.Sprint(m.MemoryMiB), "-display", "none", "-no-user-config", "-nodefaults",
		"-serial", "file:"+m.consoleLogPath(), "-netdev", netdev, "-monitor", "unix:"+m.monitorSocketPath()+",server,nowait")
	args = append(append([]string{cmp.Or(c.QEMUPath, qemuBinary(c.Board))}, args...), c.ExtraQEMUArgs...)
	if c.TAP != nil {
		args = append([]string{"ip", "netns", "exec", c.TAP.Namespace}, args...)
	}
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	if c.HouseNetwork != nil {
		cmd = c.HouseNetwork.Command(ctx, args...) // "ip netns exec" replaces itself with QEMU
	}
	if err := m.startQEMU(cmd); err != nil {
		return nil, fmt.Errorf("start machine: %w", err)
	}
	return m, nil
}

// startQEMU runs cmd as the machine's QEMU process. An earlier process must have exited.
func (m *Machine) startQEMU(cmd *exec.Cmd) error {
	m.cmd, m.exited = cmd, make(chan struct{})
	var stderr bytes.Buffer
	m.cmd.Stderr = &stderr
	// A test that times out runs no cleanup, so the kernel must end QEMU. It does that when the thread
	// that started QEMU exits, which is why the goroutine holds on to its thread.
	m.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	go func() { // exits when QEMU does
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		started <- m.cmd.Start()
		if err := m.cmd.Wait(); err != nil && stderr.Len() > 0 {
			os.WriteFile(filepath.Join(m.Dir, "qemu.log"), stderr.Bytes(), 0o644)
			m.exitErr = fmt.Errorf("QEMU: %w\n%s", err, bytes.TrimSpace(stderr.Bytes()))
		}
		close(m.exited)
	}()
	return <-started
}

// setUpNetwork chooses the host port for the machine's web pages and returns the value of QEMU's
// -netdev option.
func (m *Machine) setUpNetwork() (netdev string, err error) {
	if m.TAP != nil { // without vnet_hdr, frames have the size and the checksums that they have on a cable
		return "tap,id=net,script=no,downscript=no,vnet_hdr=off,ifname=" + m.TAP.Name, nil
	}
	if m.UserNetwork != "" {
		return "user,id=net,restrict=on," + m.UserNetwork, nil
	}
	if m.HouseNetwork != nil {
		m.hostHTTPPort, err = m.HouseNetwork.startHTTPProxy()
		return m.HouseNetwork.netdevArg(), err
	}
	m.hostHTTPPort, err = freePort()
	netdev = fmt.Sprintf("user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:%d-:80", m.hostHTTPPort)
	if m.HostPeerAddr != "" && err == nil {
		var self string
		self, err = os.Executable()
		netdev += fmt.Sprintf(",guestfwd=tcp:%s-cmd:%s %s %s", peerGuestAddr, self, peerProxyModeArg, m.HostPeerAddr)
	}
	return netdev, err
}

// peerGuestAddr is the address at which a virtual machine reaches the box at [Config.HostPeerAddr].
// For each connection to this address, QEMU runs the test binary with peerProxyModeArg as its first
// argument, and that process forwards the connection to the box.
var peerGuestAddr = netip.MustParseAddrPort("10.0.2.100:4717")

const peerProxyModeArg = "calls-friend"

// ProxyStdio connects standard input and output to the TCP address addr until either side closes.
// It is the work of the command that QEMU starts for each connection to a guestfwd address.
func ProxyStdio(addr string) {
	c, err := net.Dial("tcp4", addr)
	if err != nil {
		return // the machine sees a closed connection
	}
	defer c.Close()
	go func() { // exits with the process
		io.Copy(c, os.Stdin)
		c.(*net.TCPConn).CloseWrite()
	}()
	io.Copy(os.Stdout, c)
}

// QEMUClockArgs returns the QEMU arguments that configure the clock of an emulated PC. On a busy host,
// where a process gets only part of a CPU, they make the guest clock advance by 2 ns per executed
// instruction, as on a small board. Such a guest is slow, but its timeouts do not expire while it
// waits for the CPU. On other hosts the result is nil and the guest uses the host's clock, because
// emulation takes 1.7 times as long when QEMU counts instructions.
func QEMUClockArgs() []string {
	const busyThreshold = 0.4
	if measureCPUShare(200*time.Millisecond) > busyThreshold {
		return nil
	}
	return []string{"-icount", "shift=1,sleep=on"}
}

// measureCPUShare spins for the duration d and returns the fraction of a CPU that the thread
// received.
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

const rusageThread = 1 // RUSAGE_THREAD in getrusage(2)

// boardArgs returns the QEMU arguments that depend on the board. On amd64 the CPU is emulated in a
// single thread, because a second thread made one boot in eight hang (QEMU 7.2).
func (m *Machine) boardArgs() ([]string, error) {
	if m.PiBoot != nil {
		return m.piArgs(), nil
	}
	drive := "file=" + m.DiskImagePath + ",format=raw,if=virtio,cache=unsafe"
	if m.ReadOnlyDisk {
		drive += ",readonly=on"
	}
	disk := []string{"-drive", drive, "-device", "virtio-net-pci,netdev=net"}
	if m.BootFromUSB {
		disk[1] = strings.Replace(drive, "if=virtio", "if=none,id=card", 1)
		disk = append(disk, "-device", "qemu-xhci", "-device", "usb-storage,drive=card,id="+usbDiskID)
	}
	if m.AlternateHardware {
		disk = []string{
			"-drive", strings.Replace(drive, "if=virtio", "if=none,id=card", 1), "-device", "nvme,drive=card,serial=1,bootindex=1",
			"-device", "virtio-net-pci,netdev=net,mac=52:54:00:65:43:21",
		}
	}
	if m.Board.Arch() == "arm64" {
		// A Raspberry Pi has a random number generator, but the emulated processor has none. The kernel would
		// gather timing noise instead, which can block the first boot in an emulator for more than ten minutes.
		disk = append(disk, "-device", "virtio-rng-pci")
		return append(disk, "-accel", "tcg,thread=multi", "-M", "virt", "-cpu", "cortex-a72", "-smp", "2", "-bios", cmp.Or(m.FirmwarePath, arm64FirmwarePath)), nil
	}
	if !m.Interactive && !m.UsesHostClock {
		disk = append(disk, QEMUClockArgs()...)
	} else if m.Interactive && canUseKVM() {
		disk = append(disk, "-accel", "kvm") // QEMU takes the first accelerator that works
	}
	disk = append(disk, "-accel", "tcg,thread=single", "-cpu", "max", "-smp", "1", "-device", "i6300esb", "-watchdog-action", "reset")
	if m.DirectBoot {
		line := layout.Cmdline(m.Board, layout.SlotA, "tty1", "ttyS0,115200") + " " + m.ExtraKernelParams + fastBootKernelParams
		kernelArgs, err := m.extractKernel()
		return append(append(disk, "-M", "pc,i8042=off", "-append", line), kernelArgs...), err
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

// fastBootKernelParams are kernel parameters for emulated machines that boot without a boot loader.
// They disable CPU mitigations, which are expensive under emulation and irrelevant to these tests.
// boardArgs omits the keyboard controller for the same reason. The parameters also disable the
// kernel's boot-time check that the timer ticks, because on a busy host the timer can miss that
// check, and the kernel then aborts the boot.
const fastBootKernelParams = " mitigations=off no_timer_check"

// extractKernel copies the kernel and the initramfs of A/B slot "a" from the disk image into the
// machine's directory, and returns the QEMU arguments that boot them. If the directory already has
// a kernel, the function uses the files there, so it does not need a readable boot partition.
func (m *Machine) extractKernel() (args []string, err error) {
	kernel, initramfs := filepath.Join(m.Dir, "kernel"), filepath.Join(m.Dir, "initramfs")
	if _, err := os.Stat(kernel); err != nil {
		if err := errors.Join(m.extractSlotFile(layout.InitramfsFile, initramfs), m.extractSlotFile(layout.KernelFile, kernel)); err != nil {
			return nil, err
		}
	}
	if _, err := os.Stat(initramfs); err == nil {
		args = []string{"-initrd", initramfs}
	}
	return append(args, "-kernel", kernel), nil
}

// extractSlotFile copies a file of A/B slot "a" from the boot partition of the disk image.
func (m *Machine) extractSlotFile(name, to string) error {
	f, err := os.Open(m.DiskImagePath)
	if err != nil {
		return err
	}
	defer f.Close()
	fat, err := card.OpenFAT(f)
	if err != nil {
		return err
	}
	b, err := fat.ReadFile(layout.SlotA.KernelDir() + "/" + name)
	if err != nil {
		return err
	}
	return os.WriteFile(to, b, 0o600)
}

func freePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, fmt.Errorf("find a free port: %w", err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}

func (m *Machine) consoleLogPath() string { return filepath.Join(m.Dir, "console") }

// ConsoleOutput returns everything that the machine has written to its serial console since it was
// started.
func (m *Machine) ConsoleOutput() string {
	b, err := os.ReadFile(m.consoleLogPath())
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// ConsoleTail returns the last n lines of the console, for the log of a failed test.
func (m *Machine) ConsoleTail(n int) string {
	lines := strings.Split(strings.TrimSpace(m.ConsoleOutput()), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// Exited returns a channel that is closed when QEMU has exited.
func (m *Machine) Exited() <-chan struct{} { return m.exited }

// Err returns QEMU's error message if QEMU has failed. Call it only after the machine has exited.
func (m *Machine) Err() error { return m.exitErr }

// CutPower simulates a power cut by killing QEMU. Data that the guest had already handed to its
// disk is preserved.
func (m *Machine) CutPower() {
	m.cmd.Process.Kill() // fails if QEMU has already exited
	<-m.exited
}

// WriteCardImage makes a sparse copy of the disk image file image at the path to. It extends the
// copy to size bytes, to simulate an SD card of that size.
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

func (m *Machine) monitorSocketPath() string { return filepath.Join(m.Dir, "monitor") }
