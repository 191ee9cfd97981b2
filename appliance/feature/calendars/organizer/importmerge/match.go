package importmerge

import "slices"

const (
	// maxLookalikes is the number of items with one key above which the key identifies nothing.
	maxLookalikes = 20
	// maxMovedDays is how far an event can move and still be recognized by its title.
	maxMovedDays = 31
)

// Candidate is a stored item that an entry without a UID may stand for.
type Candidate struct {
	// Current describes the item as it is now. Imported describes the entry without a UID from which
	// the item was last imported, and is zero if there is none.
	Current, Imported Identity
	// IsTaken is true if another entry of the import has the item's UID.
	IsTaken bool
}

// Pairing is the result of [Match] for one entry.
type Pairing struct {
	// Candidate is the index of the stored item, or -1 if the entry is new.
	Candidate int
	// MayBeDuplicate is true if the entry is new but resembles an item that no entry stands for.
	MayBeDuplicate bool
}

type matchKey [2]digest

// matchRule pairs an entry and an item that have a key in common.
type matchRule struct {
	keys func(Identity) []matchKey
	// accepts is a further condition. Nil accepts every pair.
	accepts func(entry, item Identity) bool
	// importedOnly limits the rule to [Candidate.Imported].
	importedOnly bool
}

// matcher holds the state of one call of [Match].
type matcher struct {
	entries    []Identity
	candidates []Candidate
	pairings   []Pairing
	nameCounts map[digest]int // over all entries and candidates
}

// Match finds the stored item for each entry. The entries are either all contacts or all events. It
// applies rules from the strongest evidence to the weakest, and pairs an entry and an item only if
// a rule gives neither of them a second choice. A duplicate is easier to repair than a wrong merge.
func Match(entries []Identity, candidates []Candidate) []Pairing {
	if len(entries) == 0 {
		return nil
	}
	m := &matcher{entries, slices.Clone(candidates), slices.Repeat([]Pairing{{Candidate: -1}}, len(entries)), map[digest]int{}}
	for _, e := range entries {
		m.nameCounts[e.Name]++
	}
	for i, c := range candidates {
		m.nameCounts[c.Current.Name]++
		if (c.Imported.Contact == nil) != (c.Current.Contact == nil) || (c.Imported.Event == nil) != (c.Current.Event == nil) {
			m.candidates[i].Imported = Identity{}
		}
	}
	m.matchEqualContent()
	if entries[0].Contact != nil {
		m.matchContacts()
	} else {
		m.matchEvents()
	}
	return m.pairings
}

func (m *matcher) matchEqualContent() {
	byContent := map[digest]int{}
	for i, c := range m.candidates {
		byContent[c.Imported.Content], byContent[c.Current.Content] = i, i
	}
	for i, e := range m.entries {
		if c, ok := byContent[e.Content]; ok {
			m.pairings[i].Candidate, m.candidates[c].IsTaken = c, true
		}
	}
}

func (m *matcher) matchContacts() {
	personal := func(id Identity) []digest { return slices.Concat(id.Contact.Emails, id.Contact.Mobiles) }
	compatible := func(a, b Identity) bool { return contradictions(a.Contact, b.Contact) < 2 }
	m.apply(matchRule{keys: func(id Identity) []matchKey { return keys(id.Name, id.Contact.Mobiles...) }})
	m.apply(matchRule{keys: func(id Identity) []matchKey { return keys(id.Name, id.Contact.Emails...) },
		accepts: func(a, b Identity) bool { return contradictions(a.Contact, b.Contact) < 3 }})
	m.apply(matchRule{keys: func(id Identity) []matchKey { return keys(id.Name, id.Contact.Birthday) }})
	// The members of a household or a company share a landline and an address.
	m.apply(matchRule{keys: func(id Identity) []matchKey { return keys(id.Name, id.Contact.Phones...) },
		accepts: func(a, b Identity) bool { return compatible(a, b) && !disjoint(a.Contact.Emails, b.Contact.Emails) }})
	m.apply(matchRule{keys: func(id Identity) []matchKey { return keys(id.Name, id.Contact.Places...) },
		accepts: func(a, b Identity) bool { return compatible(a, b) && !disjoint(a.Contact.Emails, b.Contact.Emails) }})
	m.apply(matchRule{keys: func(id Identity) []matchKey { return keys(1, personal(id)...) }, accepts: isRenamedContact})
	isRepeated := m.isRepeatedExport()
	m.apply(matchRule{keys: nameKeys, importedOnly: true, accepts: func(a, b Identity) bool { return isRepeated && compatible(a, b) }})
	m.apply(matchRule{keys: nameKeys, accepts: func(a, b Identity) bool {
		return m.nameCounts[a.Name] <= 2 && compatible(a, b) && (a.Contact.isNameOnly() || b.Contact.isNameOnly())
	}})
	m.markDuplicates(matchRule{keys: nameKeys})
}

func (c *contactIdentity) isNameOnly() bool { return len(c.Emails)+len(c.Phones)+len(c.Places) == 0 }

