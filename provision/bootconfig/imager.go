package bootconfig

import (
	"strings"

	"redhen/provision/bootconfig/imager"
)

// adaptImagerParser turns a parser of package imager into one that returns a validated Settings.
func adaptImagerParser(parse func([]byte) []imager.Entry) func([]byte, *problemList) Settings {
	return func(b []byte, p *problemList) (s Settings) {
		country := "" // applies to the networks that follow
		for _, e := range parse(b) {
			s.applyImagerEntry(e, &country, p)
		}
		return s
	}
}

// applyImagerEntry stores a valid setting in s, and records anything else as a problem. *country
// carries the Wi-Fi country from one entry to the next: a country entry sets it, and the network
// entries that follow use it.
func (s *Settings) applyImagerEntry(e imager.Entry, country *string, p *problemList) {
	switch e.EntryKind {
	case imager.Hostname, imager.FallbackHostname:
		if e.EntryKind == imager.Hostname || s.BoxName == "" {
			p.parseField(e.LineNumber, e.Key, e.Value, boxNameFromHostname, &s.BoxName)
		}
	case imager.TimeZone:
		if p.parseField(e.LineNumber, e.Key, e.Value, checkTimeZone, &s.TimeZone) {
			p.dropUnknownTimeZone(e.LineNumber, e.Key, &s.TimeZone)
		}
	case imager.LoginName:
		p.parseField(e.LineNumber, e.Key, e.Value, checkLogin, &s.KeeperLogin)
	case imager.WifiCountry, imager.InterfaceWifiCountry:
		*country = ""
		p.parseField(e.LineNumber, e.Key, e.Value, checkCountry, country)
		if e.EntryKind == imager.WifiCountry || s.WifiCountry == "" {
			s.WifiCountry = *country
		}
	case imager.WifiNetwork, imager.EnterpriseNetwork:
		s.addImagerNetwork(e, *country, p)
	case imager.FallbackWifiNetwork:
		if w, invalid := NewWifiNetwork(e.Value, e.Password, ""); invalid == "" && len(s.WifiNetworks) == 0 {
			s.WifiCountry, _ = checkCountry(e.WifiCountry)
			w.Hidden, w.Country = e.IsHiddenNetwork, s.WifiCountry
			s.addWifi(w, p, e.LineNumber)
		}
	case imager.LoginPasswordHash:
		p.add(Problem{LineNumber: e.LineNumber, Code: CodePasswordHashIgnored})
	case imager.StaticAddress:
		p.add(Problem{LineNumber: e.LineNumber, Code: CodeStaticAddressIgnored})
	case imager.TooManyNetworks:
		p.addLostSetting(Problem{LineNumber: e.LineNumber, Code: CodeTooManyNetworks, LimitOrIndex: imager.MaxNetworksPerDevice})
	case imager.InvalidYAML:
		p.addLostSetting(Problem{LineNumber: e.LineNumber, Code: CodeInvalidYAML})
	case imager.UnrelatedYAML:
		p.addLostSetting(Problem{LineNumber: e.LineNumber, Code: CodeUnrelatedYAML})
	case imager.InvalidScriptLine:
		p.addLostSetting(Problem{LineNumber: e.LineNumber, Code: CodeInvalidScriptLine})
	}
}

// addImagerNetwork adds the Wi-Fi network that e describes, unless the box cannot join it.
func (s *Settings) addImagerNetwork(e imager.Entry, country string, p *problemList) {
	w := WifiNetwork{Hidden: e.IsHiddenNetwork, Country: country}
	if !p.parseField(e.LineNumber, e.Key, e.Value, checkSSID, &w.SSID) {
		return
	}
	code := CodeEnterpriseWifi
	if e.EntryKind == imager.WifiNetwork {
		code = w.setPassword(e.Password)
	}
	if code != "" {
		p.addLostSetting(Problem{LineNumber: e.AuthLineNumber, SSID: w.SSID, Code: code})
		return
	}
	s.addWifi(w, p, e.LineNumber)
}

// boxNameFromHostname converts a host name to a box name by taking its first label.
func boxNameFromHostname(s string) (string, ProblemCode) {
	s, _, _ = strings.Cut(s, ".")
	return checkName(s)
}
