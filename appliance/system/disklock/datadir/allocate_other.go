//go:build !linux

package datadir

import "errors"

func allocateFreeSpace(string, int64) error { return errors.ErrUnsupported }
