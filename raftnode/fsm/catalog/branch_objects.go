package catalog

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"
	"strings"
	"time"

	"redhen/raftnode/storage/manifest"
)

// A branch merge changes objects with ordinary conditional writes, which boxes of every format
// level apply alike. The conditions make them safe to propose at any later time.

// mergeLeasePrefix begins the ETag of a lease that a branch merge holds instead of a runner.
const mergeLeasePrefix = ".merge-"

// maxMergeLeaseAttempts is how often a merge tries to take a lease that keeps changing hands.
const maxMergeLeaseAttempts = 16

// IsMergeLease reports whether o is a lease that keeps the program of a service from running while
// a branch merge replaces its objects.
func (o Object) IsMergeLease() bool {
	return o.Name == LeaseName && strings.HasPrefix(o.ETag, mergeLeasePrefix)
}

// objectsWithPrefix yields the complete objects whose names have the given prefix.
func (v View) objectsWithPrefix(prefix string) iter.Seq[Object] {
	return func(yield func(Object) bool) {
		for k, b := range v.Reader.Scan(objectKey(prefix), nil) {
			var o Object
			if decode(k, b, &o); !yield(o) {
				return
			}
		}
	}
}

// hasHadObject reports whether this state has or had the object o of another state. A restore puts
// an earlier version back with a later time, which makes it a different object.
func (v View) hasHadObject(o Object) bool {
	var latest Object
	if v.get(objectIndexKey(o.Name), &latest); latest.Version == o.Version {
		return true
	}
	if out, _ := v.WriteOutcome(o.Version); !v.IsCommitted(o.Version) || out.Status.IsRejected() {
		return false
	}
	latest = Object{}
	for k, b := range v.Reader.Scan(historyPrefix(o.Name), nil) {
		var old Object
		if decode(k, b, &old); old.Version == o.Version {
			latest = old
		}
	}
	return latest.Version.IsZero() || latest.ModTime >= o.ModTime
}

// objectChange is a key that the source has put or deleted. A zero Object stands for none.
type objectChange struct {
	source, target Object
	isConflict     bool // the target has put the key as well
}

// changedObjects yields the keys that source has changed and whose change target lacks. It leaves
// out deletions unless withDeletions is true, and those of keys that target has put again.
func changedObjects(source, target View, withDeletions bool) iter.Seq[objectChange] {
	return func(yield func(objectChange) bool) {
		for o := range source.dataObjects {
			if target.hasHadObject(o) {
				continue
			}
			if t, exists := target.Object(o.Name); !yield(objectChange{o, t, exists && !source.hasHadObject(t)}) {
				return
			}
		}
		if !withDeletions {
			return
		}
		for t := range target.dataObjects {
			if source.hasDeletedObject(t) && !yield(objectChange{target: t}) {
				return
			}
		}
	}
}

// hasDeletedObject reports whether the object o of another state has had its key in this state,
// where the key is free now. A put that was set aside or canceled here never had the key.
func (v View) hasDeletedObject(o Object) bool {
	if v.Reader.Get(objectIndexKey(o.Name)) != nil || !v.hasHadObject(o) {
		return false
	}
	out, isStored := v.WriteOutcome(o.Version)
	return !isStored || out.Status == Done && out.VersionID == o.Version
}

func isEmpty[T any](seq iter.Seq[T]) bool {
	for range seq {
		return false
	}
	return true
}

