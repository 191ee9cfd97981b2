package degraded

import (
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"redhen/appliance/i18n"
)

func TestReason_HasDistinctTextInEveryLanguage(t *testing.T) {
	seen := map[string]bool{}
	for _, w := range i18n.Languages() {
		for _, code := range AllCodes() {
			text := Reason{Code: code}.FullText(w)
			if seen[text] || strings.Contains(text, "degraded.") {
				t.Errorf("%s in %s: %q", code, w.Lang(), text)
			}
			seen[text] = true
		}
	}
}

// TestFromError_ClassifiesDiskErrors checks the code for each system error, and that a reset is
// never recommended when the disk is at fault.
func TestFromError_ClassifiesDiskErrors(t *testing.T) {
	for errno, want := range map[syscall.Errno]Code{syscall.EIO: CodeDiskIOError, syscall.EROFS: CodeDiskReadOnly, syscall.ENOSPC: CodeDiskFull, syscall.EACCES: CodePermissionDenied, syscall.ENOTDIR: CodeStartFailed} {
		got := FromError(&fs.PathError{Op: "open", Path: "lock", Err: errno}, CodeStartFailed)
		if got.Code != want || got.IsFixedByReset() != (want == CodeStartFailed) {
			t.Errorf("%v: %+v, want %s", errno, got, want)
		}
	}
}
