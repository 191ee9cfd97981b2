package seed

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// This file parses the three files of cloud-init's NoCloud source, as Raspberry Pi Imager writes
// them and as the cloud-init manual allows them. Imager writes them for the init formats cloudinit
// and cloudinit-rpi. The layouts were taken from its customization generator in versions 1.8 to
// 2.0.11.

func readMetaData(b []byte, p *problemList) (s Seed) {
	root := parseYAML(b, p)
	if v, ok := root.getScalar("local-hostname"); ok {
		p.parseField(v.Line, "local-hostname", v.Value, boxNameFromHostname, &s.BoxName)
	}
	return s
}

func readUserData(b []byte, p *problemList) (s Seed) {
	root := parseYAML(b, p)
	for _, key := range []string{"hostname", "fqdn"} {
		if v, ok := root.getScalar(key); ok && s.BoxName == "" {
			p.parseField(v.Line, key, v.Value, boxNameFromHostname, &s.BoxName)
		}
	}
	if v, ok := root.getScalar("timezone"); ok {
		p.parseField(v.Line, "timezone", v.Value, checkTimeZone, &s.TimeZone)
	}
	users, _ := root.get("users")
	list := users.sequenceItems()
	if one, ok := root.get("user"); ok { // Imager 2.0.10 and later write one "user" instead of a "users" list
		list = append([]yamlNode{one}, list...)
	}
	for _, u := range list {
		name, ok := u.getScalar("name")
		if !ok {
			continue // an entry without a name is the string "default" or a group
		}
		p.parseField(name.Line, "name", name.Value, checkLogin, &s.KeeperLogin)
		if pw, ok := u.get("passwd"); ok {
			p.add(Problem{Line: pw.Line, Code: CodePasswordHashIgnored})
		}
		break // the first user becomes the keeper of the box
	}
	return s
}

func readNetworkConfig(b []byte, p *problemList) (s Seed) {
	root := parseYAML(b, p)
	if inner, ok := root.get("network"); ok {
		root = inner
	}
	ethernets, _ := root.get("ethernets")
	for _, dev := range ethernets.mappingPairs() {
		if a, ok := dev.value.get("addresses"); ok {
			p.add(Problem{Line: a.Line, Code: CodeStaticAddressIgnored})
		}
	}
	wifis, _ := root.get("wifis")
	for _, dev := range wifis.mappingPairs() {
		country := ""
		if v, ok := dev.value.getScalar("regulatory-domain"); ok {
			p.parseField(v.Line, "regulatory-domain", v.Value, checkCountry, &country)
		}
		aps, _ := dev.value.get("access-points")
		for n, ap := range aps.mappingPairs() {
			if n == 4*MaxNetworks {
				p.addLostSetting(Problem{Line: ap.key.Line, Code: CodeTooManyNetworks, LimitOrIndex: n})
				break
			}
			if w, ok := readAccessPoint(ap, b, p); ok {
				w.Country = country
				s.addWifi(w, p, ap.key.Line)
			}
		}
		if s.Country == "" {
			s.Country = country
		}
	}
	return s
}

func readAccessPoint(ap yamlPair, source []byte, p *problemList) (w Wifi, ok bool) {
	line := ap.key.Line
	if !p.parseField(line, "access-points", ssidBytes(ap.key, source), checkSSID, &w.SSID) {
		return w, false
	}
	auth, _ := ap.value.get("auth")
	if m, ok := auth.getScalar("key-management"); ok && !slices.Contains([]string{"none", "psk", "sae", "owe"}, m.Value) {
		p.addLostSetting(Problem{Line: m.Line, SSID: w.SSID, Code: CodeEnterpriseWifi})
		return w, false
	}
	key, ok := ap.value.getScalar("password")
	if !ok {
		key, _ = auth.getScalar("password")
	}
	if key.Node != nil {
		if code := w.setPassword(key.Value); code != "" {
			p.addLostSetting(Problem{Line: key.Line, SSID: w.SSID, Code: code})
			return w, false
		}
	}
	if h, ok := ap.value.getScalar("hidden"); ok {
		w.Hidden, _ = strconv.ParseBool(h.Value)
	}
	return w, true
}

