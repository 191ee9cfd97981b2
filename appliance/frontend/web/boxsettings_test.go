package web

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestBoxSettings_SaveUploadLimit checks that the upload limit and its hours are stored as the
// keeper entered them, and are shown again.
func TestBoxSettings_SaveUploadLimit(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	b.PostForm("/box", "hold", "ben", "upload", "2,5", "from", "22:30", "until", "06:00").WantHTML(`value="2.5"`, `value="22:30"`, `value="06:00"`)
	settings, err := w.BoxSettings()
	if err != nil {
		t.Fatal(err)
	}
	limitAt := func(hour int) int64 { return settings.UploadLimitAt(time.Date(2026, 11, 25, hour, 0, 0, 0, time.UTC)) }
	if limitAt(23) != 312_000 || limitAt(5) != 312_000 || limitAt(6) != 0 || limitAt(12) != 0 {
		t.Errorf("%+v: %d at 23:00, %d at 5:00, %d at 6:00, %d at noon", settings, limitAt(23), limitAt(5), limitAt(6), limitAt(12))
	}
	for _, bad := range [][2]string{{"upload", "0.01"}, {"upload", "much"}, {"upload", "NaN"}, {"from", "25:00"}, {"until", "6"}} {
		if code := b.PostForm("/box", "hold", "ben", bad[0], bad[1]).StatusCode; code != http.StatusUnprocessableEntity {
			t.Errorf("%v is taken", bad)
		}
	}
	if again, err := w.BoxSettings(); err != nil || again.UploadLimitKBps != settings.UploadLimitKBps {
		t.Errorf("a mistake changed it: %+v, %v", again, err)
	}
	res := b.PostForm("/box", "hold", "ben", "upload", "")
	if settings, _ = w.BoxSettings(); settings.UploadLimitAt(time.Now()) != 0 || settings.UploadLimitStartMinute != 0 || strings.Contains(res.Body, `value="2.5"`) {
		t.Errorf("the limit stays: %+v", settings)
	}
}
