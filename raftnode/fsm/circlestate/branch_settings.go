package circlestate

import (
	"bytes"
	"cmp"
	"slices"

	"redhen/provision/ident"
)

// changedSide says which of two diverged circle states has changed a setting.
type changedSide uint8

const (
	targetSide changedSide = iota // or neither, or the target has merged the source's change
	sourceSide
	bothSides
)

func sourceSideIf(hasChanged bool) changedSide {
	if hasChanged {
		return sourceSide
	}
	return targetSide
}

// pick returns the value that a setting gets if the given side has changed it.
func pick[T any](side changedSide, source, target, ifBoth T) T {
	return [...]T{target, source, ifBoth}[side]
}

// settingsDiff compares the settings that one merge command writes.
type settingsDiff struct {
	b              *branchDiff
	source, target settings
	histories      []MergedHistory // what the command marks as merged
	hasConflict    bool            // both sides changed a setting, to different values
}

// changedSide returns the side that changed the setting with the given history key. If the two
// histories have nothing in common, as below format level 4, it returns guess.
func (d *settingsDiff) changedSide(key []byte, guess changedSide) changedSide {
	m, t := d.b.source.settingHistory(key, d.source), d.b.target.settingHistory(key, d.target)
	side := guess
	switch {
	case t.hasSeen(m):
		return targetSide
	case m.hasSeen(t):
		// mutant: ignore the history of a setting in a merge
		side = sourceSide
	case slices.ContainsFunc(m, func(id uint64) bool { return slices.Contains(t, id) }):
		side = bothSides
	}
	if side != targetSide && d.b.target.FormatLevel() >= ThreeWayMergeMinFormatLevel {
		h := BranchHistory{IfLastChangeID: d.b.target.changeHistory(key).lastChangeID(), ChangeIDs: m[max(0, len(m)-maxHistoryLen/2):]}
		if h.IfLastChangeID == 0 { // the target has not stored the ID of its value yet
			h.ChangeIDs = slices.Concat(t, h.ChangeIDs)
		}
		d.histories = append(d.histories, MergedHistory{key, h})
	}
	d.hasConflict = d.hasConflict || side == bothSides && !bytes.Equal(d.source[string(key)], d.target[string(key)])
	return side
}

// isChangedMoreOftenInSource compares how many changes of a setting each side has that the other lacks.
func (d *settingsDiff) isChangedMoreOftenInSource(key []byte) bool {
	source := d.b.source.settingHistory(key, d.source)
	target := d.b.target.settingHistory(key, d.target)
	return source.countUnseenBy(target) > target.countUnseenBy(source)
}

// addCommand adds c if isNeeded is true. It marks the compared changes as merged in any case, so
// that a lagging box of the source's side does not bring them a second time. If they conflict, it
// tells the given user about the record with the given name.
func (d *settingsDiff) addCommand(c Command, isNeeded bool, user ident.AccountID, name string) {
	if !isNeeded {
		c = Command{}
	}
	if c.MergedHistories = d.histories; isNeeded || d.histories != nil {
		d.b.addCommand(c)
		d.b.notifyIf(d.hasConflict, MergeConflict, user, name)
	}
}

// notifyIf adds an event about a record for one user, unless the same event has been added.
func (b *branchDiff) notifyIf(isNeeded bool, kind FileEventKind, user ident.AccountID, name string) {
	c := Command{LogEvent: FileEvent{Kind: kind, OwnerID: user, FileNames: []string{name}}.ToEvent()}
	if isNeeded && !slices.ContainsFunc(b.commands, func(o Command) bool { return o.LogEvent != nil && bytes.Equal(encode(o), encode(c)) }) {
		b.addCommand(c)
	}
}

func (s Space) displayName() string { return cmp.Or(s.Title, s.Name) }

// guessByIndex guesses which side changed a setting that gives no access, from the ModifiedAtIndex
// of its record on both sides. The guess is right if only one side wrote the record, because both
// logs count on from the same index.
func (b *branchDiff) guessByIndex(source, target uint64) changedSide {
	return sourceSideIf(b.stage != afterReunion && source > target && (b.commonIndex == 0 || target <= b.commonIndex))
}

