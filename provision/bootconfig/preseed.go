package bootconfig

import "strings"

// readPreseed parses the rpi-preseed.toml of Imager 2.0.11 and later, which follows the schema of
// the rpi-preseed package in versions 1.0 and 1.1. It skips the sections that do not apply to
// redhen, such as ssh, interfaces and packages. It is not in package imager because it shares the
// TOML parser and the Wi-Fi keys of redhen.toml.
func readPreseed(b []byte, p *problemList) (s Settings) {
	t, ok := parseLenientTOML(b, p, false)
	if !ok {
		return s
	}
	if v, _ := t.take("config_version"); v.text != "" && v.text != "1" && !strings.HasPrefix(v.text, "1.") {
		p.add(Problem{LineNumber: v.lineNumber, Code: CodeNewerImager})
	}
	for _, system := range t.takeTables("system") {
		system.takeString("hostname", boxNameFromHostname, &s.BoxName)
	}
	for _, user := range t.takeTables("user") {
		user.takeString("name", checkLogin, &s.KeeperLogin)
		if pw, ok := user.take("password"); ok {
			p.add(Problem{LineNumber: pw.lineNumber, Code: CodePasswordHashIgnored})
		}
	}
	for _, locale := range t.takeTables("locale") {
		locale.takeTimeZone("timezone", &s.TimeZone)
	}
	for _, wlan := range t.takeTables("wlan") {
		readPreseedWLAN(wlan, &s)
	}
	for _, ethernet := range t.takeTables("ethernet") {
		if method, _ := ethernet.take("method"); method.text == "static" {
			p.add(Problem{LineNumber: method.lineNumber, Code: CodeStaticAddressIgnored})
		}
	}
	return s
}

func readPreseedWLAN(t *tomlTable, s *Settings) {
	if t.values["ssid"].text == "" && t.values["ssid_hex"].text == "" { // only a country is set
		t.takeString("country", checkCountry, &s.WifiCountry)
		return
	}
	w, ok := readWifi(t, "password")
	if !ok {
		return
	}
	if keyMgmt, _ := t.take("key_mgmt"); keyMgmt.text == "sae" && w.PMK != "" {
		t.problems.addLostSetting(Problem{LineNumber: keyMgmt.lineNumber, SSID: w.SSID, Code: CodeWPA3NeedsPassphrase})
	}
	s.WifiCountry = w.Country
	s.addWifi(w, t.problems, t.startLineNumber)
}
