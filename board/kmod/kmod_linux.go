package kmod

import (
	"errors"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// kernelRelease returns the version of the running kernel, as "uname -r" prints it.
func kernelRelease() (string, error) {
	var u unix.Utsname
	err := unix.Uname(&u)
	return unix.ByteSliceToString(u.Release[:]), err
}

// loadModuleFile loads one module file, which the kernel decompresses if necessary. A module that
// is already loaded is not an error.
func loadModuleFile(file, parameters string) error {
	if state, _ := os.ReadFile("/sys/module/" + moduleName(file) + "/initstate"); string(state) == "live\n" {
		return nil // the kernel would notice this only after it had decompressed and verified the file
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	flags := 0
	if !strings.HasSuffix(file, ".ko") {
		flags = unix.MODULE_INIT_COMPRESSED_FILE
	}
	if err := unix.FinitModule(int(f.Fd()), parameters, flags); err != nil && !errors.Is(err, unix.EEXIST) {
		return err
	}
	return nil
}

// unloadModule unloads a module that is not in use. A module that is not loaded is not an error.
func unloadModule(name string) error {
	if err := unix.DeleteModule(name, unix.O_NONBLOCK); !errors.Is(err, unix.ENOENT) {
		return os.NewSyscallError("unload "+name, err)
	}
	return nil
}
