package catalog

import "slices"

// The bucket of a service keeps a history only of what users' access keys change while the program
// is stopped. The program's own writes discard objects, which would make every earlier time
// impossible to restore. From format level 4 on, the catalog therefore records the periods in which
// keys made changes, and keeps the objects of those periods even if the program deletes them later.

// maxRestoreWindows is how many such periods a catalog remembers.
const maxRestoreWindows = 32

// restoreWindow is a period to which the objects can be restored, in Unix milliseconds.
type restoreWindow struct {
	From  int64 `cbor:"1,keyasint,omitempty"` // just before the first change
	Until int64 `cbor:"2,keyasint,omitempty"` // the last change
	// IsClosed records that the lease has been taken since, so a further change begins a new window.
	IsClosed bool `cbor:"3,keyasint,omitempty"`
}

// updateRestoreWindows records the object operation that is about to be carried out.
func (t *writeTxn) updateRestoreWindows() {
	op, windows := t.op.Objects, t.meta.RestoreWindows
	switch last := len(windows) - 1; {
	case !t.isLevel4():
	case op.PutName == LeaseName && last >= 0:
		windows[last].IsClosed = true
	case !op.KeepHistory && op.Restore == nil:
	case last >= 0 && !windows[last].IsClosed:
		windows[last].Until = max(windows[last].Until, t.op.ModTime)
	default:
		windows = append(windows, restoreWindow{From: t.op.ModTime - 1, Until: t.op.ModTime})
		t.meta.RestoreWindows = windows[max(0, len(windows)-maxRestoreWindows):]
	}
}

// serviceWindows returns the restore windows, oldest first, if a service has run in the space.
func (m catalogMeta) serviceWindows() []restoreWindow {
	if !m.HasHadLease {
		return nil
	}
	return m.RestoreWindows
}

// isInRestoreWindow reports whether a restore may need the current object o.
func (m catalogMeta) isInRestoreWindow(o Object) bool {
	return slices.ContainsFunc(m.serviceWindows(), func(w restoreWindow) bool { return o.ModTime <= w.Until })
}

// restorableTime returns at if the history is complete from then on. In the bucket of a service, it
// otherwise returns the earliest later time that lies in a restore window.
func (m catalogMeta) restorableTime(at int64) (_ int64, ok bool) {
	for _, w := range m.serviceWindows() {
		if at < m.ObjectHistoryStart && at < w.Until {
			return max(at, w.From), true
		}
	}
	return at, at >= m.ObjectHistoryStart
}

// trimRestoreWindows gives up the times before end, because an object of those times is gone.
func (m *catalogMeta) trimRestoreWindows(end int64) {
	m.RestoreWindows = slices.DeleteFunc(m.RestoreWindows, func(w restoreWindow) bool { return w.Until <= end })
	for i, w := range m.RestoreWindows {
		m.RestoreWindows[i].From = max(w.From, end)
	}
}
