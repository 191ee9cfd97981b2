package organizer_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/raftnode/fsm/catalog"
)

func (e *testEnv) calendarSnapshot() organizer.Snapshot {
	return must(e.TakeSnapshot(e.t.Context(), e.files, e.defaultCollection(organizer.KindCalendar)))
}

// changesAfterRestart asks an Organizer with empty caches.
func (e *testEnv) changesAfterRestart(token string) (organizer.Snapshot, []string, error) {
	return organizer.New().ChangesSince(e.t.Context(), e.files, e.defaultCollection(organizer.KindCalendar), token)
}

// runSyncSteps changes the default calendar, one second apart. A step such as "put:a" names an
// action and an item. Steps on missing items have no effect.
func (e *testEnv) runSyncSteps(steps string) {
	ctx := e.t.Context()
	for step := range strings.FieldsSeq(steps) {
		e.store.AdvanceClock(time.Second)
		action, name, _ := strings.Cut(step, ":")
		path := strings.TrimSuffix("/Calendars/Personal/"+name, "/")
		switch action {
		case "put":
			e.writeRawFile(path, makeEvent(name, e.store.Now().String()))
		case "put-late": // the write was accepted an hour ago by a house that was cut off
			e.store.AdvanceClock(-time.Hour)
			e.runSyncSteps("put:" + name)
			e.store.AdvanceClock(time.Hour)
		case "delete":
			e.files.Remove(ctx, path, space.WriteOptions{})
		case "move-out":
			e.files.Move(ctx, path, "/"+name, space.MoveOptions{})
		case "move-in":
			e.files.Move(ctx, "/"+name, path, space.MoveOptions{})
		case "restore":
			for _, t := range must(e.store.ListTrash(ctx, "", 1)) {
				must(e.files.RestoreFromTrash(ctx, t.Entry.Node, space.WriteOptions{}))
			}
		case "empty-trash":
			for _, t := range must(e.store.ListTrash(ctx, "", 1000)) {
				e.store.Write(ctx, "robin", catalog.Op{Kind: catalog.Purge, PurgeRefs: []catalog.TrashRef{t.Ref()}}, 0)
			}
		}
	}
}

func TestChangesSince_AfterRestart(t *testing.T) {
	for steps, want := range map[string]string{
		"":                     "[] []",
		"put:a delete:b put:d": "[a d] [b]",
		"put:a put:a":          "[a] []",
		"put:d delete:d":       "[] [d]",
		"delete:a put:a":       "[a] []",
		"empty-trash delete:a": "[] [a]",
		"put:a delete:a":       "[b c] [a]",
		"put-late:a":           "[a b c] []",
		"delete:a restore":     "[a b c] []",
		"put-late:d":           "full sync",
		"delete:a empty-trash": "full sync",
		"move-out:a":           "full sync",
		"delete: put:a":        "full sync",
	} {
		synctest.Test(t, func(t *testing.T) {
			e := newTestEnv(t)
			e.runSyncSteps("put:a put:old put:b put:c delete:old")
			token := e.calendarSnapshot().SyncToken
			e.runSyncSteps(steps)
			got := "full sync"
			if now, deleted, err := e.changesAfterRestart(token); !errors.Is(err, organizer.ErrUnknownSyncToken) {
				var changed []string
				for _, it := range must(now, err).Items {
					changed = append(changed, it.Name)
				}
				got = fmt.Sprint(changed, deleted)
			}
			if got != want {
				t.Errorf("after %q: changed and deleted are %s, want %s", steps, got, want)
			}
		})
	}
}

func snapshotETags(s organizer.Snapshot) map[string]string {
	etags := map[string]string{}
	for _, it := range s.Items {
		etags[it.Name] = it.ETag()
	}
	return etags
}

func TestChangesSince_RandomHistoriesNeverMissAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, random, answered := newTestEnv(t), rand.New(rand.NewPCG(1, 2)), 0
		actions := strings.Fields("put put put put-late delete delete move-out move-in restore empty-trash")
		for range 150 {
			before := e.calendarSnapshot()
			for range 1 + random.IntN(4) {
				e.runSyncSteps(fmt.Sprint(actions[random.IntN(len(actions))], ":", random.IntN(6)))
			}
			now, deleted, err := e.changesAfterRestart(before.SyncToken)
			if errors.Is(err, organizer.ErrUnknownSyncToken) {
				continue
			}
			answered++
			client := snapshotETags(before)
			maps.Copy(client, snapshotETags(must(now, err)))
			for _, name := range deleted {
				delete(client, name)
			}
			assertEqual(t, client, snapshotETags(e.calendarSnapshot()))
		}
		if answered < 75 {
			t.Errorf("only %d of 150 tokens were answered", answered)
		}
	})
}

// cutOffStore is the store of a house that cannot reach the others.
type cutOffStore struct{ *spacetest.Store }

func (cutOffStore) CatchUp(context.Context, bool) error { return errors.New("partitioned") }

func TestChangesSince_HouseThatLacksWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ahead, behind := newTestEnv(t), newTestEnv(t)
		ahead.runSyncSteps("put:a put:b")
		behind.runSyncSteps("put:a put:b delete:b")
		older := ahead.calendarSnapshot().SyncToken
		ahead.runSyncSteps("put:c")
		newer := ahead.calendarSnapshot().SyncToken
		if _, _, err := behind.changesAfterRestart(newer); !errors.Is(err, organizer.ErrUnknownSyncToken) {
			t.Errorf("the write is lost: got %v, want a full sync", err)
		}
		behind.files = space.New(space.Config{Store: cutOffStore{behind.store}, Account: "robin"})
		if _, _, err := behind.changesAfterRestart(newer); !errors.Is(err, space.ErrBoxBehindClient) {
			t.Errorf("the write may still arrive: got %v, want a retry", err)
		}
		_, deleted, err := behind.changesAfterRestart(older)
		assertEqual(t, must(deleted, err), []string{"b"})
	})
}

func FuzzChangesSince(f *testing.F) {
	e := newTestEnv(f)
	e.runSyncSteps("put:a put:b")
	f.Add(e.calendarSnapshot().SyncToken)
	f.Add(e.calendarSnapshot().CTag)
	e.runSyncSteps("delete:b")
	c := e.defaultCollection(organizer.KindCalendar)
	f.Fuzz(func(t *testing.T, token string) {
		if _, _, err := organizer.New().ChangesSince(t.Context(), e.files, c, token); err != nil && !errors.Is(err, organizer.ErrUnknownSyncToken) {
			t.Error(err)
		}
	})
}
