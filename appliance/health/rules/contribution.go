package rules

import (
	"slices"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode/network/backlog"
)

// withoutWaitingWrites returns a copy of f in which no box has writes that wait for replication.
func (f Facts) withoutWaitingWrites() Facts {
	f.BoxStatuses = slices.Clone(f.BoxStatuses)
	for i, st := range f.BoxStatuses {
		shards := slices.Clone(st.Shards)
		for j := range shards {
			shards[j].JournaledWriteCount = 0
		}
		f.BoxStatuses[i].Shards, f.BoxStatuses[i].Backlogs = shards, nil
	}
	return f
}

// hasWaitingWrites reports whether withoutWaitingWrites changes the facts about a space.
func (fi *factIndex) hasWaitingWrites(id ident.ShardID) bool {
	for range fi.backlogEntries(id) {
		return true
	}
	return fi.countJournaledWrites(id) > 0
}

// buildCommitted returns [status.SpaceReplication.Committed] for a space whose replication is k.
func (c *ruleContext) buildCommitted(sf facts.Space, k status.Replication) status.Replication {
	if !c.index.hasWaitingWrites(sf.ID) {
		return k
	}
	if c.committedIndex == nil {
		c.committedIndex = newFactIndex(c.withoutWaitingWrites())
	}
	sp := c.committedIndex.buildSpace(sf)
	sp.AwaitsBackup = k.Restore != nil
	committed := c.committedIndex.buildReplication(sp, c.report.Houses, c.ReplicationHistory)
	committed.Restore = k.Restore
	return committed
}

// logins returns the login names of those of the accounts that exist.
func (fi *factIndex) logins(accounts []ident.AccountID) (list []string) {
	for _, id := range accounts {
		if login := fi.facts.Circle.Logins[id]; login != "" {
			list = append(list, login)
		}
	}
	return list
}

// authorFinder returns the value for [status.SpaceReplication.FindAuthors].
func (fi *factIndex) authorFinder(id ident.ShardID) func() ([]string, bool) {
	if fi.facts.FileAuthors == nil {
		return nil
	}
	return func() ([]string, bool) {
		accounts, isKnown := fi.facts.FileAuthors(id)
		return fi.logins(accounts), isKnown
	}
}

// contributions maps login names to what the users have written to one space.
type contributions map[string]status.Contribution

func (all contributions) update(login string, change func(*status.Contribution)) {
	c := all[login]
	change(&c)
	all[login] = c
}

// buildContributions divides the waiting writes and the lost files of a space among their authors.
func (fi *factIndex) buildContributions(sp status.Space, sf facts.Space) contributions {
	all := contributions{}
	for _, box := range fi.facts.Circle.Boxes {
		fi.addWaitingWrites(all, box.ID, sf)
	}
	for box, e := range fi.backlogEntries(sf.ID) {
		fi.addBacklog(all, box, e, sf)
	}
	owner := fi.facts.Circle.Logins[sf.OwnerID]
	all[owner] = status.Contribution{UnreplicatedWrites: sp.UnreplicatedWrites, Backlogs: sp.Backlogs}
	for _, file := range fi.facts.LostFiles[sf.ID] {
		pathForOwner := file.Path
		if file.IsWithheld && file.Author != sf.OwnerID {
			pathForOwner = ""
		}
		all.update(owner, func(c *status.Contribution) { addLostFile(c, pathForOwner) })
		if file.Author != sf.OwnerID {
			all.update(fi.facts.Circle.Logins[file.Author], func(c *status.Contribution) { addLostFile(c, file.PathForAuthor) })
		}
	}
	delete(all, "")      // guests and removed users
	delete(all, sp.Name) // a personal space has its owner's name
	return all
}

// addLostFile counts a lost file, and names it unless path is empty.
func addLostFile(c *status.Contribution, path string) {
	c.LostFileCount++
	if path != "" {
		c.LostPaths = append(c.LostPaths, path)
	}
}

