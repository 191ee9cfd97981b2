//go:build !linux

package datadir

import "errors"

func allocateFreeSpace(string, int64) error { return errors.ErrUnsupported }

func allocateUnnamed(string) ([]unnamedFile, int64, error) { return nil, 0, errors.ErrUnsupported }
