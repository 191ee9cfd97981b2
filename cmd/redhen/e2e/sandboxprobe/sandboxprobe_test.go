package sandboxprobe

import (
	"io/fs"
	"strings"
	"testing"
)

func TestReportScript_ContainsResultTexts(t *testing.T) {
	report, err := fs.ReadFile(Files(), "report.js")
	if err != nil || !strings.Contains(string(report), FinishedText) || !strings.Contains(string(report), strings.TrimPrefix(PassedText, FinishedText+" ")) {
		t.Errorf("report.js does not say %q: %v", PassedText, err)
	}
}
