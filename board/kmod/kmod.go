// Package kmod loads kernel modules on a system without udev: by name, on the kernel's request, and
// for the devices that the kernel finds.
package kmod

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"
)

// WifiModules returns the modules to load for the Wi-Fi chips of Raspberry Pis.
func WifiModules() []string { return []string{BroadcomWifi} }

// ModulesDir returns the directory that holds the modules of the running kernel.
func ModulesDir() (string, error) {
	release, err := kernelRelease()
	return path.Join("/lib/modules", release), err
}

// Loader loads the modules of the running kernel. It is not safe for concurrent use.
type Loader struct {
	index    *Index
	sysfs    fs.FS
	loadFile func(file string) error // file is relative to the modules directory
	results  map[string]error        // outcome for each file that was tried

	lastEvent    string          // number of the kernel's last device event at the last scan
	seenAliases  map[string]bool // modaliases that have been looked up
	foundModules []string        // modules that match a device and were skipped so far
}

// NewLoader reads the module index of the running kernel. The error is fs.ErrNotExist if the system
// has no modules for that kernel.
func NewLoader() (*Loader, error) { return newLoaderWithDefaults(noOffloadParameters) }

// newLoaderWithDefaults is like NewLoader. defaults holds module parameters in the form of the
// kernel command line, which overrides them.
func newLoaderWithDefaults(defaults string) (*Loader, error) {
	dir, err := ModulesDir()
	if err != nil {
		return nil, err
	}
	index, err := ReadIndex(os.DirFS(dir))
	if err != nil {
		return nil, err
	}
	cmdline, _ := os.ReadFile("/proc/cmdline") // without it, modules use their defaults
	return newLoader(index, os.DirFS("/sys"), func(file string) error {
		return loadModuleFile(path.Join(dir, file), moduleParameters(defaults+" "+string(cmdline), moduleName(file)))
	}), nil
}

// moduleParameters returns the parameters that a kernel command line sets for a module, such as
// "quirks=152d:0578:u" from "usb-storage.quirks=152d:0578:u". The kernel applies them only to
// built-in modules.
func moduleParameters(cmdline, module string) string {
	var all []string
	for _, word := range strings.Fields(cmdline) {
		if name, parameter, ok := strings.Cut(word, "."); ok && normalize(name) == module {
			all = append(all, parameter)
		}
	}
	return strings.Join(all, " ")
}

func newLoader(index *Index, sysfs fs.FS, loadFile func(string) error) *Loader {
	return &Loader{index: index, sysfs: sysfs, loadFile: loadFile, results: map[string]error{}, seenAliases: map[string]bool{}}
}

// Load loads the module with the given name, or all modules with the given alias, each after the
// modules that it depends on. The error is fs.ErrNotExist if the kernel has no such module.
func (l *Loader) Load(nameOrAlias string) error {
	modules := l.index.Lookup(nameOrAlias)
	if len(modules) == 0 {
		return fmt.Errorf("load %.80q: %w", nameOrAlias, fs.ErrNotExist)
	}
	var errs []error
	for _, module := range modules {
		errs = append(errs, l.loadModule(module))
	}
	return errors.Join(errs...)
}

// loadModule loads a module after its dependencies, and returns the outcome for the module itself.
// A dependency that fails is not an error, because it may be optional. If it is required, the
// kernel rejects the module.
func (l *Loader) loadModule(module string) (err error) {
	for _, file := range l.index.LoadOrder(module) {
		var tried bool
		if err, tried = l.results[file]; !tried {
			if err = l.loadFile(file); err != nil {
				err = fmt.Errorf("load %s: %w", file, err)
			}
			l.results[file] = err
		}
	}
	return err
}

// LoadDeviceDrivers loads the drivers for all devices that have appeared since the last call,
// including the devices that those drivers find at once. It is cheap if no device has changed, so
// the caller may poll it. Modules whose path starts with skipPrefix are left for a later call,
// unless skipPrefix is empty. A driver that finds that it does not fit the hardware is no error.
func (l *Loader) LoadDeviceDrivers(skipPrefix string) error {
	var errs []error
	for {
		l.scanDevices()
		var skipped []string
		for _, module := range l.foundModules {
			if skipPrefix != "" && strings.HasPrefix(l.index.modules[module].file, skipPrefix) {
				skipped = append(skipped, module)
			} else if err := l.loadModule(module); err != nil && !errors.Is(err, syscall.ENODEV) {
				errs = append(errs, err)
			}
		}
		done := len(skipped) == len(l.foundModules)
		if l.foundModules = skipped; done {
			return errors.Join(errs...)
		}
	}
}

// scanDevices adds the modules for new devices to l.foundModules. Each device on a bus describes
// itself in a file named modalias (linux/Documentation/ABI/testing/sysfs-bus-pci and others).
func (l *Loader) scanDevices() {
	event, err := fs.ReadFile(l.sysfs, "kernel/uevent_seqnum")
	if err == nil && string(event) == l.lastEvent {
		return
	}
	l.lastEvent = string(event)
	buses, _ := fs.ReadDir(l.sysfs, "bus") // without sysfs there are no devices
	for _, bus := range buses {
		dir := "bus/" + bus.Name() + "/devices"
		devices, _ := fs.ReadDir(l.sysfs, dir) // the bus may have gone
		for _, device := range devices {
			b, _ := fs.ReadFile(l.sysfs, dir+"/"+device.Name()+"/modalias") // many devices have none
			if alias := strings.TrimSpace(string(b)); alias != "" && !l.seenAliases[alias] {
				l.seenAliases[alias] = true
				l.foundModules = append(l.foundModules, l.index.Lookup(alias)...)
			}
		}
	}
}

// Load is like [Loader.Load], for a caller that needs only one module.
func Load(nameOrAlias string) error {
	l, err := NewLoader()
	if err != nil {
		return err
	}
	return l.Load(nameOrAlias)
}

// RunAsModprobe loads the module that the kernel requests when it runs the program given to
// RegisterModprobe with the arguments "-q -- NAME". It returns false for any other arguments.
func RunAsModprobe(args []string) (handled bool, err error) {
	if len(args) != 3 || args[0] != "-q" || args[1] != "--" {
		return false, nil
	}
	return true, Load(args[2])
}

// RegisterModprobe makes program the kernel's modprobe helper, which the kernel runs when it needs
// a module.
func RegisterModprobe(program string) error {
	return os.WriteFile("/proc/sys/kernel/modprobe", []byte(program), 0o644)
}

// SetFirmwarePath makes the kernel search dir for firmware before /lib/firmware
// (linux/Documentation/driver-api/firmware/fw_search_path.rst).
func SetFirmwarePath(dir string) error {
	return os.WriteFile("/sys/module/firmware_class/parameters/path", []byte(dir), 0o644)
}
