// Package install sets up redhen as a service on a Linux machine with systemd. It creates a user, a
// state directory and a hardened unit. Uninstalling leaves the state directory in place.
package install

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"redhen/board/disk/fscrypt"
)

// Paths of an installation, below [Config.InstallRootDir].
const (
	BinaryPath      = "/usr/local/bin/redhen"
	SystemdUnitPath = "/etc/systemd/system/redhen.service"
	SysusersPath    = "/etc/sysusers.d/redhen.conf"
	SettingsPath    = "/etc/default/redhen"
	StateDir        = "/var/lib/redhen"

	debianUnitPath    = "/usr/lib/systemd/system/redhen.service" // installed by the Debian package
	systemdRuntimeDir = "/run/systemd/system"                    // exists while systemd is running
)

var (
	//go:embed files/redhen.service
	unitTemplate string
	//go:embed files/redhen.sysusers
	sysusersConfig string
	//go:embed files/redhen.default
	defaultSettings string
)

// Errors that the redhen command translates into messages for the user.
var (
	ErrNotRoot                = errors.New("only root can install a box")
	ErrNoSystemd              = errors.New("this machine has no systemd")
	ErrDebianPackageInstalled = errors.New("the Debian package of redhen is installed")
	ErrNotInstalled           = errors.New("no box is installed")
	ErrPortInUse              = errors.New("another program uses the address of the web UI")
)

// Config describes what to install. Zero values select the defaults, except that SourceBinaryPath and
// RunCommand are required.
type Config struct {
	SourceBinaryPath string // path of the binary to install
	HTTPAddr         string // listen address of the web UI; "" means :80
	P2PPort          int    // peer-to-peer port; 0 means 4717
	InstallRootDir   string // directory below which the files are installed; "" means /
	Out              io.Writer
	Hosting          Hosting
	// AllowsUnsaved turns hosting off even if a program could not save its last changes.
	AllowsUnsaved bool

	// CheckKernel, if set, returns why the running kernel cannot isolate programs.
	CheckKernel func() error
	// Fscrypt tells whether the box's encrypted files are locked. Nil means the kernel.
	Fscrypt fscrypt.Driver
	// RunCommand runs a system command and waits for it to exit.
	RunCommand func(ctx context.Context, name string, args ...string) error
	// CallerUID is the user ID of the caller; 0 is root.
	CallerUID int
}

func (c *Config) rootedPath(p string) string { return filepath.Join("/", c.InstallRootDir, p) }

func (c *Config) fileExists(p string) bool {
	_, err := os.Stat(c.rootedPath(p))
	return err == nil
}

func (c *Config) printLine(format string, args ...any) { fmt.Fprintf(c.Out, format+"\n", args...) }

// Install installs a box on this machine, or updates the binary of an existing installation.
// Existing settings are preserved unless c overrides them. If systemd is not running, as in a
// chroot, Install puts all files in place and starts nothing. For the box of the Debian package, it
// only turns hosting on or off.
func Install(ctx context.Context, c Config) error {
	if c.fileExists(debianUnitPath) && c.changesOnlyHosting() {
		return c.switchPackagedBox(ctx)
	}
	if err := cmp.Or(c.checkCanInstall(), c.checkCanHost()); err != nil {
		return err
	}
	wasInstalled := c.fileExists(SystemdUnitPath)
	if err := c.writeFiles(); err != nil {
		return err
	}
	if err := c.createUser(ctx); err != nil {
		return err
	}
	if err := c.switchHosting(ctx, BinaryPath); err != nil {
		return err
	}
	if err := c.enableAndStart(ctx); err != nil {
		return err
	}
	c.printHosting()
	if wasInstalled && c.changesOnlyHosting() {
		return nil // the installation has printed the hints
	}
	c.printUfwHint()
	c.printEncryptionHint()
	return nil
}

// enableAndStart makes the box start at boot, and restarts it now if systemd is running.
func (c *Config) enableAndStart(ctx context.Context) error {
	if !c.fileExists(systemdRuntimeDir) {
		if err := c.enableUnitBySymlink(); err != nil {
			return err
		}
		c.printLine("Installed. systemd is not running, so the box will start at the next boot.")
		return nil
	}
	for _, args := range [][]string{{"daemon-reload"}, {"enable", "redhen.service"}, {"restart", "redhen.service"}} {
		if err := c.RunCommand(ctx, "systemctl", args...); err != nil {
			return err
		}
	}
	c.printLine("The box is starting, and will also start at boot. Its data is in %s.", StateDir)
	c.printLine("Give it a minute, and then open this machine's address in a browser. A new box shows its address and setup code in: journalctl -u redhen")
	return nil
}

func (c *Config) checkCanInstall() error {
	switch {
	case c.CallerUID != 0:
		return ErrNotRoot
	case c.fileExists(debianUnitPath):
		return ErrDebianPackageInstalled
	case !c.fileExists("/usr/lib/systemd/systemd") && !c.fileExists("/lib/systemd/systemd"):
		return ErrNoSystemd
	}
	if c.fileExists(SystemdUnitPath) || !c.fileExists(systemdRuntimeDir) {
		return nil // skip the port check, because an installed box may be using the port itself
	}
	httpAddr := cmp.Or(c.HTTPAddr, ":80")
	l, err := net.Listen("tcp", httpAddr)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrPortInUse, err)
	}
	return l.Close()
}

