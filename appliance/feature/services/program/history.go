package program

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/snapshot"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// mergedPrefix begins the ID of data that a merge has set aside.
const mergedPrefix = "merged/"

// History lists the snapshots of a service, newest first, and then the data that merges have set
// aside. Unless wantsAll is set, it lists a selection that is denser for recent times.
func (m *Manager) History(ctx context.Context, user ident.AccountID, name string, wantsAll bool) ([]service.Snapshot, error) {
	s, err := m.lookup(user, name)
	if err != nil {
		return nil, err
	}
	history, err := snapshot.History(ctx, m.store(s))
	if err != nil {
		return nil, err
	} else if !wantsAll {
		history = snapshot.Thin(history)
	}
	list := []service.Snapshot{}
	for i, info := range history {
		list = append(list, describeSnapshot(info))
		if i > 0 && !info.IsSetAside {
			list[i].NextChange = changeBetween(info, history[i-1])
			list[i].IsLastOfSettings = list[i].NextChange != ""
		}
	}
	merged, err := service.ListSetAsideData(ctx, m.cfg.Space(s.ID))
	for _, data := range merged {
		if head, err := snapshot.Head(ctx, data.Store); err == nil && head.Seq > 0 {
			entry := describeSnapshot(head)
			entry.ID, entry.IsSetAside, entry.CanGoBack = mergedPrefix+data.Name, true, false
			list = append(list, entry)
		}
	}
	return list, err
}

// changeBetween returns the [service.Snapshot.NextChange] of a snapshot, or "" if only the program's own
// writes lie between it and the next one.
func changeBetween(before, after snapshot.Info) string {
	old, _ := hosting.DecodeLabel(before.Label) // an unreadable label counts as empty settings
	next, _ := hosting.DecodeLabel(after.Label)
	switch {
	case old.GoBack != next.GoBack:
		return "going-back"
	case !slices.Equal(old.Images(), next.Images()):
		return "update"
	case string(before.Label.Settings) != string(after.Label.Settings):
		return "settings"
	case after.IsEdited:
		return "data"
	}
	return ""
}

func describeSnapshot(info snapshot.Info) service.Snapshot {
	p, err := hosting.DecodeLabel(info.Label)
	return service.Snapshot{ID: strconv.FormatUint(info.Seq, 10), Time: info.Time, Image: p.ImageName, IsSetAside: info.IsSetAside, CanGoBack: err == nil}
}

// find returns the snapshot with an ID, or the newest for an empty ID.
func find(ctx context.Context, store objects.Store, id string) (snapshot.Info, error) {
	if id == "" {
		return snapshot.Head(ctx, store)
	}
	seq, _ := strconv.ParseUint(strings.TrimSpace(id), 10, 64) // no snapshot has the number zero
	return snapshot.Lookup(ctx, store, seq)
}

func explainSnapshotError(err error) error {
	switch {
	case errors.Is(err, snapshot.ErrNotFound):
		return i18n.Refusal("snapshot-unknown", "program.error.snapshot")
	case errors.Is(err, snapshot.ErrDamaged), errors.Is(err, fs.ErrNotExist):
		return i18n.Conflict("snapshot-damaged", "program.error.snapshot-damaged")
	case errors.Is(err, syscall.ENOSPC):
		return service.ErrNoRoom
	}
	return err
}

// OpenData returns a snapshot as a tar archive with one folder for each volume, and the snapshot's
// time. The caller must close the archive.
func (m *Manager) OpenData(ctx context.Context, user ident.AccountID, name, id string) (io.ReadCloser, time.Time, error) {
	s, err := m.lookup(user, name)
	if err != nil {
		return nil, time.Time{}, err
	}
	store, id := m.storeOf(ctx, s, id)
	info, err := find(ctx, store, id)
	if err != nil {
		return nil, time.Time{}, explainSnapshotError(err)
	} else if !m.cfg.HasRoom(int64(s.Program.DiskMiB) << 20) { // WriteTar collects the snapshot in a file
		return nil, time.Time{}, service.ErrNoRoom
	}
	end, err := m.beginTransfer(user)
	if err != nil {
		return nil, time.Time{}, err
	}
	r, w := io.Pipe()
	go func() {
		err := snapshot.WriteTar(ctx, store, info.Seq, m.cfg.TempDir, w)
		end()
		w.CloseWithError(err)
	}()
	archive := bufio.NewReader(r)
	if _, err := archive.Peek(1); err != nil { // WriteTar reads the whole snapshot before it writes
		return nil, time.Time{}, explainSnapshotError(err)
	}
	return struct {
		io.Reader
		io.Closer
	}{archive, r}, info.Time, nil
}

// BeginExport checks that the user may export a hosted service now. The caller must then call end.
func (m *Manager) BeginExport(user ident.AccountID, name string) (end func(), _ error) {
	s, err := m.lookup(user, name)
	if err != nil {
		return nil, err
	} else if !m.cfg.HasRoom(int64(s.Program.DiskMiB) << 20) {
		return nil, service.ErrNoRoom
	}
	return m.beginTransfer(user)
}

func (m *Manager) store(s service.Service) objects.Store { return service.Objects(m.cfg.Space(s.ID)) }

// storeOf returns the store that has the named snapshot, and the snapshot's name in that store.
func (m *Manager) storeOf(ctx context.Context, s service.Service, id string) (objects.Store, string) {
	merged, _ := service.ListSetAsideData(ctx, m.cfg.Space(s.ID)) // after an error, the snapshot is not found
	for _, data := range merged {
		if id == mergedPrefix+data.Name {
			return data.Store, ""
		}
	}
	return m.store(s), id
}
