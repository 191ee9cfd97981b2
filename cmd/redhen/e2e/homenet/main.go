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

// namespaceStatusEnv is the environment variable that tells the test binary that it runs in its own
// namespaces. Its value is namespaceStatusReady, or else the reason why the namespaces are unusable.
const (
	namespaceStatusEnv   = "REDHEN_HOMES"
	namespaceStatusReady = "ready"
)

// RunTestsInNamespaces re-executes the test binary in new network, mount and PID namespaces, and runs the tests
// there. If the machine does not allow namespaces, the tests run in the current process and [New]
// fails them.
func RunTestsInNamespaces(tests func() int) int {
	if os.Getenv(namespaceStatusEnv) != "" {
		if err := setUpNamespaces(); err != nil {
			os.Setenv(namespaceStatusEnv, err.Error())
		}
		return tests()
	}
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), namespaceStatusEnv+"="+namespaceStatusReady)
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

// UnavailableReason returns the reason why home networks cannot be created, or the empty string if
// they can.
func UnavailableReason() string {
	switch reason := os.Getenv(namespaceStatusEnv); reason {
	case namespaceStatusReady:
		return ""
	case "":
		return "the tests were not started by homenet.Main"
	default:
		return reason
	}
}

// setUpNamespaces prepares the namespaces of this process for simulated home networks. It mounts a
// private /run to hold their namespaces, makes every host use its own name server at 127.0.0.1, and
// enables routing between the homes.
func setUpNamespaces() error {
	if _, err := exec.LookPath("ip"); err != nil {
		return errors.New("ip is not installed: make setup")
	}
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("cannot mount on this machine: %w", err)
	}
	syscall.Mount("proc", "/proc", "proc", 0, "") // if this is not permitted, the machine's /proc will do
	resolvConf, err := filepath.EvalSymlinks("/etc/resolv.conf")
	if err != nil {
		return err
	}
	// Hide the machine's /run behind an empty tmpfs. The simulated home networks must not use
	// services that have sockets there, such as a DNS cache.
	if err := syscall.Mount("homes", "/run", "tmpfs", 0, ""); err != nil {
		return fmt.Errorf("cannot mount on this machine: %w", err)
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

// overrideFile replaces the content of a file, but only in the mount namespace of this process.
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