// mergeSpaceOptions merges the settings that UpdateSpace changes.
func (b *branchDiff) mergeSpaceOptions(m, t Space) {
	d, guess := &settingsDiff{b: b, source: spaceSettings(m), target: spaceSettings(t)}, b.guessByIndex(m.ModifiedAtIndex, t.ModifiedAtIndex)
	side := func(setting byte) changedSide { return d.changedSide(historyKey(t.ID, setting, ""), guess) }
	next := Space{ID: t.ID, Name: t.Name, OwnerID: t.OwnerID}
	next.Title = pick(side(settingTitle), m.Title, t.Title, t.Title)
	next.DesiredCopyCount = pick(side(settingCopyCount), m.DesiredCopyCount, t.DesiredCopyCount, max(m.WantedCopies(), t.WantedCopies()))
	next.IsSharedFolder = pick(side(settingSharedFolder), m.IsSharedFolder, t.IsSharedFolder, t.IsSharedFolder)
	isChanged := next.Title != t.Title || next.DesiredCopyCount != t.DesiredCopyCount || next.IsSharedFolder != t.IsSharedFolder
	name := next.displayName()
	if d.hasConflict && m.Title != next.Title {
		name += " (" + m.displayName() + ")" // the event keeps the title that is given up
	}
	d.addCommand(Command{UpdateSpace: &UpdateSpace{Space: next, IfVersion: t.ModifiedAtIndex}}, isChanged, t.OwnerID, name)
}

// mergeSite merges the audience, the domains and the service settings of a site one by one. Below
// format level 4 they share one history, which then supplies the guess for each of them.
func (b *branchDiff) mergeSite(m, t Space) {
	if m.Site == nil || b.target.IsPersonalSpace(t) || CheckSiteName(t.Name) != nil {
		return
	}
	changes, concurrent := b.unmergedChanges(historyKey(t.ID, settingSite, ""))
	guess, old := sourceSideIf(changes != nil || t.Site == nil), cmp.Or(t.Site, m.Site)
	if concurrent {
		guess = bothSides
	}
	d := &settingsDiff{b: b, source: spaceSettings(m), target: spaceSettings(t)}
	side := func(setting byte) changedSide { return d.changedSide(historyKey(t.ID, setting, ""), guess) }
	site := Site{SiteAudience: pick(side(settingAudience), m.Site.SiteAudience, old.SiteAudience, min(m.Site.SiteAudience, old.SiteAudience))}
	if site.Service = old.Service; m.Site.Service != nil && old.Service != nil {
		strict := stricterService(m.Site.Service, old.Service)
		site.Service = &Service{
			RedirectURIs:     pick(side(settingRedirectURIs), m.Site.Service, old.Service, strict).RedirectURIs,
			ClientSecretHash: pick(side(settingClientSecret), m.Site.Service, old.Service, strict).ClientSecretHash,
		}
		b.mergeLoginOptions(site.Service, m.Site.Service, old.Service, side)
		site.Service.Identity = b.mergeIdentity(m.Site.Service, old.Service, side)
		site.Service.OpenPaths = b.mergeOpenPaths(m.Site.Service, old.Service, side)
	}
	if site.Service != nil {
		program, isReady := b.mergeProgram(d, m, t, guess)
		if !isReady {
			return
		}
		site.Service = new(*site.Service)
		site.Service.Program = program
	}
	domains := old.Domains
	switch {
	case b.stage == branchMerge:
		domains = pick(side(settingDomains), m.Site.Domains, old.Domains, old.Domains)
	case b.stage == duringReunion || changes != nil: // the side that left dropped all domains, so neither has one that the other removed
		domains = slices.Concat(old.Domains, m.Site.Domains)
	}
	for _, domain := range domains {
		switch isTaken := b.target.isDomainTaken(domain, t.ID); {
		case isTaken && b.isDomainReleasePossible(domain):
			return
		case !isTaken && !slices.Contains(site.Domains, domain) && len(site.Domains) < MaxDomainsPerSite:
			site.Domains = append(site.Domains, domain)
		}
	}
	c := Command{SetSite: &SetSite{Space: t.ID, IfVersion: t.ModifiedAtIndex, Site: site, BranchHistory: changes}}
	d.addCommand(c, changes != nil || !bytes.Equal(encode(site), encode(t.Site)), t.OwnerID, t.displayName())
}

// stricterService returns what both versions of a service's settings allow. If the client secrets
// differ, either one may have been replaced because it leaked, so neither stays valid.
func stricterService(source, target *Service) *Service {
	s := &Service{RedirectURIs: slices.DeleteFunc(slices.Clone(target.RedirectURIs), func(uri string) bool { return !slices.Contains(source.RedirectURIs, uri) })}
	if source.ClientSecretHash == target.ClientSecretHash {
		s.ClientSecretHash = target.ClientSecretHash
	}
	return s
}

// isDomainReleasePossible reports whether the site that has the domain in the target is about to be
// updated with its settings from the diverged circle state. The update may release the domain, so
// another site that wants the domain should wait for it.
func (b *branchDiff) isDomainReleasePossible(domain string) bool {
	t, _ := b.target.SiteByDomain(domain)
	m, _ := b.source.Space(t.ID)
	changes, _ := b.unmergedChanges(historyKey(t.ID, settingSite, ""))
	return changes != nil && m.Site != nil && !slices.ContainsFunc(m.Site.Domains, func(d string) bool { return b.target.isDomainTaken(d, t.ID) })
}
