package calendarui

import "redhen/appliance/i18n/i18ntest"

func init() {
	i18ntest.AddMessages(
		"calendars",
		"devices",
		"files",
		"imports",
		"photos",
		"sharing",
	)
}
