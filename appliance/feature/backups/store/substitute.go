package store

import (
	"context"
	"slices"

	"redhen/appliance/feature/backups/format"
)

// A reader takes a chunk from any object that has it. After the code was replaced, a run sends a lost
// chunk under a new name, and that object is then a substitute: earlier snapshots restore only with it,
// although no commit has said so. A substitute stays for as long as the snapshots that need the original.

// maxGuessedBytes limits, for each size of a lost object, how much more than the lost bytes a store keeps
// because it cannot tell which objects are the substitutes. Without a limit, it could stay full for ever.
const maxGuessedBytes = 8 << 20

// IdentifyWith lets the store decrypt objects to find the substitutes. Otherwise it goes by their sizes.
func (d *Dir) IdentifyWith(keys format.Keys) {
	d.gate.Lock()
	defer d.gate.Unlock()
	d.keys = keys
}

// findSubstitutes returns those of the selected objects that may stand in for one that a snapshot needs.
func (d *Dir) findSubstitutes(ctx context.Context, isSelected func(object) bool) (*format.NameSet, error) {
	x := d.index
	isNeeded := x.neededBy(x.Snapshots)
	allowance := map[uint16]int64{} // the bytes that may be kept on a guess, by the size of a lost object
	for o := range x.records() {
		if o.isAbsent && isNeeded(*o) {
			allowance[o.units] = max(allowance[o.units], maxGuessedBytes) + o.size()
		}
	}
	// The index does not know all damage, such as an object with a right checksum that does not decrypt.
	readsAll := len(d.keys) > 1 && len(x.Snapshots) > 0
	substitutes := new(format.NameSet)
	if len(allowance) == 0 && !readsAll {
		return substitutes, nil
	}
	otherNames := d.keys.OtherNamesFinder()
	isBroken := func(name format.Name) bool {
		o := x.lookUp(name)
		return o != nil && isNeeded(*o) && !d.isIntact(ctx, name)
	}
	for o := range x.all() {
		_, hasLostSize := allowance[o.units]
		isCandidate := hasLostSize || readsAll
		if !isCandidate || !isSelected(*o) {
			continue
		}
		if len(d.keys) > 0 {
			if data, err := d.readObject(ctx, o.name); err == nil {
				if slices.ContainsFunc(otherNames(o.name, data), isBroken) {
					substitutes.Add(o.name)
				}
				continue
			}
		}
		if allowance[o.units] >= o.size() {
			allowance[o.units] -= o.size()
			substitutes.Add(o.name)
		}
	}
	return substitutes, ctx.Err()
}

// isIntact reports whether an object can be read and, if the store can tell, decrypted.
func (d *Dir) isIntact(ctx context.Context, name format.Name) bool {
	data, err := d.readObject(ctx, name)
	return err == nil && (d.isAuthentic == nil || d.isAuthentic(name, data))
}
