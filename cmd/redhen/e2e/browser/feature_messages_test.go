//go:build e2e || night

package browser

import "redhen/appliance/i18n/i18ntest"

func init() {
	i18ntest.AddMessages(
		"backups",
		"calendars",
		"files",
		"gifts",
		"handovers",
		"photos",
		"services",
		"sharing",
		"sitehost",
		"websites",
	)
}
