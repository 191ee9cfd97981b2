package bootconfig

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

// tomlTable is one table of a settings file. Its keys are consumed one at a time, so that one bad
// key does not affect the others.
type tomlTable struct {
	keyPrefix           string // prefix of its keys: "" for the root, or for example "wifi."
	startLineNumber     int    // the line on which the table starts
	values              map[string]tomlValue
	children            map[string][]*tomlTable
	acceptsKeyAliases   bool // it is part of redhen.toml, so its keys may be spelled as aliases
	hasBadLine          bool // a line in the table was not understood
	badLineHasToken     bool // a line that was not understood may contain an invitation ticket or a hash
	isImplicitWifiTable bool // a network without a [[wifi]] header
	isInline            bool // written in braces, so no later line belongs to it
	problems            *problemList
}

func newTOMLTable(keyPrefix string, line int, p *problemList) *tomlTable {
	return &tomlTable{keyPrefix: keyPrefix, startLineNumber: line, values: map[string]tomlValue{}, children: map[string][]*tomlTable{}, problems: p}
}

// addChild creates a child table under key and returns it.
func (t *tomlTable) addChild(key string, line int) *tomlTable {
	s := newTOMLTable(key+".", line, t.problems)
	t.children[key] = append(t.children[key], s)
	return s
}

// set stores a value. If a key has two different values, the first one wins.
func (t *tomlTable) set(key string, v tomlValue) {
	switch previous, present := t.values[key]; {
	case !present, previous.isMissing:
		t.values[key] = v
	case !v.isMissing && (v.text != previous.text || !reflect.DeepEqual(v.listOrTable, previous.listOrTable)):
		t.hasBadLine = true
		t.problems.addLostSetting(Problem{LineNumber: v.lineNumber, Field: t.keyPrefix + key, Code: CodeDuplicateKey})
	}
}

func (t *tomlTable) has(key string) bool { _, present := t.values[key]; return present }

// parseHeader starts the table that a header line such as [[wifi]] names.
func (p *lenientParser) parseHeader(line string, number int) {
	name, _, _ := strings.Cut(line, "#")
	name = strings.TrimFunc(name, func(r rune) bool { return r == '[' || r == ']' || isQuote(r) || isBlank(r) })
	if p.acceptsKeyAliases && slices.Contains([]string{"redhen", "settings", "general"}, normalizeKey(name)) {
		p.currentTable = p.rootTable
		return
	}
	if p.acceptsKeyAliases {
		first, _, _ := strings.Cut(strings.TrimRight(name, " 0123456789"), ".")
		if word := matchKey(first, topLevelKeyAliases()); word == "wifi" || word == "reset" || word == "seen" {
			name = word
		}
	}
	p.currentTable = p.rootTable.addChild(name, number)
	p.currentTable.acceptsKeyAliases = p.acceptsKeyAliases
}

// storeValue stores a value in the table where it belongs, which may differ from the table in which
// it was typed. The name of a Wi-Fi network may start a new table.
func (p *lenientParser) storeValue(typed string, v tomlValue) {
	if !p.acceptsKeyAliases || p.currentTable.keyPrefix == "seen." {
		p.currentTable.set(typed, v)
		return
	}
	if first, rest, dotted := strings.Cut(typed, "."); dotted {
		if word := matchKey(first, topLevelKeyAliases()); word == "reset" || word == "wifi" {
			typed = rest
			if p.currentTable.keyPrefix != word+"." {
				p.currentTable = p.rootTable.addChild(word, v.lineNumber)
			}
		}
	}
	word, prefix := p.resolveKey(typed)
	if word == "wifi" && prefix == p.rootTable.keyPrefix && v.listOrTable == nil {
		word, prefix = "ssid", "wifi."
	}
	switch {
	case prefix == p.rootTable.keyPrefix:
		p.currentTable = p.rootTable
	case prefix == "wifi." && prefix != p.currentTable.keyPrefix:
		p.currentTable = p.rootTable.addChild("wifi", v.lineNumber)
		p.currentTable.isImplicitWifiTable = true
	case word == "ssid" && p.currentTable.has(word) && len(p.currentTable.values) > 1: // a second SSID starts the next network
		implicit := p.currentTable.isImplicitWifiTable
		p.currentTable = p.rootTable.addChild("wifi", v.lineNumber)
		p.currentTable.isImplicitWifiTable = implicit
	}
	p.currentTable.acceptsKeyAliases = true
	p.currentTable.set(word, v)
}

