package catalog

import (
	"slices"
	"strings"
)

// The objects of a program that the boxes run for a service. They need format level 4. No S3
// request can address them, and they have no history.
const (
	// ProgramPrefix begins all these names. Those without one of the following prefixes hold the
	// program's data, which a merge treats as a part of the service's database.
	ProgramPrefix = "h"
	// ProgramImagePrefix begins the names of the parts of container images. A name determines its
	// content, so a merge keeps the objects of both sides.
	ProgramImagePrefix = ProgramPrefix + "image/"
	// ProgramUnsavedPrefix begins the names of changes that a box has stored without the lease. They
	// are merged like images, so that storing one cannot decide or interrupt a merge.
	ProgramUnsavedPrefix = ProgramPrefix + "snapshots/aside/"
	// ProgramAsidePrefix begins the names of the data that lost in a merge. HOUSE/DATE/ follows, and
	// then the former name without ProgramPrefix. These objects expire after 30 days.
	ProgramAsidePrefix = ProgramPrefix + "aside/"
)

func isProgramObject(name string) bool { return strings.HasPrefix(name, ProgramPrefix) }

func isSetAside(name string) bool {
	return strings.HasPrefix(name, SetAsidePrefix) || strings.HasPrefix(name, ProgramAsidePrefix)
}

// HasProgramObjects reports whether the space stores an image or data of a program.
func (v View) HasProgramObjects() bool {
	return v.firstKeys(objectIndexKey(ProgramPrefix), nil, 1) != nil
}

func (o *ObjectOp) namesProgramObject() bool {
	return o != nil && (isProgramObject(o.PutName) || slices.ContainsFunc(o.Delete, isProgramObject) ||
		slices.ContainsFunc(o.Conditions, func(c ObjectCondition) bool { return isProgramObject(c.Name) }))
}

// dataObjects yields the S3 objects, followed by the data of the program.
func (v View) dataObjects(yield func(Object) bool) {
	for _, prefix := range []string{ObjectPrefix, ProgramPrefix} {
		for o := range v.objectsWithPrefix(prefix) {
			if !isSetAside(o.Name) && !strings.HasPrefix(o.Name, ProgramImagePrefix) && !strings.HasPrefix(o.Name, ProgramUnsavedPrefix) && !yield(o) {
				return
			}
		}
	}
}

// addMissingObjects stores the objects with a prefix that only the source has. That includes those
// which the target has deleted, because the merged settings may name an old image.
func (b *branchDiff) addMissingObjects(prefix string) {
	for o := range b.source.objectsWithPrefix(prefix) {
		if b.isStopped {
			return
		}
		if b.target.Reader.Get(objectIndexKey(o.Name)) == nil {
			op := &ObjectOp{Conditions: []ObjectCondition{{Name: o.Name, Absent: true}}, PutName: o.Name, ETag: o.ETag, Metadata: o.Metadata}
			b.emitWrite(Write{ID: b.syntheticID("image", NodeIDFor(o.Version)), Op: Op{Kind: Objects, Objects: op, Content: &o.Content, ModTime: b.cfg.Now}})
		}
	}
}
