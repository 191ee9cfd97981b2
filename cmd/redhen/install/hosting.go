package install

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"redhen/images/update/selfupdate"
	"redhen/provision/statedir"
)

const (
	// HostingPath is the systemd drop-in that exists while the box can host programs.
	HostingPath = "/etc/systemd/system/redhen.service.d/hosting.conf"
	// ContainerRuntimeDir is where Debian and Ubuntu install crun and catatonit.
	ContainerRuntimeDir = "/usr/bin"

	debianBinaryPath = "/usr/bin/redhen" // installed by the Debian package
)

//go:embed files/redhen-hosting.conf
var hostingTemplate string

// Hosting says whether an installed box can host programs.
type Hosting int

// The choices for [Config.Hosting].
const (
	HostingUnchanged Hosting = iota
	HostingOn
	HostingOff
)

// Errors of turning hosting on or off.
var (
	ErrInContainer        = errors.New("a box in a container cannot host programs")
	ErrNoContainerRuntime = errors.New("crun or catatonit is not installed")
	ErrCannotIsolate      = errors.New("this kernel cannot isolate programs")
	ErrNotPackagedProgram = errors.New("this is not the program of the Debian package")
	ErrEarlierInstall     = errors.New("the unit of an earlier installation overrides that of the Debian package")
	ErrUnsavedPrograms    = errors.New("a hosted program may have changes that are only on this box")
)

// checkCanHost checks the machine if c turns hosting on.
func (c *Config) checkCanHost() error {
	if c.Hosting != HostingOn {
		return nil
	}
	if slices.ContainsFunc([]string{"/run/systemd/container", "/.dockerenv", "/run/.containerenv"}, c.fileExists) {
		return ErrInContainer
	}
	if !c.fileExists(ContainerRuntimeDir+"/crun") || !c.fileExists(ContainerRuntimeDir+"/catatonit") {
		return ErrNoContainerRuntime
	}
	if c.CheckKernel == nil || !c.fileExists(systemdRuntimeDir) {
		return nil // a chroot may boot with another kernel
	}
	if err := c.CheckKernel(); err != nil {
		return fmt.Errorf("%w: %w", ErrCannotIsolate, err)
	}
	return nil
}

// changesOnlyHosting reports whether c asks for nothing that belongs to the Debian package.
func (c *Config) changesOnlyHosting() bool {
	return c.Hosting != HostingUnchanged && c.HTTPAddr == "" && c.P2PPort == 0
}

// switchPackagedBox turns hosting on or off for the box of the Debian package.
func (c *Config) switchPackagedBox(ctx context.Context) error {
	if c.CallerUID != 0 {
		return ErrNotRoot
	}
	if !isSameFile(c.SourceBinaryPath, c.rootedPath(debianBinaryPath)) {
		return ErrNotPackagedProgram // the package's program may be too old for the drop-in
	}
	if c.Hosting == HostingOn && c.hasEarlierInstall() {
		return ErrEarlierInstall // root would run that installation's program, whatever its release
	}
	if err := c.checkCanHost(); err != nil {
		return err
	}
	if err := c.switchHosting(ctx, debianBinaryPath); err != nil {
		return err
	}
	if err := c.systemctl(ctx, "daemon-reload"); err != nil {
		return err
	}
	if err := c.systemctl(ctx, "restart", "redhen.service"); err != nil {
		return err
	}
	c.printHosting()
	return nil
}

// hasEarlierInstall reports whether a unit from [Install] takes precedence over the package's.
func (c *Config) hasEarlierInstall() bool {
	unit, _ := os.ReadFile(c.rootedPath(SystemdUnitPath)) // usually there is none
	return strings.Contains(string(unit), BinaryPath)
}

func isSameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

// systemctl does nothing unless systemd is running.
func (c *Config) systemctl(ctx context.Context, args ...string) error {
	if !c.fileExists(systemdRuntimeDir) {
		return nil
	}
	return c.RunCommand(ctx, "systemctl", args...)
}

