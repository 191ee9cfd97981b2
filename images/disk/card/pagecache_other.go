//go:build !linux

package card

import "os"

// dropPageCache does nothing. Bypassing the page cache is implemented only for Linux.
func dropPageCache(*os.File) {}
