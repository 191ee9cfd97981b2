package connectui

import "redhen/appliance/frontend/page"

// settings returns the entries of the section "My devices".
func settings(q *page.Request) []page.Setting {
	task := func(path, label, keywordsKey string) page.Setting {
		return page.Setting{Section: page.SectionDevices, Order: 30, Path: path, Label: label, KeywordsKey: keywordsKey, IsSearchOnly: true}
	}
	return []page.Setting{
		{
			Section: page.SectionDevices, Order: 10, Path: kindPhone.pagePath(),
			Label: q.Translate("connect.title"), Detail: q.Translate("me.connect.text"), KeywordsKey: "keywords.connect-phone",
		},
		{
			Section: page.SectionDevices, Order: 20, Path: devicesPath,
			Label: q.Translate("devices.title"), Detail: q.Translate("devices.detail"), KeywordsKey: "keywords.devices",
		},
		task(kindComputer.pagePath(), q.Translate("connect.computer.head"), "keywords.connect-computer"),
		task(kindCalendar.pagePath(), q.Translate("connect.calendar.head"), "keywords.connect-calendar"),
		task(kindNetworkFolder.pagePath(), q.Translate("connect.folder.head"), "keywords.connect-drive"),
		task(devicesPath+"#another", q.Translate("another.title"), "keywords.another-device"),
		task(devicesPath+"#browsers", q.Translate("me.elsewhere.button"), "keywords.browsers"),
		task(devicesPath+"#new-phone", q.Translate("devices.move"), "keywords.new-phone"),
	}
}
