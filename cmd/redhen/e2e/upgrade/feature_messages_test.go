//go:build (e2e && night) || e2e

package upgrade

import "redhen/appliance/i18n/i18ntest"

func init() {
	i18ntest.AddMessages("backups", "encryption", "gifts", "losthouse", "maintenance", "merges")
}
