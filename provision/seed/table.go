package seed

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

// tomlTable is a table of a settings file, from which keys are taken one by one, so that one
// bad key does not cost the rest.
type tomlTable struct {
	keyPrefix       string // before its keys: "" at the top, "wifi."
	line            int    // where it begins
	values          map[string]tomlValue
	children        map[string][]*tomlTable
	useAliases      bool // its keys are those of redhen.toml
	hasBadLine      bool // a line in it was not understood
	badLineHasToken bool // a line that was not understood may hold a code
	implicit        bool // a network without [[wifi]] above it
	inline          bool // it stands between braces: no later line is meant for it
	problems        *problemList
}

func newTOMLTable(keyPrefix string, line int, p *problemList) *tomlTable {
	return &tomlTable{keyPrefix: keyPrefix, line: line, values: map[string]tomlValue{}, children: map[string][]*tomlTable{}, problems: p}
}

// addChild begins a table below this one.
func (t *tomlTable) addChild(key string, line int) *tomlTable {
	s := newTOMLTable(key+".", line, t.problems)
	t.children[key] = append(t.children[key], s)
	return s
}

// set notes a value. Of two that differ the first holds.
func (t *tomlTable) set(key string, v tomlValue) {
	switch previous, present := t.values[key]; {
	case !present, previous.missing:
		t.values[key] = v
	case !v.missing && (v.text != previous.text || !reflect.DeepEqual(v.composite, previous.composite)):
		t.hasBadLine = true
		t.problems.addLostSetting(Problem{Line: v.line, Field: t.keyPrefix + key, Code: CodeDuplicateKey})
	}
}

func (t *tomlTable) has(key string) bool { _, present := t.values[key]; return present }

// parseHeader begins the table that a line like [[wifi]] names.
func (r *lenientParser) parseHeader(line string, number int) {
	name, _, _ := strings.Cut(line, "#")
	name = strings.TrimFunc(name, func(r rune) bool { return r == '[' || r == ']' || isQuote(r) || isBlank(r) })
	if r.useAliases && slices.Contains([]string{"redhen", "settings", "general"}, normalizeKey(name)) {
		r.current = r.root
		return
	}
	if r.useAliases {
		first, _, _ := strings.Cut(strings.TrimRight(name, " 0123456789"), ".")
		if word := matchKey(first, topLevelKeyAliases()); word == "wifi" || word == "reset" || word == "seen" {
			name = word
		}
	}
	r.current = r.root.addChild(name, number)
	r.current.useAliases = r.useAliases
}

// storeValue notes a value where it belongs: that may be another table than the one in which it
// was typed, and a name of a Wi-Fi may begin one.
func (r *lenientParser) storeValue(typed string, v tomlValue) {
	if !r.useAliases || r.current.keyPrefix == "seen." {
		r.current.set(typed, v)
		return
	}
	if first, rest, dotted := strings.Cut(typed, "."); dotted {
		if word := matchKey(first, topLevelKeyAliases()); word == "reset" || word == "wifi" {
			typed = rest
			if r.current.keyPrefix != word+"." {
				r.current = r.root.addChild(word, v.line)
			}
		}
	}
	word, prefix := r.resolveKey(typed)
	if word == "wifi" && prefix == r.root.keyPrefix && v.composite == nil {
		word, prefix = "ssid", "wifi."
	}
	switch {
	case prefix == r.root.keyPrefix:
		r.current = r.root
	case prefix == "wifi." && prefix != r.current.keyPrefix:
		r.current = r.root.addChild("wifi", v.line)
		r.current.implicit = true
	case word == "ssid" && r.current.has(word) && len(r.current.values) > 1: // the next network
		implicit := r.current.implicit
		r.current = r.root.addChild("wifi", v.line)
		r.current.implicit = implicit
	}
	r.current.useAliases = true
	r.current.set(word, v)
}

// resolveKey returns the word of ours that was typed, and the name of its table; of an unknown
// one, itself and where it stands.
func (r *lenientParser) resolveKey(typed string) (word, prefix string) {
	type scope struct {
		prefix  string
		aliases map[string]string
	}
	top, wifi := scope{"", topLevelKeyAliases()}, scope{"wifi.", wifiKeyAliases()}
	scopes := []scope{top, wifi}
	switch r.current.keyPrefix {
	case "":
	case "wifi.":
		scopes = []scope{wifi, top}
	case "reset.":
		scopes = []scope{{"reset.", resetKeyAliases()}, top}
	default: // somebody else's table
		if word := normalizeKey(typed); word == "ssid" || word == "passphrase" {
			return word, "wifi."
		}
		return typed, r.current.keyPrefix
	}
	for _, s := range scopes {
		word := s.aliases[normalizeKey(typed)]
		if word != "" && !(r.current.implicit && s.prefix == "wifi." && word == "passphrase" && r.current.has(word) && top.aliases[normalizeKey(typed)] != "") {
			return word, s.prefix
		}
	}
	for _, s := range scopes {
		if word := matchKey(typed, s.aliases); word != "" {
			return word, s.prefix
		}
	}
	return typed, r.current.keyPrefix
}

