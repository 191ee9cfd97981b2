package timeline

// This file lets an update follow the rules of videoclock.go, by which the time of a video depends on
// the photos that were taken around it.

// convertTimes finds the local times of the affected files, and adds the files whose local times change
// with them. It returns false if that takes a whole build.
func (u *indexUpdate) convertTimes() bool {
	u.home = u.old.home
	changedDays := u.compareEvidence()
	if u.home.isKnown && u.home.tolerance < 0 {
		return false
	}
	converted := u.findConverted(changedDays)
	if len(converted) == 0 {
		return true
	}
	context := u.selectEvidence(converted)
	if !u.selectRelated(context) { // sidecars provide dates and positions
		return false
	}
	files := context.sorted()
	b := u.newExcerpt(files)
	b.convertTimes(u.home)
	if b.home.isKnown && !u.home.isKnown { // the excerpt has too few photos to tell
		return false
	}
	for i, file := range files {
		facts, shift := u.factsOf(file), b.facts[i].clock.shiftSeconds
		if converted[file] && shift != facts.clock.shiftSeconds {
			facts.clock.shiftSeconds = shift
			u.newFacts[file] = facts
			u.affected.add(file, facts)
		}
	}
	return true
}

// compareEvidence finds the facts of the affected files, and returns the days on which the evidence for
// converted times differs from before.
func (u *indexUpdate) compareEvidence() *daySet {
	days := &daySet{}
	compare := func(before, after clockFacts) {
		for _, facts := range [...]clockFacts{before, after} {
			if before.evidence != after.evidence && facts.evidence != 0 {
				days.addAround(facts.day)
				u.home.tolerance -= boolToInt(facts.hasPosition)
			}
		}
	}
	replaced := map[string]clockFacts{}
	for _, n := range u.replaced {
		replaced[u.old.fileAt(n).path()] = u.old.facts[n].clock
	}
	files := u.affected.sorted()
	for i, facts := range u.newExcerpt(files).facts {
		file := files[i]
		path := u.next.positions.fileAt(file).path()
		before := replaced[path]
		if n := u.oldIndex[file]; n != noFile {
			before = u.old.facts[n].clock
		}
		delete(replaced, path)
		compare(before, facts.clock)
		u.newFacts[file] = facts
	}
	for _, removed := range replaced {
		compare(removed, clockFacts{})
	}
	return days
}

// findConverted returns the files with a converted time that are affected, or were taken on certain days.
func (u *indexUpdate) findConverted(days *daySet) map[int32]bool {
	converted := map[int32]bool{}
	for file := range u.affected.files {
		if u.newFacts[file].clock.isConverted {
			converted[file] = true
		}
	}
	if len(days.keys) == 0 {
		return converted
	}
	for file, n := range u.oldIndex {
		if n == noFile {
			continue
		}
		if clock := &u.old.facts[n].clock; clock.isConverted && days.has(clock.day) {
			converted[int32(file)] = true
		}
	}
	return converted
}

// selectEvidence returns the affected files, the converted ones, and the files on which the times of the
// latter may depend.
func (u *indexUpdate) selectEvidence(converted map[int32]bool) *selection {
	s, days := &selection{}, &daySet{}
	for file := range u.affected.files {
		s.add(file, u.factsOf(file))
	}
	for file := range converted {
		s.add(file, u.factsOf(file))
		days.addAround(u.factsOf(file).clock.day)
	}
	for file, n := range u.oldIndex {
		if n == noFile {
			continue
		}
		if facts := &u.old.facts[n]; facts.clock.evidence != 0 && days.has(facts.clock.day) {
			s.add(int32(file), *facts)
		}
	}
	return s
}
