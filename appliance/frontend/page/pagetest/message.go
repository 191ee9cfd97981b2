// Package pagetest has the simulated browser and the checks that the tests of pages share.
//
// Wherever a check takes a text, "@key" stands for the English message with that key, so that the
// check survives a rewording. "@de:key" selects another language. "@key|name=value" fills a
// placeholder; placeholders that are not filled match any text. "@key~some words" searches for
// words that many messages share, and requires that this message still has them. An unknown key,
// placeholder or phrase causes a panic. Any other text is searched as it is.
package pagetest

import (
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"redhen/appliance/i18n"
)

var (
	quotedPlaceholder = regexp.MustCompile(`\\\{[a-z]+\\\}`)
	tagBrackets       = strings.NewReplacer("<", "\n", ">", "\n")
)

// Verbatim marks text as test data that only happens to resemble a message or a key.
func Verbatim(text string) string { return "@=" + text }

// Contains reports whether body, which is HTML or plain text, contains want.
func Contains(body, want string) bool {
	body = sizeSpaces.Replace(body)
	if text, ok := literal(want); ok {
		return strings.Contains(body, text) || strings.Contains(spellOutLinks(body), text)
	}
	pattern, err := messagePattern(want)
	if err != nil {
		panic(err)
	}
	return pattern.MatchString(html.UnescapeString(tagBrackets.Replace(spellOutLinks(body))))
}

var pageLinkPattern = regexp.MustCompile(`<a class="page-link" href="[^"]*" title="([^"]*)">[^<]*</a>`)

// spellOutLinks replaces the links in the messages of a page with their paths through Settings, so
// that a check finds a message whether or not the reader gets the link.
func spellOutLinks(body string) string { return pageLinkPattern.ReplaceAllString(body, "$1") }

// sizeSpaces undoes the no-break spaces that pages put between a size and its unit.
var sizeSpaces = strings.NewReplacer("\u00a0kB", " kB", "\u00a0MB", " MB", "\u00a0GB", " GB", "\u00a0TB", " TB")

// literal returns the text to search for, unless want names a message.
func literal(want string) (string, bool) {
	text, verbatim := strings.CutPrefix(want, "@=")
	return text, verbatim || !strings.HasPrefix(want, "@")
}

// messagePattern returns a pattern for all plural forms of the message that want names. A small
// first letter also matches a capital, because such a message may start a sentence.
func messagePattern(want string) (*regexp.Regexp, error) {
	args, tr := strings.Split(want[1:], "|"), i18n.English()
	key, phrase, isPhrase := strings.Cut(args[0], "~")
	if lang, rest, ok := strings.Cut(key, ":"); ok {
		key, tr = rest, i18n.ForLanguage(lang)
	}
	if tr == nil || !tr.HasMessage(key) {
		return nil, fmt.Errorf("pagetest: there is no message %q", args[0])
	}
	if isPhrase {
		if !strings.Contains(tr.Translate(key), phrase) {
			return nil, fmt.Errorf("pagetest: the message %q no longer says %q", key, phrase)
		}
		return regexp.Compile(regexp.QuoteMeta(phrase))
	}
	var pairs []any
	for _, arg := range args[1:] {
		name, value, _ := strings.Cut(arg, "=")
		if !strings.Contains(tr.Translate(key, "place", "{place}{box}{house}"), "{"+name+"}") {
			return nil, fmt.Errorf("pagetest: the message %q has no placeholder %q", key, name)
		}
		pairs = append(pairs, name, value)
	}
	if !strings.Contains(want, "|house=") {
		pairs = append(pairs, "place", "{place}")
	}
	forms := []string{tr.Translate(key, pairs...)}
	if !strings.Contains(want, "|n=") && tr.HasMessage(key+".one") {
		forms = append(forms, tr.Translate(key+".one", pairs...))
	}
	for i, form := range forms {
		if form = regexp.QuoteMeta(form); form != "" && form[0] >= 'a' && form[0] <= 'z' {
			form = "(?i:" + form[:1] + ")" + form[1:]
		}
		forms[i] = strings.ReplaceAll(quotedPlaceholder.ReplaceAllString(form, ".*"), " ", `\s+`)
	}
	return regexp.Compile(strings.Join(forms, "|"))
}

var wordPattern = regexp.MustCompile(`[\pL\d’]+`)

// wordingIndex maps each message of one word, and each pair of adjacent words in a message, to the
// key of such a message.
var wordingIndex = sync.OnceValue(func() map[string]string {
	index := map[string]string{}
	for _, key := range slices.Sorted(i18n.English().Keys()) {
		for _, phrase := range phrases(i18n.English().Translate(key)) {
			index[phrase] = key
		}
	}
	return index
})

// phrases returns the pairs of adjacent words in text, or text itself if it is a capitalized word.
func phrases(text string) (list []string) {
	words := wordPattern.FindAllStringIndex(text, -1)
	if len(words) == 1 && words[0][1]-words[0][0] == len(text) && text != strings.ToLower(text) {
		return []string{text}
	}
	for i := 1; i < len(words); i++ {
		if text[words[i-1][1]:words[i][0]] == " " {
			list = append(list, text[words[i-1][0]:words[i][1]])
		}
	}
	return list
}

var quoteOrBracket = regexp.MustCompile(`class="[^"]*"?|<\w[^>"]*|[">]`)

// CheckNotWording returns an error if text quotes a message instead of naming its key. A check that
// such a text is absent would pass without checking anything once the message is reworded.
func CheckNotWording(text string) error {
	if strings.HasPrefix(text, "@") {
		return nil
	}
	for _, piece := range quoteOrBracket.Split(text, -1) {
		for _, phrase := range phrases(html.UnescapeString(piece)) {
			if key, ok := wordingIndex()[phrase]; ok {
				return fmt.Errorf("%q quotes a message such as @%s; name the key, or mark test data with pagetest.Verbatim", text, key)
			}
		}
	}
	return nil
}

// Want reports an error for each of the texts that body does not contain.
func Want(t testing.TB, body string, texts ...string) {
	t.Helper()
	Response{t: t, request: "the text", Body: body}.WantHTML(texts...)
}

// WantNo reports an error for each of the texts that body contains, as [Response.WantNo] does.
func WantNo(t testing.TB, body string, texts ...string) {
	t.Helper()
	Response{t: t, request: "the text", Body: body}.WantNo(texts...)
}

// Between returns the part of s between the first occurrence of from and the next occurrence of to.
func Between(s, from, to string) string {
	_, rest, _ := strings.Cut(s, from)
	part, _, _ := strings.Cut(rest, to)
	return part
}