// assignTopLevelPassword finds out whose a password is that stands at the top, while a network has none: the
// keeper's is only for a circle that begins, and stands above the networks.
func (t *tomlTable) assignTopLevelPassword() {
	pw, present := t.values["password"]
	hasKeeperSettings := t.has("circle") || t.has("keeper") || t.has("version") // what Render wrote has the last
	for _, w := range t.children["wifi"] {
		if !present || pw.missing || w.has("passphrase") || w.has("pmk") || hasKeeperSettings && !w.implicit && pw.line < w.line {
			continue
		}
		if w.hasBadLine = t.has("circle") || !t.has("password"); w.hasBadLine {
			t.problems.addLostSetting(Problem{Line: pw.line, Field: "password", Code: CodeAmbiguousPasswordOwner})
			continue
		}
		w.values["passphrase"] = pw
		delete(t.values, "password")
	}
}

// take removes a key.
func (t *tomlTable) take(key string) (v tomlValue, present bool) {
	v, present = t.values[key]
	delete(t.values, key)
	return v, present
}

// allowsAmbiguousValue says whether a text may be kept that somebody may have meant otherwise: a name
// that is nearly right does no harm, a password does.
func allowsAmbiguousValue(key string) bool {
	return !slices.Contains([]string{"ssid", "passphrase", "password", "pmk", "setup_password"}, key)
}

// takeString reads a text by its rule. An empty text is like none.
func (t *tomlTable) takeString(key string, check func(string) (string, ProblemCode), to *string) bool {
	v, _ := t.take(key)
	code := CodeWrongType
	switch {
	case v.composite != nil:
	case v.text == "":
		return false
	case v.ambiguous && !allowsAmbiguousValue(key):
		code = CodeAmbiguousValue
	default:
		var s string
		if s, code = check(v.text); code == "" {
			*to = s
			return true
		}
	}
	t.problems.addLostSetting(Problem{Line: v.line, Field: t.keyPrefix + key, Code: code})
	return false
}

// takeWifiPassword reads a password of a network; false when there is one that cannot be used, which
// does not make an open network.
func (t *tomlTable) takeWifiPassword(key string, w *Wifi) bool {
	v, present := t.take(key)
	code := CodeWrongType
	switch {
	case !present, v.composite == nil && v.text == "" && !v.missing:
		return true
	case v.composite != nil:
	case v.missing:
		code = CodeMissingPassword
	case v.ambiguous, unquote(v.text) != v.text && v.text[0] >= utf8.RuneSelf: // pasted with the marks of a letter
		code = CodeAmbiguousValue
	default:
		if code = w.setPassword(v.text); code == "" {
			return true
		}
	}
	bad := Problem{Line: v.line, Network: w.SSID, Code: code}
	if w.SSID == "" {
		bad.Field = t.keyPrefix + key
	}
	t.problems.addLostSetting(bad)
	return false
}

func (t *tomlTable) takeBool(key string, to *bool) {
	v, present := t.take(key)
	if !present || v.missing {
		return
	}
	if *to = isYes(v.text); !*to && !isNo(v.text) {
		t.problems.addLostSetting(Problem{Line: v.line, Field: t.keyPrefix + key, Code: CodeWrongType})
	}
}

// takeTables takes a list of tables, in any of the ways of writing one: [[key]],
// [key], key = [{…}].
func (t *tomlTable) takeTables(key string) (all []*tomlTable) {
	all = t.children[key]
	delete(t.children, key)
	v, present := t.take(key)
	if !present || v.missing {
		return all
	}
	var list []any
	switch x := v.composite.(type) {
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
	for _, x := range list[:min(len(list), MaxNetworks+1)] {
		m, ok := x.(map[string]any)
		if !ok {
			t.problems.addLostSetting(Problem{Line: v.line, Field: t.keyPrefix + key, Code: CodeWrongType})
			continue
		}
		all = append(all, t.newInlineTable(key, m, v.line))
	}
	return all
}

// newInlineTable makes a table of one that stands between braces.
func (t *tomlTable) newInlineTable(key string, m map[string]any, line int) *tomlTable {
	s := newTOMLTable(key+".", line, t.problems)
	s.useAliases, s.inline = t.useAliases, true
	for _, typed := range slices.Sorted(maps.Keys(m)) {
		v := tomlValue{line: line}
		switch x := m[typed].(type) {
		case []any, []map[string]any, map[string]any:
			v.composite = x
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

// reportUnknownKeys tells of what nobody took.
func (t *tomlTable) reportUnknownKeys() {
	left := map[string]int{}
	for key, v := range t.values {
		left[t.keyPrefix+key] = v.line
	}
	for key, list := range t.children {
		left[t.keyPrefix+key] = list[0].line
	}
	names := slices.SortedFunc(maps.Keys(left), func(a, b string) int {
		if left[a] != left[b] {
			return left[a] - left[b]
		}
		return strings.Compare(a, b)
	})
	for _, name := range names {
		t.problems.add(Problem{Line: left[name], Field: fmt.Sprintf("%.40s", name), Code: CodeUnknownKey})
	}
}
