package sandboxprobe

import (
	"io/fs"
	"strings"
	"testing"
)

func TestThePagesSayWhatTestsWaitFor(t *testing.T) {
	report, err := fs.ReadFile(Files(), "report.js")
	if err != nil || !strings.Contains(string(report), Done) || !strings.Contains(string(report), strings.TrimPrefix(Fine, Done+" ")) {
		t.Errorf("report.js does not say %q: %v", Fine, err)
	}
}