// contradictions weighs the evidence that two contacts are different people.
func contradictions(a, b *contactIdentity) (n int) {
	if differ(a.Birthday, b.Birthday) {
		n += 2
	}
	if disjoint(a.Emails, b.Emails) {
		n++
	}
	if disjoint(a.Mobiles, b.Mobiles) || disjoint(a.Phones, b.Phones) {
		n++
	}
	return n
}

// isRenamedContact reports whether two contacts with different names, which share an email address
// or a mobile number, are one person. Relatives can share both.
func isRenamedContact(entry, item Identity) bool {
	a, b := entry.Contact, item.Contact
	if contradictions(a, b) > 0 {
		return false
	}
	if a.Given != 0 && a.Given == b.Given {
		return true
	}
	return overlap(a.Emails, b.Emails) && overlap(a.Mobiles, b.Mobiles) && (a.Family == 0 || b.Family == 0)
}

func (m *matcher) matchEvents() {
	titleAndStart := func(id Identity) []matchKey { return keys(id.Name, id.Event.Start) }
	samePlace := func(a, b Identity) bool { return a.Event.Location == b.Event.Location }
	isNear := func(a, b Identity) bool {
		return m.nameCounts[a.Name] <= 2 && max(a.Event.Day-b.Event.Day, b.Event.Day-a.Event.Day) <= maxMovedDays
	}
	m.apply(matchRule{keys: titleAndStart, accepts: samePlace})
	m.apply(matchRule{keys: titleAndStart})
	isRepeated := m.isRepeatedExport()
	m.apply(matchRule{importedOnly: true, keys: func(id Identity) []matchKey { return keys(id.Name, digest(id.Event.Day)) },
		accepts: func(a, b Identity) bool {
			return isRepeated || !differ(a.Event.Location, b.Event.Location) && !differ(a.Event.Notes, b.Event.Notes)
		}})
	m.apply(matchRule{importedOnly: true, keys: nameKeys,
		accepts: func(a, b Identity) bool { return isNear(a, b) && (isRepeated || a.Event.Sequence != b.Event.Sequence) }})
	m.apply(matchRule{importedOnly: true, keys: func(id Identity) []matchKey { return keys(1, id.Event.Start) },
		accepts: func(a, b Identity) bool { return isRepeated && samePlace(a, b) && a.Event.Notes == b.Event.Notes }})
	m.markDuplicates(matchRule{importedOnly: true, keys: nameKeys, accepts: isNear})
}

// isRepeatedExport reports whether the file looks like a later version of one that was imported
// before: it contains at least half of the imported items.
func (m *matcher) isRepeatedExport() bool {
	imported, found := 0, 0
	for _, c := range m.candidates {
		if c.Imported.Content != 0 {
			if imported++; c.IsTaken {
				found++
			}
		}
	}
	return found > 0 && 2*found >= imported
}

func (m *matcher) apply(rule matchRule) {
	choices, demand := m.choices(rule), map[int]int{}
	for _, list := range choices {
		for _, c := range list {
			demand[c]++
		}
	}
	for i, list := range choices {
		if len(list) == 1 && demand[list[0]] == 1 {
			m.pairings[i].Candidate, m.candidates[list[0]].IsTaken = list[0], true
		}
	}
}

func (m *matcher) markDuplicates(rule matchRule) {
	for i := range m.choices(rule) {
		m.pairings[i].MayBeDuplicate = true
	}
}

// choices returns the free candidates that the rule accepts for each entry that is still unpaired.
func (m *matcher) choices(rule matchRule) map[int][]int {
	index, choices := m.indexCandidates(rule), map[int][]int{}
	for i, entry := range m.entries {
		for _, key := range rule.keys(entry) {
			if m.pairings[i].Candidate >= 0 || len(index[key]) > maxLookalikes {
				continue
			}
			for _, item := range index[key] {
				if (rule.accepts == nil || rule.accepts(entry, item.Identity)) && !slices.Contains(choices[i], item.candidate) {
					choices[i] = append(choices[i], item.candidate)
				}
			}
		}
	}
	return choices
}

type indexedIdentity struct {
	Identity
	candidate int
}

func (m *matcher) indexCandidates(rule matchRule) map[matchKey][]indexedIdentity {
	index := map[matchKey][]indexedIdentity{}
	for i, c := range m.candidates {
		if rule.importedOnly {
			c.Current = Identity{}
		}
		for _, id := range []Identity{c.Imported, c.Current} {
			if c.IsTaken || id.Content == 0 {
				continue
			}
			for _, key := range rule.keys(id) {
				index[key] = append(index[key], indexedIdentity{id, i})
			}
		}
	}
	return index
}

// keys combines first with each of the other values. Missing values give no key.
func keys(first digest, others ...digest) (all []matchKey) {
	for _, other := range others {
		if first != 0 && other != 0 {
			all = append(all, matchKey{first, other})
		}
	}
	return all
}

func nameKeys(id Identity) []matchKey { return keys(1, id.Name) }

func differ(a, b digest) bool { return a != 0 && b != 0 && a != b }

func disjoint(a, b []digest) bool { return len(a) > 0 && len(b) > 0 && !overlap(a, b) }

func overlap(a, b []digest) bool {
	return slices.ContainsFunc(a, func(d digest) bool { return slices.Contains(b, d) })
}
