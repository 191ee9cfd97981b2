//go:build !linux

package kv

import (
	"errors"
	"os"
)

func punchFileHole(*os.File, int64, int64) error { return errors.ErrUnsupported }
