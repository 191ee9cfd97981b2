package markdown

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/i18n"
)

// withSetting returns the front matter front, which may be empty, with one setting changed. key
// identifies the setting as in [frontMatter.lookup], and an empty value removes it. All other lines
// are preserved. An existing setting keeps its name, and a new one is named in the language of w.
func withSetting(front, key, value string, w *i18n.Translator) string {
	settings, _ := cutFrontMatter(front)
	if front = strings.TrimLeft(front, leadingSpace); strings.HasPrefix(front, "{") {
		return withJSONSetting(front, key, value)
	}
	lines := strings.Split(strings.Trim(cmp.Or(front, "---\n---"), "\n"), "\n")
	isTOML := strings.HasPrefix(lines[0], "+")
	name, language := settings.findName(key)
	at := lastSettingLine(lines, name)
	if at < 0 {
		name, _, _ = strings.Cut(w.Translate(key), ", ")
		at, language = len(lines)-1, w
		if isTOML { // a key at the end could become part of a TOML table
			at = 1
		}
		lines = slices.Insert(lines, at, settingLine(name, isTOML))
	}
	if i := slices.Index(Colours(), value); i >= 0 && key == "site-page.set.colour" {
		value = strings.Split(language.Translate("site-page.set.colours"), ", ")[i]
	}
	if value == "" {
		lines = slices.Delete(lines, at, at+1)
	} else {
		lines[at] = withValue(lines[at], value)
	}
	if len(lines) == 2 {
		return ""
	}
	if left, _ := cutFrontMatter(strings.Join(lines, "\n")); left == nil { // without a known setting, the lines would be shown as text
		lines = slices.Insert(lines, 1, withValue(settingLine("layout", isTOML), "page"))
	}
	return strings.Join(lines, "\n") + "\n"
}

// withJSONSetting is withSetting for JSON front matter. It reformats the object.
func withJSONSetting(front, key, value string) string {
	var object map[string]json.RawMessage
	if json.Unmarshal([]byte(front), &object) != nil {
		return front
	}
	maps.DeleteFunc(object, func(name string, _ json.RawMessage) bool { return indexInWordList(key, name) >= 0 })
	if name, _, _ := strings.Cut(i18n.English().Translate(key), ", "); value != "" {
		object[name], _ = json.Marshal(value) // a string always encodes
	} else if object["layout"] == nil { // without a known setting, the object would be shown as text
		object["layout"] = json.RawMessage(`"page"`)
	}
	text, _ := json.MarshalIndent(object, "", "  ") // all values are valid JSON
	return string(text) + "\n"
}

// lastSettingLine returns the index of the line that determines the named setting, or -1.
func lastSettingLine(lines []string, name string) int {
	for i, line := range slices.Backward(lines) {
		if s := frontMatterSettingPattern.FindStringSubmatch(line); s != nil && strings.ToLower(s[1]) == name {
			return i
		}
	}
	return -1
}

// settingLine returns a line for the named setting, with an empty value.
func settingLine(name string, isTOML bool) string {
	if isTOML {
		return name + ` = ""`
	}
	return name + ": "
}

// withValue replaces the value in the line of a setting. The new value is quoted if the old one
// was, or if it would otherwise be misread.
func withValue(line, value string) string {
	start := frontMatterSettingPattern.FindStringSubmatchIndex(line)[4]
	if old := strings.TrimSpace(line[start:]); unquote(old) != old || unquote(value) != value {
		value = strconv.Quote(value)
	}
	return line[:start] + value
}
