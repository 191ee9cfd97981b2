package program

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"redhen/appliance/feature/service"
	"redhen/appliance/feature/service/hosting"
	"redhen/appliance/feature/service/image"
	"redhen/appliance/feature/service/objects"
	"redhen/appliance/feature/service/snapshot"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/userinput"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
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
	history, err := snapshot.History(ctx, m.cfg.Store(s.ID))
	if err != nil {
		return nil, err
	} else if !wantsAll {
		history = snapshot.Thin(history)
	}
	list := []service.Snapshot{}
	for i, info := range history {
		list = append(list, describeSnapshot(info))
		list[i].IsLastOfSettings = i > 0 && !info.IsSetAside && string(info.Label.Settings) != string(history[i-1].Label.Settings)
	}
	merged, err := m.cfg.SetAsideData(ctx, s.ID)
	for _, data := range merged {
		if head, err := snapshot.Head(ctx, data.Store); err == nil && head.Seq > 0 {
			entry := describeSnapshot(head)
			entry.ID, entry.IsSetAside, entry.CanGoBack = mergedPrefix+data.Name, true, false
			list = append(list, entry)
		}
	}
	return list, err
}

func describeSnapshot(info snapshot.Info) service.Snapshot {
	p, err := hosting.DecodeLabel(info.Label)
	return service.Snapshot{ID: strconv.FormatUint(info.Seq, 10), Time: info.Time, Image: p.ImageName, IsSetAside: info.IsSetAside, CanGoBack: err == nil}
}

// find returns the snapshot that a user names: by its ID, by an age such as "2h", by a time in the
// format of RFC 3339, or the newest for an empty text.
func find(ctx context.Context, store objects.Store, text string) (snapshot.Info, error) {
	text = strings.TrimSpace(text)
	if seq, err := strconv.ParseUint(text, 10, 64); err == nil {
		return snapshot.Lookup(ctx, store, seq)
	} else if text == "" {
		return snapshot.Head(ctx, store)
	}
	before, err := time.Parse(time.RFC3339, text)
	if age, ageErr := userinput.Duration(text); ageErr == nil {
		before = time.Now().Add(-age)
	} else if err != nil {
		return snapshot.Info{}, snapshot.ErrNotFound
	}
	history, err := snapshot.History(ctx, store)
	if i := slices.IndexFunc(history, func(s snapshot.Info) bool { return !s.IsSetAside && !s.Time.After(before) }); i >= 0 {
		return history[i], nil
	}
	return snapshot.Info{}, cmp.Or(err, snapshot.ErrNotFound)
}

func explainSnapshotError(err error) error {
	switch {
	case errors.Is(err, snapshot.ErrNotFound):
		return i18n.Refusal("snapshot-unknown", "program.error.snapshot")
	case errors.Is(err, snapshot.ErrDamaged), errors.Is(err, fs.ErrNotExist):
		return i18n.Conflict("snapshot-damaged", "program.error.snapshot-damaged")
	case errors.Is(err, syscall.ENOSPC):
		return i18n.Conflict("no-room", "program.error.no-room")
	}
	return err
}

// GoBack returns a service to the image and the settings of a snapshot, and asks the next box that
// runs it to restore that snapshot's data. The later snapshots stay in the history.
func (m *Manager) GoBack(ctx context.Context, user ident.AccountID, name, when string) (service.Snapshot, error) {
	s, err := m.lookup(user, name)
	if err != nil {
		return service.Snapshot{}, err
	}
	info, err := find(ctx, m.cfg.Store(s.ID), cmp.Or(strings.TrimSpace(when), "0"))
	if err != nil {
		return service.Snapshot{}, explainSnapshotError(err)
	}
	saved, err := hosting.DecodeLabel(info.Label)
	if err != nil {
		return service.Snapshot{}, explainSnapshotError(snapshot.ErrDamaged)
	}
	if _, err := image.Load(ctx, m.cfg.Store(s.ID), saved.Image); err != nil {
		return service.Snapshot{}, explainSnapshotError(err)
	}
	saved.GoBack = circlestate.GoBack{Snapshot: info.Seq, RequestID: rand.Text()}
	err = m.cfg.Services.SetProgram(ctx, user, name, func(p *circlestate.Program) error {
		saved.IsStopped = p.IsStopped
		*p = saved
		return nil
	}, nil)
	if err == nil {
		m.logEvent(ctx, "program-went-back", user, map[string]string{"service": name, "image": saved.ImageName})
	}
	return describeSnapshot(info), err
}

// OpenData returns a snapshot as a tar archive with one folder for each volume, and the snapshot's
// time. The caller must close the archive.
func (m *Manager) OpenData(ctx context.Context, user ident.AccountID, name, when string) (io.ReadCloser, time.Time, error) {
	s, err := m.lookup(user, name)
	if err != nil {
		return nil, time.Time{}, err
	}
	store, when := m.storeOf(ctx, s, when)
	info, err := find(ctx, store, when)
	if err != nil {
		return nil, time.Time{}, explainSnapshotError(err)
	} else if !m.cfg.HasRoom(int64(s.Program.DiskMiB) << 20) { // WriteTar collects the snapshot in a file
		return nil, time.Time{}, explainSnapshotError(syscall.ENOSPC)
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

// storeOf returns the store that has the named snapshot, and the snapshot's name in that store.
func (m *Manager) storeOf(ctx context.Context, s service.Service, when string) (objects.Store, string) {
	merged, _ := m.cfg.SetAsideData(ctx, s.ID) // after an error, the snapshot is not found
	for _, data := range merged {
		if when == mergedPrefix+data.Name {
			return data.Store, ""
		}
	}
	return m.cfg.Store(s.ID), when
}