// addWaitingWrites counts the writes that wait at a member box for each author. Those that the box
// has not attributed yet count for all possible authors.
func (fi *factIndex) addWaitingWrites(all contributions, box ident.BoxID, sf facts.Space) {
	sh := fi.shardStatus(box, sf.ID)
	counts, unattributed := sh.JournaledCountByAuthor, 0
	if box != fi.facts.LocalBoxID {
		counts, unattributed = fi.reportedAuthorCounts(box, sf.ID)
	}
	for account, n := range counts {
		all.update(fi.facts.Circle.Logins[account], func(c *status.Contribution) { c.UnreplicatedWrites += n })
	}
	if unattributed <= 0 {
		return
	}
	for _, login := range fi.logins(sf.PossibleAuthors) {
		all.update(login, func(c *status.Contribution) { c.UnattributedWrites += unattributed })
	}
}

// reportedAuthorCounts returns how many writes of each author wait at another box, and how many
// further writes have unknown authors.
func (fi *factIndex) reportedAuthorCounts(box ident.BoxID, id ident.ShardID) (counts map[ident.AccountID]int, unattributed int) {
	_, hasAnswered := fi.boxStatuses[box]
	unattributed = fi.shardStatus(box, id).JournaledWriteCount
	if hasAnswered && unattributed == 0 {
		return nil, 0
	}
	counts = map[ident.AccountID]int{}
	for reporter, e := range fi.backlogEntries(id) {
		if reporter != box {
			continue
		}
		if e.HasAuthors {
			unattributed -= e.WriteCount
		} else if !hasAnswered {
			unattributed = e.WriteCount
		}
		for _, a := range e.Authors {
			counts[a.Account] = a.WriteCount
		}
	}
	return counts, unattributed
}

// addBacklog gives each author their part of the backlog e of a box.
func (fi *factIndex) addBacklog(all contributions, box ident.BoxID, e backlog.Entry, sf facts.Space) {
	whole, ok := fi.describeBacklog(box, e)
	if !ok {
		return
	}
	for _, a := range e.Authors {
		part := whole
		part.WriteCount, part.Bytes, part.UnsentBytes = a.WriteCount, a.Bytes, a.UnsentBytes
		part.Oldest = status.TimeFromMillis(a.OldestTime).In(fi.facts.Now.Location())
		// mutant: leave a member's waiting writes out of their status
		all.update(fi.facts.Circle.Logins[a.Account], func(c *status.Contribution) { c.Backlogs = append(c.Backlogs, part) })
	}
	if e.HasAuthors || box == fi.facts.LocalBoxID {
		return
	}
	for _, login := range fi.logins(sf.PossibleAuthors) {
		all.update(login, func(c *status.Contribution) { c.UnattributedBacklogs = append(c.UnattributedBacklogs, whole) })
	}
}

// withAuthors returns f with the users added whose files the fault endangers, although they are no
// members of the affected spaces. The members of a shared folder are such users.
func (c *ruleContext) withAuthors(code status.FaultCode, f finding) finding {
	if f.isForAuthorsOnly {
		return f
	}
	f.affectedLogins = slices.Clone(f.affectedLogins)
	for _, k := range c.report.Replication {
		if slices.Contains(f.affectedSpaces, k.Name) {
			f.affectedLogins = append(f.affectedLogins, affectedAuthors(code, k)...)
		}
	}
	return f
}

// affectedAuthors returns the login names of the authors in a space whom a fault concerns.
func affectedAuthors(code status.FaultCode, k status.SpaceReplication) []string {
	var isAffected func(status.Contribution) bool
	switch code {
	case status.CodeNoCopyLeft, status.CodeLastCopy, status.CodeLastCopyEvictionPending:
		authors, _ := k.Authors()
		return authors
	case status.CodeNoSpaceForSecondCopy:
		isAffected = func(c status.Contribution) bool { return c.UnreplicatedWrites > 0 }
	case status.CodeDataMissing:
		isAffected = func(c status.Contribution) bool { return c.LostFileCount > 0 }
	case status.CodeWritesStranded:
		isAffected = func(c status.Contribution) bool {
			return c.HasStrandedWrites() || slices.ContainsFunc(c.UnattributedBacklogs, status.Backlog.IsStranded)
		}
	default:
		return nil
	}
	return slices.DeleteFunc(slices.Clone(k.PossibleAuthors), func(login string) bool { return !isAffected(k.Contributions[login]) })
}
