package degraded

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"redhen/appliance/i18n"
)

func TestEveryReasonIsSaidInEveryLanguage(t *testing.T) {
	said := map[string]bool{}
	for _, w := range i18n.All() {
		for _, code := range Codes() {
			text := Reason{Code: code}.Sentence(w)
			if said[text] || strings.Contains(text, "stuck.") {
				t.Errorf("%s in %s: %q", code, w.Lang(), text)
			}
			said[text] = true
		}
	}
}

// Rule: nobody is told to begin anew where the disk is what is wrong.
func TestWhatTheSystemSays(t *testing.T) {
	for errno, want := range map[syscall.Errno]Code{syscall.EROFS: ReadOnly, syscall.ENOSPC: Full, syscall.EACCES: NotAllowed, syscall.ENOTDIR: NoStart} {
		got := By(&fs.PathError{Op: "open", Path: "lock", Err: errno}, NoStart)
		if got.Code != want || got.AnewHelps() != (want == NoStart) {
			t.Errorf("%v: %+v, want %s", errno, got, want)
		}
	}
}