// mergeObjects merges the S3 objects key by key, or as a whole in the bucket of a service. The
// objects in the source's history, and those that it has set aside, are set aside in the target.
func (b *branchDiff) mergeObjects() {
	b.addMissingObjects(ProgramImagePrefix)
	b.addMissingObjects(ProgramUnsavedPrefix)
	if b.source.HasProgramObjects() || b.source.readMeta().HasHadLease || b.target.readMeta().HasHadLease {
		// mutant: drop the database of a service in a merge
		b.mergeServiceObjects()
	} else {
		for c := range b.sourceObjectChanges() {
			if b.mergeObject(c); b.isStopped {
				return
			}
		}
	}
	emitted := map[WriteID]bool{} // a restored object is in the history more than once
	for o, isCurrent := range b.source.allObjects {
		if b.isStopped {
			return
		}
		if isCurrent && !isSetAside(o.Name) || emitted[o.Version] || b.target.IsCommitted(o.Version) {
			continue
		}
		if current, _ := b.source.Object(o.Name); isCurrent || current.Version != o.Version {
			emitted[o.Version] = true
			b.emitWrite(recoveryWrite(o, RecoverAside, ""))
		}
	}
}

func (b *branchDiff) sourceObjectChanges() iter.Seq[objectChange] {
	hasObjects := b.target.firstKeys(objectIndexKey(ObjectPrefix), nil, 1) != nil || b.target.HasProgramObjects()
	return changedObjects(b.source, b.target, hasObjects && b.sourceWrites().mayHaveDeleted())
}

// mergeObject merges the change of one key in a bucket that is not a service's. If the target's
// object has changed too, or changes before the write is applied, the source's is set aside.
func (b *branchDiff) mergeObject(c objectChange) {
	w := b.replacingWrite(c)
	out, _ := b.target.WriteOutcome(w.ID)
	switch o := c.source; {
	case o.Name == "":
		b.emitWrite(w)
	case out.Status.IsRejected():
		o.Version = b.syntheticID("aside", NodeIDFor(w.ID))
		b.emitWrite(recoveryWrite(o, RecoverAside, ""))
	case c.isConflict || c.target.Name == "":
		o.Version = w.ID
		b.emitWrite(recoveryWrite(o, RecoverIfFree, ""))
	default:
		b.emitWrite(w)
	}
}

// replacingWrite returns the write that repeats a change if the target's key is still as it was.
func (b *branchDiff) replacingWrite(c objectChange) Write {
	o, name := c.source, cmp.Or(c.source.Name, c.target.Name)
	op := &ObjectOp{Conditions: []ObjectCondition{{Name: name, Absent: c.target.Name == "", Version: c.target.Version}}}
	op.KeepHistory = b.cfg.IsProtectedBucket || b.source.firstKeys(historyPrefix(name), nil, 1) != nil
	if o.Name == "" {
		op.Delete = []string{name}
		return Write{ID: b.syntheticID("deletion "+name, NodeIDFor(c.target.Version)), Op: Op{Kind: Objects, Objects: op, ModTime: b.cfg.Now}}
	}
	if out, _ := b.target.WriteOutcome(o.Version); b.target.IsCommitted(o.Version) && !out.Status.IsRejected() { // the source has restored the object
		o.Version = b.syntheticID(fmt.Sprint("restore ", o.ModTime), NodeIDFor(o.Version))
	}
	op.PutName, op.ETag, op.Metadata = name, o.ETag, o.Metadata
	return Write{ID: o.Version, Author: o.Author, Time: o.ModTime, Op: Op{Kind: Objects, Objects: op, Content: &o.Content, ModTime: o.ModTime}}
}

// serviceMerge merges the bucket of a service, which is one database. If only the source has
// changed it, the merge takes the lease, so that no program sees a mixture, compares again, repeats
// the changes and releases the lease. Otherwise it sets all objects of the source aside.
type serviceMerge struct {
	*branchDiff
	newest Object // the source's latest object
	// incarnation is part of the IDs of the merge's own writes. It depends only on the source's
	// objects, so that all boxes which have the same branch generate the same writes.
	incarnation uint64
}

