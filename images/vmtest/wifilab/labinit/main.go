// Command street is the first program of the Wi-Fi lab's machine. It loads simulated
// radios, keeps all but one for itself in a network namespace of its own, and starts the
// box beside it. Then it is the street around the box: it opens and closes networks, and is
// a phone, as it is told over the second serial line.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/mdlayher/genetlink"
	"github.com/mdlayher/netlink"
	nl80211 "github.com/mdlayher/wifi"
	"golang.org/x/sys/unix"

	"redhen/images/vmtest/wifilab"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("street: ")
	if os.Getpid() != 1 {
		log.Fatal(serveRequests())
	}
	if err := runAsInit(); err != nil {
		log.Print(err)
		time.Sleep(time.Second) // for the console
		unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF)
	}
}

// runAsInit begins as the first program, and ends as the box's.
func runAsInit() error {
	for _, m := range []string{"devtmpfs /dev", "proc /proc", "sysfs /sys", "tmpfs /run"} {
		fsType, mountPoint, _ := strings.Cut(m, " ")
		if err := os.MkdirAll(mountPoint, 0o755); err != nil {
			return err
		}
		if err := syscall.Mount(fsType, mountPoint, fsType, 0, ""); err != nil && err != syscall.EBUSY {
			return fmt.Errorf("mount %s: %w", mountPoint, err)
		}
	}
	if err := loadModules(); err != nil {
		return err
	}
	simulatorCmd := exec.Command("/init")
	simulatorCmd.Stdout, simulatorCmd.Stderr = os.Stdout, os.Stderr
	simulatorCmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := simulatorCmd.Start(); err != nil {
		return err
	}
	if err := moveRadiosToNamespace(simulatorCmd.Process.Pid); err != nil {
		return err
	}
	return execBoxInit()
}

// loadModules loads the modules in the order of their list.
func loadModules() error {
	list, err := os.ReadFile("/modules/order")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(list)) {
		name, options, _ := strings.Cut(strings.TrimSpace(line), " ")
		f, err := os.Open(filepath.Join("/modules", name))
		if err != nil {
			return err
		}
		if err := unix.FinitModule(int(f.Fd()), options, 0); err != nil && err != unix.EEXIST {
			log.Printf("load %s: %v", name, err)
		}
		f.Close()
	}
	return nil
}

// moveRadiosToNamespace moves all radios but the first into the namespace of a process.
func moveRadiosToNamespace(pid int) error {
	c, err := nl80211.New()
	if err != nil {
		return err
	}
	defer c.Close()
	all, err := c.Interfaces()
	if err != nil {
		return err
	}
	for _, i := range all {
		if i.Name == "wlan0" || i.Name == "" {
			continue
		}
		a := netlink.NewAttributeEncoder()
		a.Uint32(unix.NL80211_ATTR_WIPHY, uint32(i.PHY))
		a.Uint32(unix.NL80211_ATTR_PID, uint32(pid))
		if _, err := nl80211Request(unix.NL80211_CMD_SET_WIPHY_NETNS, a, netlink.Acknowledge); err != nil {
			return fmt.Errorf("give %s away: %w", i.Name, err)
		}
	}
	return nil
}

// nl80211Request asks nl80211 in the network namespace of the first program, which becomes the box's.
func nl80211Request(command uint8, a *netlink.AttributeEncoder, flags netlink.HeaderFlags) ([]genetlink.Message, error) {
	attrs, err := a.Encode()
	if err != nil {
		return nil, err
	}
	ns, err := os.Open("/proc/1/ns/net")
	if err != nil {
		return nil, err
	}
	defer ns.Close()
	c, err := genetlink.Dial(&netlink.Config{NetNS: int(ns.Fd())})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	family, err := c.GetFamily(unix.NL80211_GENL_NAME)
	if err != nil {
		return nil, err
	}
	msg := genetlink.Message{Header: genetlink.Header{Command: command, Version: family.Version}, Data: attrs}
	return c.Execute(msg, family.ID, netlink.Request|flags)
}

// execBoxInit mounts the image's root in place of this one, and becomes its first program.
func execBoxInit() error {
	const root = "/box"
	if err := os.MkdirAll(root, 0o755); err != nil {
		return err
	}
	var err error
	for range 100 {
		if err = syscall.Mount("/dev/vda2", root, "squashfs", syscall.MS_RDONLY, ""); err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond) // the disk may come late
	}
	if err != nil {
		return fmt.Errorf("mount the image: %w", err)
	}
	if err := os.Chdir(root); err != nil {
		return err
	}
	if err := syscall.Mount(root, "/", "", syscall.MS_MOVE, ""); err != nil {
		return err
	}
	if err := syscall.Chroot("."); err != nil {
		return err
	}
	if err := os.Chdir("/"); err != nil {
		return err
	}
	return syscall.Exec("/gokrazy/init", []string{"/gokrazy/init"}, nil)
}

// serveRequests does what it is told, one order a line.
func serveRequests() error {
	tty, err := os.OpenFile("/dev/ttyS1", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		return err
	}
	t, err := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS)
	if err != nil {
		return err
	}
	t.Iflag, t.Oflag, t.Lflag = 0, 0, 0
	t.Cc[unix.VMIN], t.Cc[unix.VTIME] = 1, 0
	if err := unix.IoctlSetTermios(int(tty.Fd()), unix.TCSETS, t); err != nil {
		return err
	}
	s := newSimulator()
	for range 100 {
		if _, err := s.radioInterface(wifilab.PhoneRadio); err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond) // they are on their way
	}
	if _, err := tty.WriteString("\n" + wifilab.ReadyLine + "\n"); err != nil {
		return err
	}
	lines := bufio.NewScanner(tty)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var o wifilab.Request
		if err := json.Unmarshal(lines.Bytes(), &o); err != nil {
			log.Printf("order %s: %v", strconv.Quote(lines.Text()), err)
			continue
		}
		a := s.handleRequest(o)
		b, err := json.Marshal(a)
		if err != nil {
			return err
		}
		if _, err := tty.Write(append(b, '\n')); err != nil {
			return err
		}
	}
	return lines.Err()
}
