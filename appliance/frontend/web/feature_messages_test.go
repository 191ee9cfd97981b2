package web

import "redhen/appliance/i18n/i18ntest"

func init() {
	i18ntest.AddMessages(
		"albums",
		"calendars",
		"devices",
		"encryption",
		"eviction",
		"files",
		"gifts",
		"handovers",
		"imports",
		"losthouse",
		"maintenance",
		"merges",
		"photos",
		"quotas",
		"remoteaccess",
		"services",
		"sharing",
		"sitehost",
		"websites",
	)
}
