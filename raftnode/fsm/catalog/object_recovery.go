package catalog

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// RecoveryMode says how a put from a branch or from a lost part of a log is applied. Such a put may
// be days old, so it never replaces an object. The values are stored and must never be reused.
type RecoveryMode uint8

const (
	// RecoverIfFree gives the object its name if that is free, and sets it aside otherwise. A space
	// in which a service has run always sets it aside, so that two histories of a database never mix.
	RecoverIfFree RecoveryMode = 1
	// RecoverAside always sets the object aside.
	RecoverAside RecoveryMode = 2
	// RecoverUncommitted sets the object aside unless the original put is committed. The write has
	// the [WriteID.RestoreID] of that put, because the put's own box may still be proposing it.
	RecoverUncommitted RecoveryMode = 3
)

// IsEphemeral reports whether the write may be proposed only while its caller is waiting. Such a
// write must not be journaled or replayed, because it could then overwrite a newer object. The
// writes of a branch merge, which alone have EarlyAck, name the object that they replace.
func (w *Write) IsEphemeral() bool {
	// mutant: journal an object write and deliver it after a restart
	return w.Op.Objects != nil && w.Op.Objects.Recovery == 0 && !w.EarlyAck
}

// ForRecovery returns the form in which a write from a log may be proposed again at any later time.
// Only ephemeral writes change. It returns false for those that store no S3 object.
func (w Write) ForRecovery(mode RecoveryMode) (Write, bool) {
	if !w.IsEphemeral() {
		return w, true
	}
	o := w.Object()
	return recoveryWrite(o, mode, w.HouseName), isRecoverable(o.Name)
}

// isRecoverable excludes leases, unfinished uploads and single objects of a program, which are valid
// only in their own history.
func isRecoverable(name string) bool {
	return strings.HasPrefix(name, ObjectPrefix) || isSetAside(name)
}

func recoveryWrite(o Object, mode RecoveryMode, house string) Write {
	w := Write{ID: o.Version, Author: o.Author, Time: o.ModTime, HouseName: house, FormatLevel: 2, EarlyAck: true}
	w.Op = Op{Kind: Objects, Content: &o.Content, ModTime: o.ModTime, Objects: &ObjectOp{PutName: o.Name, ETag: o.ETag, Metadata: o.Metadata, Recovery: mode}}
	if isProgramObject(o.Name) {
		w.FormatLevel = 4
	}
	if mode == RecoverUncommitted {
		w.ID = w.ID.RestoreID()
	}
	return w
}

// recoverObject applies a put that has a [RecoveryMode].
func (t *writeTxn) recoverObject() Outcome {
	o, mode := t.w.Object(), t.op.Objects.Recovery
	isFree := func(name string) bool { return t.tx.Get(objectIndexKey(name)) == nil }
	switch {
	case mode == RecoverUncommitted && t.IsCommitted(t.w.ID.RestoreID()):
		return Outcome{Status: Done}
	case mode == RecoverIfFree && isFree(o.Name) && !t.meta.HasHadLease:
		t.insertObject(o)
		return Outcome{Status: Done, VersionID: t.w.ID}
	}
	if key, ok := strings.CutPrefix(o.Name, ObjectPrefix); ok {
		o.Name = setAsideFolder(t.w.HouseName, time.UnixMilli(o.ModTime).UTC().Format(time.DateOnly)) + key
	}
	if !isFree(o.Name) {
		o.Name = fmt.Sprintf("%s (%s)", o.Name, NodeIDFor(t.w.ID))
		t.deleteObject(o.Name, false)
	}
	t.insertObject(o)
	return Outcome{Status: ConflictCopy, VersionID: t.w.ID, Name: o.Name[len(SetAsidePrefix):]}
}

// setAsideFolder returns the prefix of the names of the objects that one house had at a date.
func setAsideFolder(house, date string) string {
	return SetAsidePrefix + strings.ReplaceAll(cmp.Or(house, "unknown"), "/", "-") + "/" + date + "/"
}

// repairObjects rebuilds the index and the expiry rows of the objects, and adds the objects to the
// totals. It returns the keys of the S3 objects whose newest content may be lost.
func (r *repairTxn) repairObjects() (lost []string) {
	r.forEachRow(tableObjectIndex, func(k, b []byte) {
		var listed Object
		decode(k, b, &listed)
		if o, _ := r.Object(string(k[1:])); o.Version != listed.Version {
			r.tx.Delete(k)
			if key, ok := strings.CutPrefix(string(k[1:]), ObjectPrefix); ok {
				lost = append(lost, key)
			}
		}
	})
	r.forEachRow(tableObjects, func(k, b []byte) {
		var o Object
		decode(k, b, &o)
		r.indexObject(o)
	})
	r.forEachRow(tableObjectHistory, func(k, b []byte) {
		var o Object
		decode(k, b, &o)
		r.scheduleExpiry(o.ExpiresAt, k)
		r.meta.Stats.RetainedBytes += o.Size
	})
	r.tx.Put(metaKey(), encode(r.meta))
	return lost
}
