package catalog

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// uploadLifetime is how long a multipart upload may take, in milliseconds of catalog time.
const uploadLifetime = 7 * millisPerDay

// ObjectOp holds the arguments of an [Objects] operation. If all conditions hold, the operation
// deletes names and then puts at most one. Otherwise it changes nothing and keeps no content. The
// zero value is a no-op. [Op.ModTime] is the time of the change.
type ObjectOp struct {
	Conditions []ObjectCondition `cbor:"1,keyasint,omitempty"`
	// PutName is the name under which [Op.Content] is stored with ETag and Metadata, or "".
	PutName  string            `cbor:"2,keyasint,omitempty"`
	ETag     string            `cbor:"3,keyasint,omitempty"`
	Metadata map[string][]byte `cbor:"4,keyasint,omitempty"`
	Delete   []string          `cbor:"5,keyasint,omitempty"`
	// KeepHistory keeps the S3 objects that the operation replaces or deletes for 30 days.
	KeepHistory bool `cbor:"6,keyasint,omitempty"`

	// Each of the following fields replaces the deletions and the ordinary put.

	// Recovery marks a put that repeats one from a branch or from a lost part of a log.
	Recovery RecoveryMode `cbor:"7,keyasint,omitempty"`
	// Restore does one step of returning the S3 objects to an earlier time.
	Restore *ObjectRestore `cbor:"8,keyasint,omitempty"`
	// PurgeHistory deletes a batch of the history. [Outcome.ChangedCount] is zero if it was empty.
	PurgeHistory bool `cbor:"9,keyasint,omitempty"`
}

// ObjectCondition is a requirement on one name. All fields that are set must hold. ETag and Version
// imply Exists.
type ObjectCondition struct {
	Name    string  `cbor:"1,keyasint"`
	Absent  bool    `cbor:"2,keyasint,omitempty"`
	Exists  bool    `cbor:"3,keyasint,omitempty"`
	ETag    string  `cbor:"4,keyasint,omitempty"`
	Version WriteID `cbor:"5,keyasint,omitzero"`
}

func (c ObjectCondition) holds(o Object, exists bool) bool {
	if c.Absent && exists || c.Exists && !exists {
		return false
	}
	return (c.ETag == "" || c.ETag == o.ETag) && (c.Version.IsZero() || c.Version == o.Version)
}

// MayChange reports whether the operation can change a name for which match returns true. The
// parts of an upload are represented by the upload's name.
func (o *ObjectOp) MayChange(match func(name string) bool) bool {
	return o.Restore != nil || o.Recovery != 0 || o.PutName != "" && match(o.PutName) || slices.ContainsFunc(o.Delete, match)
}

// checkObjects validates an operation of the kind Objects.
func (o *Op) checkObjects() error {
	op := o.Objects
	switch {
	case op == nil || (op.PutName == "") != (o.Content == nil):
		return fmt.Errorf("%w: incomplete object operation", ErrInvalidWrite)
	case len(op.Conditions) > MaxObjectConditions || len(op.Delete) > MaxObjectDeletes || !PropsWithinLimits(op.Metadata):
		return fmt.Errorf("%w: object operation exceeds a limit", ErrInvalidWrite)
	case !op.hasValidStrings():
		return fmt.Errorf("%w: invalid object name, ETag or metadata name", ErrInvalidWrite)
	case op.Recovery > RecoverUncommitted || op.Recovery != 0 && !isRecoverable(op.PutName):
		return fmt.Errorf("%w: invalid recovery of an object", ErrInvalidWrite)
	case op.Restore != nil && (op.Restore.Time < 0 || len(op.Restore.Cursor) > 2*maxObjectNameLen):
		return fmt.Errorf("%w: invalid time or cursor", ErrInvalidWrite)
	}
	if o.Content != nil {
		if err := o.Content.Validate(); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalidWrite, err)
		}
	}
	return nil
}

func (o *ObjectOp) hasValidStrings() bool {
	ok := (o.PutName == "" || isValidObjectName(o.PutName)) && len(o.ETag) <= maxETagLen && utf8.ValidString(o.ETag)
	for _, name := range o.Delete {
		ok = ok && isValidObjectName(name)
	}
	for _, c := range o.Conditions {
		ok = ok && isValidObjectName(c.Name) && len(c.ETag) <= maxETagLen && utf8.ValidString(c.ETag) && c.Version.checkOptional() == nil
	}
	for name := range o.Metadata {
		ok = ok && utf8.ValidString(name)
	}
	return ok
}

