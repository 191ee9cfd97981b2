package device

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"redhen/provision/ident"
)

// newLedgerTracker returns a Tracker at the given format level, whose ledger is in dir.
func newLedgerTracker(dir string, level uint64) *Tracker {
	return New(Config{
		Vault:       emptyVault{},
		FormatLevel: func() uint64 { return level },
		LedgerPath:  filepath.Join(dir, "ledger"),
		Now:         time.Now,
		Logger:      slog.New(slog.DiscardHandler),
	})
}

func TestLedger_AdmitsWhatItMayHaveForgotten(t *testing.T) {
	for name, c := range map[string]struct {
		refusals       int
		end            func(*Tracker)
		kept           int
		isNowUncertain bool
	}{
		"crash after a few": {3, func(*Tracker) {}, 3, false},
		"crash after many":  {maxSyncedEntries + 5, func(*Tracker) {}, maxSyncedEntries, true},
		"stop after many":   {maxSyncedEntries + 5, func(t *Tracker) { t.saveLedger(true) }, maxSyncedEntries + 5, false},
		"too many":          {maxProblems + 1, func(t *Tracker) { t.saveLedger(true) }, maxProblems, true},
		"corrupt file": {3, func(t *Tracker) {
			os.WriteFile(t.cfg.LedgerPath, []byte("{"), 0o600)
			os.Remove(t.cfg.LedgerPath + ".new")
		}, 0, true},
	} {
		dir := t.TempDir()
		tracker := newLedgerTracker(dir, MinFormatLevel)
		for i := range c.refusals {
			tracker.recordRefusal("ada", "phone", Problem{Path: "/" + strconv.Itoa(i)}, http.StatusInsufficientStorage)
		}
		c.end(tracker)
		got := newLedgerTracker(dir, MinFormatLevel).ledger.get("phone")
		if len(got.Problems) != c.kept || (got.ForgottenAt != 0) != c.isNowUncertain {
			t.Errorf("%s: %d problems, forgotten at %d", name, len(got.Problems), got.ForgottenAt)
		}
	}
}

// namingVault notes the names of the values that are written.
type namingVault struct {
	emptyVault
	names *[]string
}

func (v namingVault) Update(_ context.Context, name string, _ func([]byte) ([]byte, error)) error {
	*v.names = append(*v.names, name)
	return nil
}

func TestTracker_PromisesNothingBelowTheFormatLevel(t *testing.T) {
	tracker := newLedgerTracker(t.TempDir(), MinFormatLevel-1)
	var names []string
	tracker.cfg.Vault = namingVault{names: &names}
	if err := tracker.SetDeletesPhotos(t.Context(), "ada", "phone", true); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(names, []string{earlyAckName("ada")}) {
		t.Errorf("the setting was written to %q", names)
	}
	checks, err := tracker.CheckUploads(t.Context(), "ada", []Status{{ID: "phone"}})
	if err != nil || !checks[0].NeedsFormatLevel || !checks[0].DeletableBefore().IsZero() {
		t.Errorf("the check is %+v, %v", checks, err)
	}
}

func TestNewCheck_PhoneFromAnOlderReleaseNeedsOneReview(t *testing.T) {
	report := boxReport{Activity: activity{NewestTaken: 1e9}}
	answers := []answer[map[string]boxReport]{{value: map[string]boxReport{"phone": report}, ok: true}}
	phone := Status{ID: "phone", space: ident.ShardID(1), hasUntrackedPast: true}
	before := newCheck(phone, 0, time.Now(), answers, nil)
	after := newCheck(phone, before.Until, time.Now(), answers, nil)
	if !before.DeletableBefore().IsZero() || after.DeletableBefore().IsZero() {
		t.Errorf("the date is %v before the review, and %v after it", before.DeletableBefore(), after.DeletableBefore())
	}
}

func FuzzParseAttempt(f *testing.F) {
	f.Add("PUT", "/remote.php/dav/files/ada/a.jpg", "")
	f.Add("MOVE", "/remote.php/dav/uploads/ada/1/.file", "https://mill/remote.php/webdav/%ff.mp4")
	f.Add("MKCOL", "/dav/Summer/"+strings.Repeat("ä", maxPathBytes), "%")
	f.Fuzz(func(t *testing.T, method, path, destination string) {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Method = method
		r.URL.Path = path
		r.Header.Set("Destination", destination)
		r.Header.Set("User-Agent", "Nextcloud-android")
		if a := parseAttempt(r); a != nil && (!utf8.ValidString(a.file.Path) || len(a.file.Path) > maxPathBytes) {
			t.Errorf("the path is %q", a.file.Path)
		}
	})
}

func FuzzDecodeLedger(f *testing.F) {
	f.Add([]byte(`{"devices":{"a":null,"phone":{"late":true,"problems":{"/a":{"kind":"full"}}}}}`))
	f.Add([]byte(`null`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		l := &ledger{}
		l.content, _ = decodeLedger(raw, 1)
		l.update("ada", "phone", func(d *deviceLedger) { d.addProblem(Problem{Path: "/b"}) })
		if l.encodeChanges(false) == nil {
			t.Error("the change would not be saved")
		}
		decodeSettings(raw)
	})
}
