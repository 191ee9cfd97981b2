// Package kmod loads drivers that are modules of the kernel, where no udev does.
package kmod

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// maxNameLen bounds the name of a module, in bytes (linux/module.h: MODULE_NAME_LEN).
const maxNameLen = 56

// WifiModules are the drivers of the radios in Raspberry Pis: the common one, and its parts for
// each maker's firmware, which it asks for by itself.
func WifiModules() []string { return []string{"brcmfmac"} }

// Load loads a module of the running kernel, and before it those that it needs. The error
// is fs.ErrNotExist when the kernel has no such module.
func Load(name string) error {
	var u unix.Utsname
	if err := unix.Uname(&u); err != nil {
		return err
	}
	dir := path.Join("/lib/modules", unix.ByteSliceToString(u.Release[:]))
	files, err := resolveLoadOrder(os.DirFS(dir), name)
	if err != nil {
		return err
	}
	for _, file := range files {
		if err := loadModuleFile(path.Join(dir, file)); err != nil {
			return fmt.Errorf("load %s: %w", file, err)
		}
	}
	return nil
}

func loadModuleFile(file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.FinitModule(int(f.Fd()), "", 0); err != nil && !errors.Is(err, unix.EEXIST) {
		return err
	}
	return nil
}

// resolveLoadOrder returns the files of a module and of what it needs, in the order in which they
// are loaded (depmod(8): modules.dep).
func resolveLoadOrder(dir fs.FS, name string) ([]string, error) {
	name = normalizeName(name)
	if name == "" || len(name) > maxNameLen {
		return nil, fmt.Errorf("load %q: %w", name, fs.ErrNotExist)
	}
	b, err := fs.ReadFile(dir, "modules.dep")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(b)) {
		file, deps, ok := strings.Cut(line, ":")
		if base, _, isModule := strings.Cut(path.Base(file), ".ko"); !ok || !isModule || normalizeName(base) != name {
			continue
		}
		files := []string{file}
		for _, dep := range strings.Fields(deps) { // the nearest first
			files = append([]string{dep}, files...)
		}
		return files, nil
	}
	return nil, fmt.Errorf("load %s: %w", name, fs.ErrNotExist)
}

// normalizeName is the name of a module as the kernel compares it.
func normalizeName(name string) string { return strings.ReplaceAll(name, "-", "_") }

// RunAsModprobe does what the kernel asks of its helper: "-q -- NAME", in the program that
// Register named. It returns false when the arguments are others.
func RunAsModprobe(args []string) (handled bool, err error) {
	if len(args) != 3 || args[0] != "-q" || args[1] != "--" {
		return false, nil
	}
	return true, Load(args[2])
}

// RegisterModprobe has the kernel call a program for modules that it wants itself.
func RegisterModprobe(program string) error {
	return os.WriteFile("/proc/sys/kernel/modprobe", []byte(program), 0o644)
}

// SetFirmwarePath has the kernel look for firmware in a folder before it looks in /lib/firmware
// (linux/Documentation/driver-api/firmware/fw_search_path.rst).
func SetFirmwarePath(dir string) error {
	return os.WriteFile("/sys/module/firmware_class/parameters/path", []byte(dir), 0o644)
}
