package program

import (
	"slices"
	"testing"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/i18ntest"
)

func init() { i18ntest.AddMessages("services") }

func TestDescribeStatus_WarnsWhileAFailingProgramStartsAgain(t *testing.T) {
	tr := i18n.English()
	for _, tt := range []struct {
		status hosting.BoxStatus
		want   bool
	}{
		{hosting.BoxStatus{State: hosting.StateStarting, IsFailing: true}, true},
		{hosting.BoxStatus{State: hosting.StateStarting}, false},
		{hosting.BoxStatus{State: hosting.StateRunning, IsFailing: true}, false},
	} {
		var o service.ProgramOverview
		describeStatus(tr, &o, []place{{label: "Oak Street"}}, []hosting.BoxStatus{tt.status})
		if got := slices.Contains(o.Warnings, tr.Translate("program.warning.failing")); got != tt.want {
			t.Errorf("for %+v, the warnings are %q", tt.status, o.Warnings)
		}
	}
}