// resolveKey returns the canonical key for a typed key, and the prefix of the table that the key
// belongs to. For an unknown key, it returns the typed key and the prefix of the current table.
func (p *lenientParser) resolveKey(typed string) (word, prefix string) {
	type scope struct {
		prefix  string
		aliases map[string]string
	}
	top, wifi := scope{"", topLevelKeyAliases()}, scope{"wifi.", wifiKeyAliases()}
	scopes := []scope{top, wifi}
	switch p.currentTable.keyPrefix {
	case "":
	case "wifi.":
		scopes = []scope{wifi, top}
	case "reset.":
		scopes = []scope{{"reset.", resetKeyAliases()}, top}
	default: // a table that redhen does not define
		if word := normalizeKey(typed); word == "ssid" || word == "passphrase" {
			return word, "wifi."
		}
		return typed, p.currentTable.keyPrefix
	}
	for _, s := range scopes {
		word := s.aliases[normalizeKey(typed)]
		if word != "" && !(p.currentTable.isImplicitWifiTable && s.prefix == "wifi." && word == "passphrase" && p.currentTable.has(word) && top.aliases[normalizeKey(typed)] != "") {
			return word, s.prefix
		}
	}
	for _, s := range scopes {
		if word := matchKey(typed, s.aliases); word != "" {
			return word, s.prefix
		}
	}
	return typed, p.currentTable.keyPrefix
}

// assignTopLevelPassword handles a top-level "password" key when a Wi-Fi network has no password.
// The key normally holds the keeper's password, which is needed only to create a circle and is
// written above the networks. If the file has no settings for creating a circle, or the key is not
// above the network, the user may have meant the Wi-Fi password. The method then moves the password
// to the network, or reports a problem if either could be meant.
func (t *tomlTable) assignTopLevelPassword() {
	pw, present := t.values["password"]
	hasKeeperSettings := t.has("circle") || t.has("keeper") || t.has("version") // files from EncodeTOML have a version, and their top-level password is the keeper's
	for _, w := range t.children["wifi"] {
		if !present || pw.isMissing || w.has("passphrase") || w.has("pmk") || hasKeeperSettings && !w.isImplicitWifiTable && pw.lineNumber < w.startLineNumber {
			continue
		}
		if w.hasBadLine = t.has("circle") || !t.has("password"); w.hasBadLine {
			t.problems.addLostSetting(Problem{LineNumber: pw.lineNumber, Field: "password", Code: CodeAmbiguousPasswordOwner})
			continue
		}
		w.values["passphrase"] = pw
		delete(t.values, "password")
	}
}

// take removes a key from the table and returns its value.
func (t *tomlTable) take(key string) (v tomlValue, present bool) {
	v, present = t.values[key]
	delete(t.values, key)
	return v, present
}

// allowsAmbiguousValue reports whether a value that can be parsed in more than one way may still be
// used for the key. A wrong guess does no harm in a display name, but it does in a password or an
// SSID.
func allowsAmbiguousValue(key string) bool {
	return !slices.Contains([]string{"ssid", "passphrase", "password", "pmk", "setup_password"}, key)
}

// takeString removes a key, validates its value with check and stores the result in *to. It reports
// whether a value was stored. An empty string counts as no value.
func (t *tomlTable) takeString(key string, check func(string) (string, ProblemCode), to *string) bool {
	v, _ := t.take(key)
	code := CodeWrongType
	switch {
	case v.listOrTable != nil:
	case v.text == "":
		return false
	case v.isAmbiguous && !allowsAmbiguousValue(key):
		code = CodeAmbiguousValue
	default:
		var s string
		if s, code = check(v.text); code == "" {
			*to = s
			return true
		}
	}
	t.problems.addLostSetting(Problem{LineNumber: v.lineNumber, Field: t.keyPrefix + key, Code: code})
	return false
}