// ssidBytes returns an SSID as the raw bytes that the access point broadcasts. Imager writes each
// non-ASCII byte as \xHH in a quoted key, which YAML interprets as a code point.
func ssidBytes(key yamlNode, source []byte) string {
	if key.Style&yaml.DoubleQuotedStyle == 0 || !strings.Contains(lineAt(source, key.Line), `\x`) {
		return key.Value
	}
	var b []byte
	for _, r := range key.Value {
		if r > 0xff {
			return key.Value
		}
		b = append(b, byte(r))
	}
	return string(b)
}

func lineAt(b []byte, n int) string {
	for line := range strings.Lines(string(b)) {
		if n--; n == 0 {
			return line
		}
	}
	return ""
}

// boxNameFromHostname converts a host name to a box name by taking its first label.
func boxNameFromHostname(s string) (string, ProblemCode) {
	s, _, _ = strings.Cut(s, ".")
	return checkName(s)
}

// parseField validates a value with check and stores the result in *to, like tomlTable.takeString.
// It reports whether a value was stored, and records a problem if the value is invalid.
func (p *problemList) parseField(line int, field, value string, check func(string) (string, ProblemCode), to *string) bool {
	if value == "" {
		return false
	}
	v, code := check(value)
	if code != "" {
		p.addLostSetting(Problem{Line: line, Field: field, Code: code})
		return false
	}
	*to = v
	return true
}

// yamlNode is a YAML node that may be absent, so that a path can be followed without a check at
// each step. The parser walks the nodes instead of decoding them. This preserves their order, keeps
// an SSID such as 1234 or "yes" a string, and never expands aliases.
type yamlNode struct{ *yaml.Node }

type yamlPair struct{ key, value yamlNode }

func parseYAML(b []byte, p *problemList) yamlNode {
	var doc yaml.Node
	if err := yaml.Unmarshal(b, &doc); err != nil {
		line := 0
		if m := regexp.MustCompile(`line (\d+)`).FindStringSubmatch(err.Error()); m != nil {
			line, _ = strconv.Atoi(m[1])
		}
		p.addLostSetting(Problem{Line: line, Code: CodeInvalidYAML})
		return yamlNode{}
	}
	if len(doc.Content) == 0 {
		return yamlNode{} // the file is empty or has only comments
	}
	root := yamlNode{doc.Content[0]}
	if root.Kind != yaml.MappingNode {
		p.addLostSetting(Problem{Line: root.Line, Code: CodeUnrelatedYAML})
		return yamlNode{}
	}
	return root
}

// get returns the value of a key in a mapping. If the key occurs twice, the last value wins.
func (n yamlNode) get(key string) (v yamlNode, ok bool) {
	for _, pair := range n.mappingPairs() {
		if pair.key.Value == key {
			v, ok = pair.value, true
		}
	}
	return v, ok
}

// getScalar is like get, but returns only a scalar value that is not null.
func (n yamlNode) getScalar(key string) (yamlNode, bool) {
	v, ok := n.get(key)
	if !ok || v.Kind != yaml.ScalarNode || v.Tag == "!!null" {
		return yamlNode{}, false
	}
	return v, true
}

func (n yamlNode) mappingPairs() (all []yamlPair) {
	if n.Node == nil || n.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Kind == yaml.ScalarNode {
			all = append(all, yamlPair{yamlNode{n.Content[i]}, yamlNode{n.Content[i+1]}})
		}
	}
	return all
}

func (n yamlNode) sequenceItems() (all []yamlNode) {
	if n.Node == nil || n.Kind != yaml.SequenceNode {
		return nil
	}
	for _, c := range n.Content {
		all = append(all, yamlNode{c})
	}
	return all
}