func (c *Config) writeFiles() error {
	if err := c.copyBinary(); err != nil {
		return err
	}
	existing, err := os.ReadFile(c.rootedPath(SettingsPath))
	if errors.Is(err, fs.ErrNotExist) {
		existing, err = []byte(defaultSettings), nil
	}
	if err != nil {
		return fmt.Errorf("install: %w", err)
	}
	values := string(existing)
	if c.HTTPAddr != "" {
		values = withSetting(values, "REDHEN_HTTP", c.HTTPAddr)
	}
	if c.P2PPort != 0 {
		values = withSetting(values, "REDHEN_P2P", strconv.Itoa(c.P2PPort))
	}
	for path, content := range map[string]string{
		SystemdUnitPath: strings.ReplaceAll(unitTemplate, "@PROGRAM@", BinaryPath), SysusersPath: sysusersConfig, SettingsPath: values,
	} {
		if err := writeFileAtomic(c.rootedPath(path), strings.NewReader(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// withSetting returns the settings file with the line for name replaced, or appended if there is
// none.
func withSetting(file, name, value string) string {
	lines := strings.Split(strings.TrimRight(file, "\n"), "\n")
	done := false
	for i, l := range lines {
		if strings.HasPrefix(l, name+"=") {
			lines[i], done = name+"="+value, true
		}
	}
	if !done {
		lines = append(lines, name+"="+value)
	}
	return strings.Join(lines, "\n") + "\n"
}

func (c *Config) copyBinary() error {
	from, err := os.Open(c.SourceBinaryPath)
	if err != nil {
		return fmt.Errorf("install: %w", err)
	}
	defer from.Close()
	if isSameFile(c.SourceBinaryPath, c.rootedPath(BinaryPath)) {
		return nil
	}
	return writeFileAtomic(c.rootedPath(BinaryPath), from, 0o755)
}

// writeFileAtomic writes a temporary file and renames it to path. A running binary cannot be
// overwritten in place, and the rename ensures that a power cut leaves either the old or the new
// file.
func writeFileAtomic(path string, content io.Reader, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("install: %w", err)
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".redhen-*")
	if err != nil {
		return fmt.Errorf("install: %w", err)
	}
	_, err = io.Copy(f, content)
	err = errors.Join(err, f.Chmod(mode), f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		os.Remove(f.Name())
		return fmt.Errorf("install: %w", err)
	}
	return nil
}

// createUser creates the system user of the box with systemd-sysusers, and falls back to useradd.
func (c *Config) createUser(ctx context.Context) error {
	args := []string{SysusersPath}
	if c.InstallRootDir != "" {
		args = []string{"--root=" + c.InstallRootDir, SysusersPath}
	}
	err := c.RunCommand(ctx, "systemd-sysusers", args...)
	if err == nil {
		return nil
	}
	if c.InstallRootDir != "" {
		return err
	}
	useraddErr := c.RunCommand(ctx, "useradd", "--system", "--home-dir", StateDir, "--no-create-home", "--shell", "/usr/sbin/nologin", "--user-group", "redhen")
	if useraddErr != nil {
		return errors.Join(err, useraddErr)
	}
	return nil
}

// enableUnitBySymlink creates the symlink that starts the unit at boot, as systemctl enable would.
func (c *Config) enableUnitBySymlink() error {
	link := c.rootedPath("/etc/systemd/system/multi-user.target.wants/redhen.service")
	if err := os.MkdirAll(filepath.Dir(link), 0o755); err != nil {
		return fmt.Errorf("install: %w", err)
	}
	if err := os.Symlink(SystemdUnitPath, link); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("install: %w", err)
	}
	return nil
}

// Uninstall stops the box and removes what [Install] put in place, except for the state directory
// and the user that owns it.
func Uninstall(ctx context.Context, c Config) error {
	switch {
	case c.CallerUID != 0:
		return ErrNotRoot
	case c.fileExists(debianUnitPath):
		return ErrDebianPackageInstalled
	case !c.fileExists(SystemdUnitPath):
		return ErrNotInstalled
	}
	c.Hosting = HostingOff
	c.AllowsUnsaved = true
	if err := c.switchHosting(ctx, BinaryPath); err != nil {
		return err
	}
	files := []string{"/etc/systemd/system/multi-user.target.wants/redhen.service", SystemdUnitPath, SysusersPath, SettingsPath, BinaryPath}
	if err := c.removeService(ctx, "redhen.service", files); err != nil {
		return err
	}
	c.printLine("Uninstalled the box. Its data is still in %s, and reinstalling resumes from there. To remove the box from the circle, ask the other keepers to run redhen box report-lost.", StateDir)
	return nil
}

// removeService stops and disables a systemd unit, removes the given files and reloads systemd. If
// systemd is not running, it only removes the files.
func (c *Config) removeService(ctx context.Context, unit string, files []string) error {
	if c.fileExists(systemdRuntimeDir) {
		if err := c.RunCommand(ctx, "systemctl", "disable", "--now", unit); err != nil {
			return err
		}
	}
	for _, p := range files {
		if err := os.Remove(c.rootedPath(p)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("uninstall: %w", err)
		}
	}
	if c.fileExists(systemdRuntimeDir) {
		return c.RunCommand(ctx, "systemctl", "daemon-reload")
	}
	return nil
}