func isValidObjectName(name string) bool {
	if name == "" || len(name) > maxObjectNameLen || !utf8.ValidString(name) {
		return false
	}
	switch name[:1] {
	case ObjectPrefix:
		return len(name) <= len(ObjectPrefix)+MaxObjectKeyLen
	case PartPrefix:
		return PartNumber(name) >= 1 && PartNumber(name) <= MaxPartNumber
	case UploadPrefix, SetAsidePrefix, ProgramPrefix:
		return true
	}
	return name == LeaseName || name == RunKeyName
}

// applyObjects applies an Objects operation. The outcome's VersionID is the write's own ID exactly
// if the write stored an object. After a failed condition, it is the version of that condition's
// name.
func (t *writeTxn) applyObjects() Outcome {
	op := t.op.Objects
	for i, c := range op.Conditions {
		var o Object
		exists := t.get(objectIndexKey(c.Name), &o)
		// mutant: accept an object write from a run that has lost its lease
		if !c.holds(o, exists) {
			return Outcome{Status: PreconditionFailed, FailedCondition: i, VersionID: o.Version}
		}
	}
	switch {
	case op.Recovery != 0:
		return t.recoverObject()
	case op.Restore != nil:
		return t.restoreObjects(*op.Restore)
	case op.PurgeHistory:
		return t.purgeObjectHistory()
	}
	t.updateRestoreWindows()
	for _, name := range op.Delete {
		t.deleteObject(name, op.KeepHistory)
	}
	if op.PutName == "" {
		return Outcome{Status: Done}
	}
	t.deleteObject(op.PutName, op.KeepHistory)
	t.insertObject(t.w.Object())
	return Outcome{Status: Done, VersionID: t.w.ID}
}

// Object returns the object that the write puts, or the zero value if it puts none.
func (w *Write) Object() Object {
	op, c := w.Op.Objects, w.Op.Content
	if op == nil || c == nil {
		return Object{}
	}
	return Object{Name: op.PutName, Version: w.ID, Size: c.Size, ModTime: w.Op.ModTime, ETag: op.ETag, Metadata: op.Metadata, Content: *c, Author: w.Author}
}

// insertObject stores an object whose name is free.
func (t *writeTxn) insertObject(o Object) {
	switch {
	case o.Name[:1] == UploadPrefix, o.Name[:1] == PartPrefix: // a part expires by itself only if its upload was lost
		o.ExpiresAt = t.meta.CatalogTime + uploadLifetime
	case isSetAside(o.Name):
		o.ExpiresAt = t.meta.CatalogTime + RetentionPeriod
	default:
		o.ExpiresAt = 0
	}
	t.tx.Put(objectKey(o.Name), encode(o))
	t.indexObject(o)
}

// indexObject updates everything that is derived from a row of tableObjects.
func (t *writeTxn) indexObject(o Object) {
	t.tx.Put(objectIndexKey(o.Name), encode(o.indexRow()))
	if o.ExpiresAt != 0 {
		t.scheduleExpiry(o.ExpiresAt, objectKey(o.Name))
	}
	if strings.HasPrefix(o.Name, ObjectPrefix) {
		t.meta.Stats.FileCount++
	}
	t.meta.Stats.TotalBytes += o.Size
	t.meta.HasHadLease = t.meta.HasHadLease || o.Name == LeaseName
}

// deleteObject deletes a name if it exists.
func (t *writeTxn) deleteObject(name string, keepHistory bool) {
	o, ok := t.Object(name)
	if !ok {
		return
	}
	t.tx.Delete(objectKey(name))
	t.tx.Delete(objectIndexKey(name))
	if o.ExpiresAt != 0 {
		t.tx.Delete(expiryKey(o.ExpiresAt, objectKey(name)))
	}
	t.meta.Stats.TotalBytes -= o.Size
	switch name[:1] {
	case ObjectPrefix:
		t.meta.Stats.FileCount--
		t.recordObjectEnd(o, keepHistory)
	case UploadPrefix:
		_, id := ParseUploadName(name)
		for _, k := range t.firstKeys(objectIndexKey(PartsPrefix(id)), nil, MaxPartNumber) {
			t.deleteObject(string(k[1:]), false)
		}
	}
}

// expireObject deletes a name if its time has come. A repaired state may still have the expiry row
// of an earlier object with that name.
func (t *writeTxn) expireObject(name string) {
	if o, _ := t.Object(name); o.ExpiresAt != 0 && o.ExpiresAt <= t.meta.CatalogTime {
		t.deleteObject(name, false)
	}
}

// firstKeys returns copies of the first limit keys of a scan, so that the caller may change the
// state while it goes through them.
func (v View) firstKeys(prefix, from []byte, limit int) (keys [][]byte) {
	for k := range v.Reader.Scan(prefix, from) {
		if keys = append(keys, slices.Clone(k)); len(keys) == limit {
			break
		}
	}
	return keys
}
