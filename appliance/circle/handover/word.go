package handover

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Step is how far a keeper is on the way back to their word. The texts are shown by --json and never change.
type Step string

// The steps.
const (
	Counts   Step = "counts"       // they have it
	Update   Step = "update-first" // the circle is at level 1
	SetAgain Step = "set-again"    // the password, at their own box: nobody could confirm this one
	AtTheBox Step = "at-the-box"   // somebody shows that they are there
	Ask      Step = "ask"          // somebody was there, and has yet to ask
	Waits    Step = "waits"        // for another keeper
)

// Word is whether a keeper can sign, and how they get there.
type Word struct {
	Step Step `json:"step"`
	// Helper may know the password; nobody where it was set at the box, or that is not known.
	Helper Person `json:"helper,omitzero"`
	// Witnesses are the keepers of whom one confirms it; Wordless: none of them can just now.
	Witnesses []Person `json:"witnesses,omitempty"`
	Wordless  bool     `json:"wordless,omitempty"`
}

func (r *reading) word(id ident.AccountID, open []Matter) Word {
	if r.HasWord(id) {
		return Word{Step: Counts}
	}
	next, waits := r.NextKey(id)
	w := Word{Step: AtTheBox, Helper: r.person(next.Helper)}
	for _, k := range r.keepers {
		if k.ID != id && k.ID != next.Helper {
			w.Witnesses = append(w.Witnesses, k.Person)
		}
	}
	w.Wordless = len(w.Witnesses) > 0 && !slices.ContainsFunc(w.Witnesses, func(p Person) bool { return r.mayConfirm(p.ID) })
	switch {
	case r.Level() < Level:
		w.Step = Update
	case !waits, len(r.keepers) > 1 && len(w.Witnesses) == 0:
		w.Step = SetAgain
	case slices.ContainsFunc(open, func(m Matter) bool { return m.Kind == Regain && m.To.ID == id }):
		w.Step = Waits
	case next.Helper == "":
		w.Step = Ask
	}
	return w
}

// mayConfirm reports whether a keeper can confirm another's new password. Without their own word
// their box does, where the circle has too few words left: but only if it was in their hands when
// the password was set, so that no link leads to a second word.
func (r *reading) mayConfirm(id ident.AccountID) bool {
	if r.HasWord(id) {
		return true
	}
	words := 0
	for _, k := range r.keepers {
		if r.HasWord(k.ID) {
			words++
		}
	}
	next, waits := r.NextKey(id)
	return waits && next.Helper == "" && words < 2
}

const codePurpose = "redhen code of a box"

// Code returns the digits that show that somebody is at this box; empty while its keeper needs
// none. They stay the same until the next password, and must not be told for a password.
func (t *Torch) Code() (code string) {
	_ = t.look(func(v circlestate.View) error { // without a circle nobody needs one
		me, _ := v.Roster().Box(t.cfg.Key.BoxID())
		next, waits := v.NextKey(me.Keeper)
		if !waits || me.Gift {
			return nil
		}
		if k, _ := read(v).state(t.cfg.Date()).Keeper(me.Keeper); k.Word.Step == AtTheBox {
			sum := sha256.Sum256(t.cfg.Key.Sign(codePurpose, next.Key)) // that signature is shown to nobody
			code = fmt.Sprintf("%08d", binary.BigEndian.Uint64(sum[:])%100_000_000)
		}
		return nil
	})
	return code
}

// Opens reports whether somebody has typed the Code. Nothing slows down guessing here.
func (t *Torch) Opens(typed string) bool {
	code := t.Code()
	return code != "" && subtle.ConstantTimeCompare([]byte(code), []byte(strings.Join(strings.Fields(typed), ""))) == 1
}

// Regain has the keeper of this box ask for their word; present says that they have shown to be
// at the box. It returns how many keepers must confirm it: one, or none.
func (t *Torch) Regain(ctx context.Context, who ident.AccountID, password string, present bool) (more int, err error) {
	s, err := t.ready()
	if err != nil {
		return 0, err
	}
	k, _ := s.Keeper(who)
	switch step := k.Word.Step; {
	case !t.keepsThis(s, who):
		return 0, &Refusal{key: "torch.no.own-box"}
	case step == Counts:
		return 0, &Refusal{key: "torch.no.counts"}
	case step == Waits:
		return 1, nil
	case step == SetAgain:
		return 0, &Refusal{key: "torch.no.set-again", name: k.Login}
	case step == AtTheBox && !present:
		return 0, &Refusal{key: "torch.no.own-box"}
	}
	key, err := t.cfg.Accounts.NextKey(ctx, who, password)
	if err != nil {
		return 0, err
	}
	return t.cfg.Circle.AskForWord(ctx, who, key)
}

func (t *Torch) keepsThis(s State, who ident.AccountID) bool {
	here, ok := s.Box(t.cfg.Key.BoxID())
	return ok && here.Keeper.ID == who
}

// MayHelp reports whether a keeper's link would lead somebody to a new password.
func (t *Torch) MayHelp(by, whom ident.AccountID) (may bool) {
	_ = t.look(func(v circlestate.View) error { // without a circle there are no keepers
		may = account.MayHelp(v, by, whom)
		return nil
	})
	return may
}
