//go:build e2e || night

package homenet

import "redhen/appliance/i18n/i18ntest"

func init() { i18ntest.AddMessages("gifts") }