// takeTimeZone removes a key and stores its value in *zone, if it names a known time zone.
func (t *tomlTable) takeTimeZone(key string, zone *string) {
	if line := t.values[key].lineNumber; t.takeString(key, checkTimeZone, zone) {
		t.problems.dropUnknownTimeZone(line, t.keyPrefix+key, zone)
	}
}

// takeWifiPassword removes a key and stores its value as the password of w. It returns false if the
// password is present but unusable, so that the network is not mistaken for an open one.
func (t *tomlTable) takeWifiPassword(key string, w *WifiNetwork) bool {
	v, present := t.take(key)
	code := CodeWrongType
	switch {
	case !present, v.listOrTable == nil && v.text == "" && !v.isMissing:
		return true
	case v.listOrTable != nil:
	case v.isMissing:
		code = CodeMissingPassword
	case v.isAmbiguous, unquote(v.text) != v.text && v.text[0] >= utf8.RuneSelf: // pasted with typographic quotation marks
		code = CodeAmbiguousValue
	default:
		if code = w.setPassword(v.text); code == "" {
			return true
		}
	}
	bad := Problem{LineNumber: v.lineNumber, SSID: w.SSID, Code: code}
	if w.SSID == "" {
		bad.Field = t.keyPrefix + key
	}
	t.problems.addLostSetting(bad)
	return false
}

func (t *tomlTable) takeBool(key string, to *bool) {
	v, present := t.take(key)
	if !present || v.isMissing {
		return
	}
	if *to = isYes(v.text); !*to && !isNo(v.text) {
		t.problems.addLostSetting(Problem{LineNumber: v.lineNumber, Field: t.keyPrefix + key, Code: CodeWrongType})
	}
}

// takeTables removes and returns a list of tables, which may be written as [[key]], [key] or key =
// [{…}].
func (t *tomlTable) takeTables(key string) (all []*tomlTable) {
	all = t.children[key]
	delete(t.children, key)
	v, present := t.take(key)
	if !present || v.isMissing {
		return all
	}
	var list []any
	switch x := v.listOrTable.(type) {
	case map[string]any:
		list = []any{x}
	case []map[string]any:
		for _, m := range x {
			list = append(list, m)
		}
	case []any:
		list = x
	default:
		list = []any{nil}
	}
	for _, x := range list[:min(len(list), MaxWifiNetworks+1)] {
		m, ok := x.(map[string]any)
		if !ok {
			t.problems.addLostSetting(Problem{LineNumber: v.lineNumber, Field: t.keyPrefix + key, Code: CodeWrongType})
			continue
		}
		all = append(all, t.newInlineTable(key, m, v.lineNumber))
	}
	return all
}

// newInlineTable converts an inline table, which is written in braces, to a tomlTable.
func (t *tomlTable) newInlineTable(key string, m map[string]any, line int) *tomlTable {
	s := newTOMLTable(key+".", line, t.problems)
	s.acceptsKeyAliases, s.isInline = t.acceptsKeyAliases, true
	for _, typed := range slices.Sorted(maps.Keys(m)) {
		v := tomlValue{lineNumber: line}
		switch x := m[typed].(type) {
		case []any, []map[string]any, map[string]any:
			v.listOrTable = x
		default:
			v.text = fmt.Sprint(x)
		}
		word := typed
		if found := matchKey(typed, wifiKeyAliases()); key == "wifi" && found != "" {
			word = found
		}
		s.set(word, v)
	}
	return s
}

// reportUnknownKeys reports every key that has not been consumed as unknown.
func (t *tomlTable) reportUnknownKeys() {
	left := map[string]int{}
	for key, v := range t.values {
		left[t.keyPrefix+key] = v.lineNumber
	}
	for key, list := range t.children {
		left[t.keyPrefix+key] = list[0].startLineNumber
	}
	names := slices.SortedFunc(maps.Keys(left), func(a, b string) int {
		if left[a] != left[b] {
			return left[a] - left[b]
		}
		return strings.Compare(a, b)
	})
	for _, name := range names {
		t.problems.add(Problem{LineNumber: left[name], Field: fmt.Sprintf("%.40s", name), Code: CodeUnknownKey})
	}
}
