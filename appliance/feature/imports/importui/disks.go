package importui

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/board/removable"
	"redhen/provision/ident"
)

// diskLoanDuration is how long a user may read a plugged-in disk after the box's keeper has lent it
// to them.
//
// Every user of the circle can log in at every box, from anywhere, so a login does not show that a
// disk is theirs. A disk that is plugged in is therefore accessible only to the box's keeper, who
// may lend it to one user for a day.
const diskLoanDuration = 24 * time.Hour

// diskLoan is a keeper's temporary permission for another user to read a disk.
type diskLoan struct {
	borrower  ident.AccountID
	expiresAt time.Time
}

// diskLoanTable holds the current disk loans by volume ID. It is safe for concurrent use.
type diskLoanTable struct {
	mu       sync.Mutex // guards byVolume
	byVolume map[string]diskLoan
}

func (l *diskLoanTable) set(id string, loan diskLoan) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byVolume == nil {
		l.byVolume = map[string]diskLoan{}
	}
	l.byVolume[id] = loan
}

// currentBorrower returns the user to whom the volume is lent, or the empty ID if there is no
// current loan.
func (l *diskLoanTable) currentBorrower(id string, now time.Time) ident.AccountID {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.After(l.byVolume[id].expiresAt) {
		delete(l.byVolume, id)
	}
	return l.byVolume[id].borrower
}

// accessibleVolumes returns the plugged-in volumes that the requesting user may access.
func (p *Pages) accessibleVolumes(q *page.Request) []removable.Volume {
	if p.ListVolumes == nil {
		return nil
	}
	return slices.DeleteFunc(p.ListVolumes(), func(v removable.Volume) bool {
		return !q.IsKeeperOfThisBox() && p.diskLoans.currentBorrower(v.ID, q.MonotonicNow()) != q.UserSession.Account
	})
}

func (p *Pages) findReadableVolume(q *page.Request, id string) (removable.Volume, bool) {
	for _, v := range p.accessibleVolumes(q) {
		if v.ID == id && v.IsFileSystemSupported {
			return v, true
		}
	}
	return removable.Volume{}, false
}

// diskSectionData is the template data for the part of the page that lists the plugged-in disks.
type diskSectionData struct {
	CanDetectDisks, IsKeeper bool // the box can detect disks; the user is its keeper
	HouseName                string
	Volumes                  []volumeEntry
	BorrowerOptions          []userOption // the users to whom a disk can be lent
}

type volumeEntry struct {
	removable.Volume
	UnreadableReason string // why the volume cannot be read; empty if it can
	LentTo           string
}

type userOption struct {
	ID   ident.AccountID
	Name string
}

func (p *Pages) loadDiskSection(q *page.Request) diskSectionData {
	d := diskSectionData{CanDetectDisks: p.ListVolumes != nil, IsKeeper: q.IsKeeperOfThisBox(), HouseName: q.LocalBoxNames().House}
	names := map[ident.AccountID]string{}
	if accounts, err := p.Users.Accounts(); err == nil && d.IsKeeper { // on error, no borrowers are offered
		names = account.DisplayNames(accounts)
		delete(names, q.UserSession.Account)
	}
	for id, name := range names {
		d.BorrowerOptions = append(d.BorrowerOptions, userOption{id, name})
	}
	slices.SortFunc(d.BorrowerOptions, func(a, b userOption) int { return cmp.Compare(a.Name, b.Name) })
	for _, v := range p.accessibleVolumes(q) {
		d.Volumes = append(d.Volumes, volumeEntry{v, unreadableReason(q, v), names[p.diskLoans.currentBorrower(v.ID, q.MonotonicNow())]})
	}
	return d
}

func unreadableReason(q *page.Request, v removable.Volume) string {
	switch {
	case v.IsFileSystemSupported:
		return ""
	case v.FileSystem == removable.UnknownFileSystem:
		return q.Translate("import.disk.unknown")
	case v.FileSystem == removable.Encrypted:
		return q.Translate("import.disk.locked")
	}
	return q.Translate("import.disk.format", "format", string(v.FileSystem))
}

func (p *Pages) handleLiveDisks(q *page.Request) error {
	return q.ServeLiveFragment("bring", "disks", func() (any, <-chan struct{}, error) {
		return p.loadDiskSection(q), nil, nil
	})
}

// handleLendDisk lets another user read a disk. An empty user ID ends the loan.
func (p *Pages) handleLendDisk(q *page.Request, f *page.Form) error {
	v, ok := p.findReadableVolume(q, f.Get("disk"))
	if !ok {
		return redirectToImportPage(q, false, "import.disk.gone")
	}
	to := ident.AccountID(f.Get("to"))
	if before := p.diskLoans.currentBorrower(v.ID, q.MonotonicNow()); before != to {
		if job, ok := p.Jobs.JobForUser(before); ok && job.DiskID == v.ID && job.Stage.IsActive() {
			p.Jobs.StopJob(before)
		}
	}
	p.diskLoans.set(v.ID, diskLoan{to, q.MonotonicNow().Add(diskLoanDuration)})
	return redirectToImportPage(q, true, "")
}
