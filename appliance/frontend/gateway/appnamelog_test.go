package gateway

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/raftnode/fsm/circlestate"
)

// flakyVault holds one value, and fails the first write.
type flakyVault struct {
	mu       sync.Mutex
	value    []byte
	attempts int
}

func (v *flakyVault) Get(string) ([]byte, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.value, nil
}

func (v *flakyVault) Update(_ context.Context, _ string, modify func([]byte) ([]byte, error)) (err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.attempts++; v.attempts == 1 {
		return errors.New("no quorum")
	}
	v.value, err = modify(v.value)
	return err
}

func TestAppNameLog_RetriesAndWritesOnlyChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		anna := circlestate.Account{ID: "0000000000000001", AppPasswords: []circlestate.AppPassword{{ID: "laptop"}, {ID: "phone"}}}
		v := &flakyVault{value: []byte(`{"laptop":"old.test","phone":"old.test","revoked":"old.test"}`)}
		log := newAppNameLog(v, func() ([]circlestate.Account, error) { return []circlestate.Account{anna}, nil }, slog.New(slog.DiscardHandler))
		go log.run(t.Context())
		for range 5 {
			log.record(anna.ID, "phone", "new.test")
			time.Sleep(time.Minute)
		}
		synctest.Wait()
		if want := `{"laptop":"old.test","phone":"new.test"}`; string(v.value) != want || v.attempts != 2 {
			t.Errorf("the vault has %s after %d writes, want %s after 2", v.value, v.attempts, want)
		}
	})
}
