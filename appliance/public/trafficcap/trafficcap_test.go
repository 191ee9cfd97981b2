package trafficcap

import (
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/lan"
	"redhen/raftnode/fsm/circlestate"
)

type fakeSettings struct {
	settings circlestate.BoxSettings
	level    uint64
}

func (f *fakeSettings) BoxSettings() (circlestate.BoxSettings, error) { return f.settings, nil }
func (f *fakeSettings) FormatLevels() (uint64, uint64, error)         { return f.level, 4, nil }

func (f *fakeSettings) UpdateBoxSettings(_ context.Context, _ ident.AccountID, change func(*circlestate.BoxSettings)) error {
	change(&f.settings)
	return nil
}

func (f *fakeSettings) UpdateTrafficHold(_ context.Context, hold func(circlestate.TrafficCap) circlestate.TrafficHold) error {
	f.settings.TrafficCap.Hold = hold(f.settings.TrafficCap)
	return nil
}

func TestTracker_HoldsTransfersUntilTheResetDay(t *testing.T) {
	var now time.Time
	settings := &fakeSettings{level: 4}
	cfg := Config{Meter: new(lan.Meter), Settings: settings, File: filepath.Join(t.TempDir(), "traffic"), Now: func() time.Time { return now }, Logger: slog.New(slog.DiscardHandler)}
	if err := Open(cfg).SetCap(t.Context(), "keeper", 1e9, 15); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		at, from  string
		megabytes int
		want      circlestate.TrafficHold
	}{
		{"2027-01-14 23:59", "203.0.113.9", 900, circlestate.HoldExtraCopies},
		{"2027-01-15 00:00", "203.0.113.9", 700, circlestate.HoldNothing},
		{"2027-01-20 12:00", "192.168.1.7", 900, circlestate.HoldNothing},
		{"2027-01-31 12:00", "100.64.0.1", 100, circlestate.HoldExtraCopies},
		{"2027-02-01 12:00", "2001:db8::1", 200, circlestate.HoldNewContent},
		{"2000-01-01 00:00", "203.0.113.9", 5, circlestate.HoldNothing}, // a wrong clock loses no count
		{"2027-02-14 23:59", "203.0.113.9", 0, circlestate.HoldNewContent},
		{"2027-02-15 00:00", "203.0.113.9", 0, circlestate.HoldNothing},
	} {
		now, _ = time.ParseInLocation("2006-01-02 15:04", step.at, time.FixedZone("", -8*3600))
		cfg.Meter.Add(netip.MustParseAddr(step.from), step.megabytes*1e6)
		tracker := Open(cfg) // the box loses power before each step
		tracker.check(t.Context())
		if got := settings.settings.TrafficCap.Hold; got != step.want {
			t.Errorf("%s: hold %d, want %d; %+v", step.at, got, step.want, tracker.Usage())
		}
		if until := tracker.ExhaustedUntil(); (step.want == circlestate.HoldNewContent) != (until.Format(time.DateOnly) == "2027-02-15") {
			t.Errorf("%s: exhausted until %v", step.at, until)
		}
	}
}

func TestSetCap_RefusesInvalidCapsAndOlderCircles(t *testing.T) {
	for _, tt := range []struct {
		level uint64
		bytes int64
		day   int
	}{{4, 5e8, 1}, {4, -1e9, 1}, {4, 1e9, 29}, {4, 1e9, -1}, {3, 1e9, 1}} {
		settings := &fakeSettings{level: tt.level}
		tracker := Open(Config{Meter: new(lan.Meter), Settings: settings, Now: time.Now})
		if err := tracker.SetCap(t.Context(), "keeper", tt.bytes, tt.day); err == nil || settings.settings.TrafficCap.MonthlyBytes != 0 {
			t.Errorf("%+v was accepted", tt)
		}
	}
}