func (b *branchDiff) mergeServiceObjects() {
	m, versions := serviceMerge{branchDiff: b}, sha256.New()
	for o := range b.source.dataObjects {
		if fmt.Fprintln(versions, o.Version); o.ModTime >= m.newest.ModTime {
			m.newest = o
		}
	}
	m.incarnation = binary.BigEndian.Uint64(versions.Sum(nil)) >> 1 // the incarnations of boxes have the highest bit
	lease, _ := b.target.Object(LeaseName)
	isHeld := lease.ETag == m.leaseETag()
	switch {
	case isEmpty(b.sourceObjectChanges()):
	case !isEmpty(changedObjects(b.target, b.source, true)) && (isHeld || !lease.IsMergeLease()) || m.hasRejectedChange():
		m.setAllAside()
	case !isHeld:
		m.takeLease(lease)
		return
	default:
		for c := range b.sourceObjectChanges() {
			w := b.replacingWrite(c)
			w.Op.Objects.Conditions = append(w.Op.Objects.Conditions, ObjectCondition{Name: LeaseName, ETag: lease.ETag})
			if b.emitWrite(w); b.isStopped {
				break
			}
		}
		return
	}
	if isHeld {
		op := &ObjectOp{Conditions: []ObjectCondition{{Name: LeaseName, ETag: lease.ETag}}, Delete: []string{LeaseName}}
		b.emitWrite(Write{ID: leaseReleaseID(lease), Op: Op{Kind: Objects, Objects: op}})
	}
}

func (m serviceMerge) writeID(seq uint64) WriteID {
	return WriteID{Box: cmp.Or(m.newest.Version.Box, m.cfg.Box), Incarnation: m.incarnation, Seq: seq}
}

func (m serviceMerge) leaseETag() string { return fmt.Sprintf("%s%x", mergeLeasePrefix, m.incarnation) }

// leaseReleaseID returns the ID of the write that ends the lease of a merge.
func leaseReleaseID(lease Object) WriteID {
	lease.Version.Seq += maxMergeLeaseAttempts
	return lease.Version
}

// hasRejectedChange reports whether a runner has taken the lease before all changes were applied.
func (m serviceMerge) hasRejectedChange() bool {
	for c := range m.sourceObjectChanges() {
		if m.target.IsCommitted(m.replacingWrite(c).ID) {
			return true
		}
	}
	return false
}

// takeLease takes the lease from a runner, or waits for the end of another merge.
func (m serviceMerge) takeLease(lease Object) {
	c, after := ObjectCondition{Name: LeaseName, ETag: lease.ETag, Absent: lease.ETag == ""}, []WriteID(nil)
	if lease.IsMergeLease() {
		c, after = ObjectCondition{Name: LeaseName, Absent: true}, []WriteID{leaseReleaseID(lease)}
	}
	op := &ObjectOp{Conditions: []ObjectCondition{c}, PutName: LeaseName, ETag: m.leaseETag()}
	for attempt := range uint64(maxMergeLeaseAttempts) {
		if m.emitWrite(Write{ID: m.writeID(1 + attempt), DependsOn: after, Op: Op{Kind: Objects, Objects: op, Content: &manifest.Content{}, ModTime: m.cfg.Now}}) != nil {
			return
		}
	}
	m.setAllAside()
}

// setAllAside stores all objects of the source in one folder, including those that the target has
// too, so that the owner has the whole database.
func (m serviceMerge) setAllAside() {
	folder := setAsideFolder(m.cfg.HouseNameOf(m.newest.Version.Box), time.UnixMilli(m.newest.ModTime).UTC().Format("2006-01-02 15.04.05"))
	for o := range m.source.dataObjects {
		sum := sha256.Sum256([]byte(o.Name))
		name := folder + o.Name[1:]
		if isProgramObject(o.Name) {
			name = ProgramAsidePrefix + name[len(SetAsidePrefix):]
		}
		o.Name, o.Version = name, m.writeID(binary.BigEndian.Uint64(sum[:])|1<<63)
		if m.emitWrite(recoveryWrite(o, RecoverAside, "")); m.isStopped {
			return
		}
	}
}
