package homenet

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// namespaceStatusEnv is the variable of the environment by which this program knows that it runs in
// its own namespaces; its value says what they lack.
const (
	namespaceStatusEnv = "REDHEN_HOMES"
	statusReady        = "ready"
)

// Main runs the tests of a program once more, in namespaces of their own: networks, mounts
// and processes. Where the machine gives none, they run as they are, and New fails them.
func Main(tests func() int) int {
	if os.Getenv(namespaceStatusEnv) != "" {
		if err := setUpNamespaces(); err != nil {
			os.Setenv(namespaceStatusEnv, err.Error())
		}
		return tests()
	}
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), namespaceStatusEnv+"="+statusReady)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL,
	}
	if uid, gid := os.Geteuid(), os.Getegid(); uid != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: uid, Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: gid, Size: 1}}
	}
	err := cmd.Start()
	if err != nil {
		os.Setenv(namespaceStatusEnv, "this machine gives no namespaces: "+err.Error())
		return tests()
	}
	if err := cmd.Wait(); err != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() > 0 {
			return exit.ExitCode()
		}
		fmt.Fprintln(os.Stderr, "tests in namespaces:", err)
		return 1
	}
	return 0
}

// UnavailableReason says why there can be no homes, empty when there can be one.
func UnavailableReason() string {
	switch reason := os.Getenv(namespaceStatusEnv); reason {
	case statusReady:
		return ""
	case "":
		return "the tests were not begun by homes.Main"
	default:
		return reason
	}
}

// setUpNamespaces makes the namespaces of this program a street: a folder for those of the homes, a
// name server for every computer, its own at 127.0.0.1, and ways between the homes.
func setUpNamespaces() error {
	if _, err := exec.LookPath("ip"); err != nil {
		return errors.New("ip is not installed: make setup")
	}
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("this machine gives no mounts: %w", err)
	}
	syscall.Mount("proc", "/proc", "proc", 0, "") // where it may not be, that of the machine does
	resolvConf, err := filepath.EvalSymlinks("/etc/resolv.conf")
	if err != nil {
		return err
	}
	// What listens there, such as a cache of names, is none of the homes' business.
	if err := syscall.Mount("homes", "/run", "tmpfs", 0, ""); err != nil {
		return fmt.Errorf("this machine gives no mounts: %w", err)
	}
	for path, text := range map[string]string{resolvConf: "nameserver 127.0.0.1\n", "/etc/nsswitch.conf": "hosts: files dns\n", "/etc/hosts": "127.0.0.1 localhost\n"} {
		if err := overrideFile(path, text); err != nil {
			return err
		}
	}
	if err := runCommand("ip link set lo up"); err != nil {
		return err
	}
	return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0)
}

// overrideFile has a file say something else, for this program alone.
func overrideFile(path, text string) error {
	if strings.HasPrefix(path, "/run/") {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		return os.WriteFile(path, []byte(text), 0o644)
	}
	replacement := "/run/homes-" + filepath.Base(path)
	if err := os.WriteFile(replacement, []byte(text), 0o644); err != nil {
		return err
	}
	if err := syscall.Mount(replacement, path, "", syscall.MS_BIND, ""); err != nil {
		return fmt.Errorf("replace %s: %w", path, err)
	}
	return nil
}
