//go:build !linux

package kmod

import "errors"

func kernelRelease() (string, error) { return "", errors.ErrUnsupported }

func loadModuleFile(_, _ string) error { return errors.ErrUnsupported }

func unloadModule(string) error { return errors.ErrUnsupported }
