package importui

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"redhen/appliance/frontend/page"
	"redhen/board/removable"
	"redhen/provision/ident"
)

// Everybody in the circle can log in at every box, from anywhere. So a disk that is plugged in
// is its keeper's alone, who may lend it to one person for a day.
const loanLife = 24 * time.Hour

type loan struct {
	to    ident.AccountID
	until time.Time
}

// loans are by the IDs of volumes.
type loans struct {
	mu  sync.Mutex // guards all
	all map[string]loan
}

func (l *loans) set(id string, to loan) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all == nil {
		l.all = map[string]loan{}
	}
	l.all[id] = to
}

func (l *loans) of(id string, now time.Time) ident.AccountID {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.After(l.all[id].until) {
		delete(l.all, id)
	}
	return l.all[id].to
}

// volumes returns those that the person may read.
func (p *Pages) volumes(q *page.Request) []removable.Volume {
	if p.Disks == nil {
		return nil
	}
	return slices.DeleteFunc(p.Disks(), func(v removable.Volume) bool { return !q.KeepsThis() && p.loans.of(v.ID, q.Ran()) != q.Who.Account })
}

func (p *Pages) volume(q *page.Request, id string) (removable.Volume, bool) {
	for _, v := range p.volumes(q) {
		if v.ID == id && v.Readable {
			return v, true
		}
	}
	return removable.Volume{}, false
}

// disks is the part of the page that tells of them.
type disks struct {
	Seen, Keeper bool // the box sees disks; the person keeps it
	House        string
	Volumes      []volume
	Others       []person // whom one may be lent to
}

type volume struct {
	removable.Volume
	Why    string // it cannot be read
	LentTo string
}

type person struct {
	ID   ident.AccountID
	Name string
}

func (p *Pages) disks(q *page.Request) disks {
	d := disks{Seen: p.Disks != nil, Keeper: q.KeepsThis(), House: q.ThisBox().House}
	names := map[ident.AccountID]string{}
	if accounts, err := p.People.Accounts(); err == nil && d.Keeper { // else nobody is offered
		names = page.People(accounts)
		delete(names, q.Who.Account)
	}
	for id, name := range names {
		d.Others = append(d.Others, person{id, name})
	}
	slices.SortFunc(d.Others, func(a, b person) int { return cmp.Compare(a.Name, b.Name) })
	for _, v := range p.volumes(q) {
		d.Volumes = append(d.Volumes, volume{v, whyNot(q, v), names[p.loans.of(v.ID, q.Ran())]})
	}
	return d
}

func whyNot(q *page.Request, v removable.Volume) string {
	switch {
	case v.Readable:
		return ""
	case v.Format == removable.Unknown:
		return q.Say("bring.disk.unknown")
	case v.Format == removable.Locked:
		return q.Say("bring.disk.locked")
	}
	return q.Say("bring.disk.format", "format", string(v.Format))
}

func (p *Pages) liveDisks(q *page.Request) error {
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		html, err := q.Part("bring", "disks", p.disks(q))
		return html, nil, err
	})
}

// lend lets somebody else read a disk; to nobody, it ends that.
func (p *Pages) lend(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	v, ok := p.volume(q, f.Get("disk"))
	if !ok {
		return onward(q, false, "bring.disk.gone")
	}
	to := ident.AccountID(f.Get("to"))
	if before := p.loans.of(v.ID, q.Ran()); before != to {
		if job, ok := p.Porter.Of(before); ok && job.Disk == v.ID && job.Stage.Busy() {
			p.Porter.Stop(before)
		}
	}
	p.loans.set(v.ID, loan{to, q.Ran().Add(loanLife)})
	return onward(q, true, "")
}