// switchHosting applies c.Hosting, or brings the drop-in up to date. The caller must reload systemd and
// restart the box. After a failure, the box runs as before.
func (c *Config) switchHosting(ctx context.Context, binaryPath string) error {
	isOn := c.fileExists(HostingPath)
	switch {
	case isOn && c.Hosting == HostingOff:
		return c.whileStopped(ctx, c.turnHostingOff)
	case isOn:
		return c.writeHostingFile(binaryPath)
	case c.Hosting == HostingOn:
		return c.whileStopped(ctx, func() error { return c.turnHostingOn(binaryPath) })
	}
	return nil
}

// whileStopped stops the box and calls change. It starts the box again only if change fails.
func (c *Config) whileStopped(ctx context.Context, change func() error) error {
	if c.fileExists(StateDir) { // otherwise the box has never run
		if err := c.systemctl(ctx, "daemon-reload"); err != nil {
			return err
		}
		if err := c.systemctl(ctx, "stop", "redhen.service"); err != nil {
			return err
		}
	}
	if err := change(); err != nil {
		return errors.Join(err, c.systemctl(context.WithoutCancel(ctx), "start", "redhen.service"))
	}
	return nil
}

// turnHostingOn closes the state directory to the user redhen. If it or [Config.turnHostingOff] is
// interrupted, systemd gives all files to the service's user, unless the directory already has that owner.
func (c *Config) turnHostingOn(binaryPath string) error {
	if c.fileExists(StateDir) {
		if err := os.Chown(c.rootedPath(StateDir), 0, 0); err != nil {
			return err
		}
		if err := restrictToOwner(c.rootedPath(StateDir)); err != nil {
			return err
		}
		// Root must not run an executable that the user redhen may have written.
		if err := selfupdate.RebuildReleaseDir(c.rootedPath(StateDir), c.rootedPath(binaryPath)); err != nil {
			return err
		}
	}
	return c.writeHostingFile(binaryPath)
}

// turnHostingOff need not visit backup folders, because the box writes to them as the user redhen.
func (c *Config) turnHostingOff() error {
	isUnsaved := c.hasUnsavedPrograms()
	if isUnsaved && !c.AllowsUnsaved {
		return ErrUnsavedPrograms
	}
	isLocked := c.isLocked()
	if isLocked {
		c.printLine("The box is locked, so there is no way to check whether its programs are saved.")
	}
	if isUnsaved || isLocked {
		c.printLine("A program may have changes that are only on this box. Other boxes would run it without them.")
		c.printLine("The changes stay in %s. To get them back, turn hosting on again and let the program run on this box.", StateDir)
		c.printLine("If another box has run the program meanwhile, the changes then appear in its history as “Set aside”.")
	}
	user, err := c.lookUpUser()
	if err != nil {
		return err
	}
	hasState := c.fileExists(StateDir)
	if hasState {
		if err := chownContents(c.rootedPath(StateDir), user); err != nil {
			return err
		}
	}
	if err := os.Remove(c.rootedPath(HostingPath)); err != nil {
		return err
	}
	os.Remove(c.rootedPath(filepath.Dir(HostingPath))) // fails if the administrator has a drop-in too
	if !hasState {
		return nil
	}
	return os.Chown(c.rootedPath(StateDir), user.uid, user.gid)
}

// hasUnsavedPrograms reports whether the stopped box has kept the run file of a program, as it does
// while changes are unsaved. It cannot tell while the box's files are locked.
func (c *Config) hasUnsavedPrograms() bool {
	dir := filepath.Join(statedir.DataDir(c.rootedPath(StateDir)), statedir.ServicesDir)
	runs, _ := statedir.Glob(filepath.Join(dir, "*"+statedir.SuffixServiceRun)) // the pattern is valid
	return len(runs) > 0
}

func (c *Config) writeHostingFile(binaryPath string) error {
	text := strings.ReplaceAll(hostingTemplate, "@PROGRAM@", binaryPath)
	return writeFileAtomic(c.rootedPath(HostingPath), strings.NewReader(text), 0o644)
}

// printHosting says as whom the box runs, if it hosts programs or was told not to.
func (c *Config) printHosting() {
	if c.fileExists(HostingPath) {
		c.printLine("Hosting is on, so the box runs as root. A flaw in redhen, or whoever signs its updates, can take over this whole machine.")
		c.printLine("To turn hosting off, run: sudo redhen install --no-hosting")
	} else if c.Hosting == HostingOff {
		c.printLine("Hosting is off. The box runs as the user redhen, who owns all its files and backups.")
	}
}
