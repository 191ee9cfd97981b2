package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestSanitizingWriter_ReplacesControlCharacters(t *testing.T) {
	for text, want := range map[string]string{
		"Köln\t家\n":                     "Köln\t家\n",
		"a\x1b]0;title\ab\r":            "a?]0;title?b?",
		"\x1b[2J\u009b2J\x9b":           "?[2J?2J?",
		"photo\u202egpj.exe":            "photo?gpj.exe",
		"\x1b[38;5;16;48;5;231m\x1b[0m": "\x1b[38;5;16;48;5;231m\x1b[0m",
	} {
		var out strings.Builder
		n, err := fmt.Fprint(sanitizingWriter{&out}, text)
		if got := strings.ReplaceAll(out.String(), "\ufffd", "?"); got != want || n != len(text) || err != nil {
			t.Errorf("%q: got %q, %d, %v; want %q", text, got, n, err, want)
		}
	}
}
