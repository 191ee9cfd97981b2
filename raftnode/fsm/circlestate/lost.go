package circlestate

import (
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/placement"
)

// Vacancy is what the circle knows of a space of which no box has a copy. A box that comes back with one begins an era.
type Vacancy struct {
	Since int64 `cbor:"1,keyasint,omitempty"`
	// Refused are the boxes that refused it when the last notice was over: they alone throw away what they have. None: its boxes are gone.
	Refused []ident.BoxID `cbor:"2,keyasint,omitempty"`
}

// Lost reports whether no box of the circle is meant to hold a space. Placement.Loss follows once the others were asked.
func (v View) Lost(id ident.ShardID) bool {
	p, ok := v.Placement(id)
	return ok && id != ident.CircleShard && len(v.holding(p)) == 0
}

// LoseSpace takes all replicas from the space whose placement's Version is If. Either the proposer has asked, and no box
// has anything of it; or it is Refused, and every notice is over.
type LoseSpace struct {
	Space   ident.ShardID `cbor:"1,keyasint"`
	If      uint64        `cbor:"2,keyasint"`
	Refused bool          `cbor:"3,keyasint,omitempty"`
	// Full are the boxes that are willing and cannot take it. Any other willing one saves a Refused space.
	Full []ident.BoxID `cbor:"4,keyasint,omitempty"`
}

// BeginAnew has a lost space go on empty, in a new era, at one box. It keeps its name, members and links.
type BeginAnew struct {
	Space   ident.ShardID   `cbor:"1,keyasint"`
	If      uint64          `cbor:"2,keyasint"` // Placement.Version
	Box     ident.BoxID     `cbor:"3,keyasint"`
	Replica ident.ReplicaID `cbor:"4,keyasint"` // at least Placement.Next
}

func (l *LoseSpace) check() error {
	if len(l.Full) > placement.MaxReplicas {
		return errSize
	}
	return nil
}

func (l *LoseSpace) apply(t *txn) Code {
	s, ok := t.Space(l.Space)
	p, _ := t.Placement(l.Space)
	switch {
	case !ok:
		return Missing
	case p.Version != l.If, p.Loss != nil:
		return Changed
	}
	loss, what := &Vacancy{Since: t.cmd.Time}, "lost"
	if l.Refused {
		if loss.Refused, what = t.refusing(s.Owner), "given-up"; !l.mayEnd(t, s, t.holding(p)) {
			return Refused
		}
	}
	if len(t.WithOthers(s.ID)) > 0 {
		what = "parted"
	}
	p.Replicas, p.Loss = nil, loss
	t.putPlacement(s.ID, p)
	t.noteOf(s, what)
	return Done
}

// refusing returns the boxes of the circle that refuse an account.
func (t *txn) refusing(who ident.AccountID) (boxes []ident.BoxID) {
	for _, b := range t.roster.Members() {
		if slices.Contains(t.BoxSettings(b.ID).Refuses, who) {
			boxes = append(boxes, b.ID)
		}
	}
	return boxes
}

// mayEnd holds the proposer's plan against what keepers have said since.
func (l *LoseSpace) mayEnd(t *txn, s Space, last []placement.Replica) bool {
	for _, b := range t.roster.Members() {
		// mutant: a tick comes too late
		if !slices.Contains(t.BoxSettings(b.ID).Refuses, s.Owner) && !slices.Contains(l.Full, b.ID) {
			return false
		}
	}
	return !slices.ContainsFunc(last, func(r placement.Replica) bool { return !t.Notices(r.Box)[s.Owner].Over() })
}

func (b *BeginAnew) check() error {
	if b.Space == ident.CircleShard {
		return errors.New("the circle's records do not begin anew")
	}
	return placement.Check(b.first(), b.Replica+1)
}

func (b *BeginAnew) first() []placement.Replica {
	return []placement.Replica{{ID: b.Replica, Box: b.Box, Role: placement.Voter}}
}

func (b *BeginAnew) apply(t *txn) Code {
	s, ok := t.Space(b.Space)
	p, _ := t.Placement(b.Space)
	switch {
	case !ok:
		return Missing
	case p.Version != b.If, p.Loss == nil:
		return Changed
	case b.Replica < p.Next:
		return Invalid // Invariant: a replica ID never names another replica.
	case !t.active(b.Box):
		return Stranger
	}
	t.putPlacement(s.ID, Placement{Replicas: b.first(), Next: b.Replica + 1, Era: p.Era + 1, Begins: b.Replica, Anew: p.Era + 1})
	t.hasAgain(s.ID)
	t.noteOf(s, "anew")
	return Done
}

// noteOf tells the diary what became of a space. It names the owner, and no album: everybody reads it.
func (t *txn) noteOf(s Space, what string) {
	owner, _ := t.Account(s.Owner)
	kind, about := "album-", map[string]string{"name": owner.Name}
	if t.IsOwn(s) {
		kind = "files-"
	} else if s.Site != nil {
		kind, about = "site-", map[string]string{"site": s.Name}
	}
	t.note(Entry{What: kind + what, About: about})
}
