//go:build (night && linux && amd64) || long

package usb

import (
	"os"

	"redhen/appliance/i18n/i18ntest"
)

func init() {
	if os.Args[0] != "/init" { // the virtual machine of the kernel test has no repository
		i18ntest.AddMessages("backups")
	}
}
