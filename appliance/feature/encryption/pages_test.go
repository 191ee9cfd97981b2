package encryption

import (
	"testing"
	"time"

	"redhen/appliance/system/disklock"
)

func TestIsCheckDue_AfterAYearAtAnEncryptedBox(t *testing.T) {
	checked := time.Date(2030, 3, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		days                     int
		enabled, encrypted, want bool
	}{{366, true, true, true}, {364, true, true, false}, {366, false, true, false}, {366, true, false, false}} {
		s := disklock.Status{Enabled: c.enabled, CheckedAt: checked, Boxes: []disklock.BoxStatus{{Box: "other", IsEncrypted: true}, {Box: "this", IsEncrypted: c.encrypted}}}
		if got := isCheckDue(s, "this", checked.AddDate(0, 0, c.days)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
