//go:build !linux

package disk

import "errors"

// AccessAs needs Linux.
func AccessAs(int, int, func() error) error {
	return errors.New("only Linux can access files as another user")
}
