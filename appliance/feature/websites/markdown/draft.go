package markdown

import (
	"regexp"
	"strings"
)

// MaxFrontMatterBytes is how much of the start of a document is searched for front matter.
const MaxFrontMatterBytes = 64 << 10

var (
	// wordSettingPattern matches a YAML, TOML or JSON setting whose value is one word. It captures
	// the name and the word, without quotation marks and comments.
	wordSettingPattern = regexp.MustCompile(`^\s*["']?([\pL_-]+)["']?\s*[:=][\s\pZ]*(?:!!bool\s+)?["'“„]?([\pL\d]+)["'”“]?\s*,?\s*(?:#.*)?$`)
	// pelicanHeaderPattern matches Pelican's metadata, which has no delimiters.
	pelicanHeaderPattern = regexp.MustCompile(`^(?i:title):.*(?:\n\w+:.*)+`)
)

// MayHaveFrontMatter reports whether a document begins the way front matter does.
func MayHaveFrontMatter(source string) bool {
	first, _ := cutFirstLine(source)
	return frontMatterDelimiterPattern.MatchString(first) || strings.HasPrefix(first, "{")
}

// IsDraft reports whether the front matter of a document with "\n" line endings says that visitors
// must not see the document. A typing error must not publish a draft, so one such setting is enough,
// even if the front matter is malformed or contradicts itself.
func IsDraft(source string) bool {
	source = source[:min(len(source), MaxFrontMatterBytes)]
	settings, _ := cutFrontMatter(source)
	for name, value := range settings {
		if marksDraft(name, value) {
			return true
		}
	}
	if !MayHaveFrontMatter(source) {
		return hasDraftLine(pelicanHeaderPattern.FindString(source))
	}
	first, rest := cutFirstLine(source)
	if strings.HasPrefix(first, "{") {
		object, _, _ := strings.Cut(first+"\n"+rest, "\n\n")
		return settings == nil && hasDraftLine(object)
	}
	return hasDraftLine(rest)
}

// RemoveDraftMark replaces the line that marks a document as a draft with "draft: false". Deleting
// the line could leave front matter without a known setting, which would be displayed as text. It
// returns the unchanged document and false if there are several marks or the front matter is JSON.
func RemoveDraftMark(source string) (string, bool) {
	if first, _ := cutFirstLine(source); strings.HasPrefix(first, "{") || !IsDraft(source) {
		return source, false
	}
	offset := 0
	for line := range strings.Lines(source) {
		if !strings.ContainsAny(line[:1], " \t{\"") && isDraftSetting(strings.TrimSpace(line)) {
			setting := "draft: false\n"
			if line[strings.IndexAny(line, ":=")] == '=' {
				setting = "draft = false\n"
			}
			if unmarked := source[:offset] + setting + source[offset+len(line):]; !IsDraft(unmarked) {
				return unmarked, true
			}
			break
		}
		offset += len(line)
	}
	return source, false
}

// hasDraftLine reports whether a top-level setting before the next delimiter marks a draft.
func hasDraftLine(text string) bool {
	parentIndent := len(text) // lines that are indented further belong to another setting
	for line := range strings.SplitSeq(text, "\n") {
		if closesFrontMatter(line) {
			break
		}
		setting, indent := strings.TrimSpace(line), len(line)-len(strings.TrimLeft(line, " \t"))
		if setting == "" || setting[0] == '#' || indent > parentIndent {
			continue
		}
		if parentIndent = len(text); strings.ContainsAny(setting[len(setting)-1:], ":|>-") {
			parentIndent = indent
		}
		if isDraftSetting(setting) {
			return true
		}
	}
	return false
}

// isDraftSetting reports whether a line marks a draft. The line may hold several settings in braces.
func isDraftSetting(line string) bool {
	settings := []string{line}
	if strings.HasPrefix(line, "{") {
		settings = strings.Split(strings.Trim(line, "{}"), ",")
	}
	for _, setting := range settings {
		if m := wordSettingPattern.FindStringSubmatch(setting); m != nil && marksDraft(m[1], m[2]) {
			return true
		}
	}
	return false
}

// marksDraft recognizes settings such as "draft: true" (Hugo), "published: false" (Jekyll),
// "publish: false" (Obsidian) and "status: draft" (Pelican), in every supported language.
func marksDraft(name, value string) bool {
	is := func(key, word string) bool { return indexInWordList(key, word) >= 0 }
	return is("site-page.set.draft", name) && is("site-page.set.true", value) ||
		is("site-page.set.published", name) && is("site-page.set.false", value) ||
		is("site-page.set.status", name) && is("site-page.set.draft", value)
}
