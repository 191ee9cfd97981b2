//go:build !linux

package card

import "os"

// dropPageCache does nothing: how to read from the card itself is known for Linux only.
func dropPageCache(*os.File) {}
