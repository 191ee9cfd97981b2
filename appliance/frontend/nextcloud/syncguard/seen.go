// Package syncguard keeps old lists from programs that sync. Such a program takes a name that is missing for
// removed, and removes its person's own copy; and the address that it asks may lead to any house.
//
// Every answer tells the program, in a cookie, a mark of what it has been shown. A house answers with a list when it
// has all that the marks cover, and has just made sure with the other houses that it lacks nothing they decided. A house
// that is alone cannot make sure: it answers only a program that has had such a list since it began to keep its cookies.
// The cookies end with the program, so none is older than what it knows.
//
// What was kept in one house can burn with it. The desktop apps have a word for that: where a server's
// fingerprint is not the one of their last run, they send again what is missing, and remove nothing.
package syncguard

import (
	"context"
	"errors"
	"net/http"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// patience is how long the other houses are waited for.
const patience = 4 * time.Second

// ErrLost says that a mark covers something that this box will never have.
var ErrLost = errors.New("seen: lost")

// Space is a space as this box knows it.
type Space interface {
	// Barrier returns nil when reads here have all that the houses have decided; at once an error when this one is alone.
	Barrier(ctx context.Context) error
	// Shown returns a mark for all that was read or answered here; open says that the houses have not decided all of it.
	Shown(ctx context.Context) (mark string, open bool, err error)
	// Has returns nil when reads here show all that a mark covers, ErrLost when they never will.
	Has(ctx context.Context, mark string) error
}

// Ask says what a program does with a list.
type Ask int

// The lists.
const (
	// List is any: what is not in it may be removed.
	List Ask = iota
	// Glance is a desktop app's look whether anything has changed: it removes nothing by it.
	Glance
	// Top is the list with which a desktop app begins a run, and reads the Fingerprint.
	Top
)

// Visit is one request of a program that syncs. It is the http.ResponseWriter of that request, and adds the cookies.
type Visit struct {
	http.ResponseWriter
	ctx   context.Context
	space Space
	jar   *jar
	own   *jar // that of the account's own space, which has the doubt for all; jar, unless the visit is in an album
	state state
	top   *top // nil unless albums stand in the list

	unheld    []string // the marks that it brought and of which something is missing here
	lost      bool     // none of those will come
	unsettled bool     // Stored has said no
	written   bool
}

// Begin reads what the program of a request has seen of an account's space.
func Begin(w http.ResponseWriter, r *http.Request, who ident.AccountID, s Space) *Visit {
	v := &Visit{ResponseWriter: w, ctx: r.Context(), space: s, jar: jarOf(r, who)}
	v.own, v.state, v.unheld = v.jar, v.jar.state, v.jar.marks
	return v
}

// Admit returns nil when a list that is read from now on may be the answer, else space.ErrBehind or space.ErrLost.
func (v *Visit) Admit(ask Ask) error {
	ctx, end := context.WithTimeout(v.ctx, patience)
	defer end()
	if err := v.admitAlbums(ctx); err != nil {
		return err
	}
	err := v.space.Barrier(ctx)
	if errors.Is(err, space.ErrLost) {
		return err
	}
	together := err == nil
	v.compare()
	switch held := len(v.unheld) == 0; {
	case !together && (!held || !v.state.sure):
		return space.ErrBehind
	case held:
	case ask == Top:
		v.state.doubt, v.state.about, v.unheld = doubtLost, digest(v.unheld...), nil
	case ask == Glance:
		return nil
	case v.lost && v.jar.desktop, !v.lost:
		return space.ErrBehind
	default: // it knows no fingerprint, and to wait would never end
		v.unheld = nil
	}
	v.state.sure = true
	if ask == Top {
		v.beginRun(together, v.lookAtAlbums())
	}
	return nil
}

// compare keeps those marks in unheld that this box does not cover.
func (v *Visit) compare() {
	var unheld []string
	v.lost = true
	for _, mark := range v.unheld {
		if err := v.space.Has(v.ctx, mark); err != nil {
			unheld, v.lost = append(unheld, mark), v.lost && errors.Is(err, ErrLost)
		}
	}
	v.unheld = unheld
}

// WriteHeader tells the program what it has seen now, and sends the status.
func (v *Visit) WriteHeader(status int) {
	if !v.written {
		v.written = true
		v.tell(status)
	}
	v.ResponseWriter.WriteHeader(status)
}

func (v *Visit) tell(status int) {
	defer v.keepState()
	inAlbum := v.jar != v.own
	// Nothing was shown. But the next run must know in which album its file waits.
	if status == http.StatusServiceUnavailable && !(inAlbum && v.unsettled) {
		return
	}
	v.compare()
	mark, open, err := v.space.Shown(v.ctx)
	if err != nil { // it has seen what no mark covers
		v.state.sure = false
	} else {
		v.jar.setMarks(v.Header(), append(v.unheld, mark))
	}
	if inAlbum {
		v.keepAlbum(open || len(v.unheld) > 0)
	}
	v.keepTop()
}

func (v *Visit) keepState() {
	s := v.state
	if v.jar != v.own {
		s.sure = v.own.state.sure
	}
	v.own.setState(v.Header(), s)
}

// Write sends a part of the body.
func (v *Visit) Write(b []byte) (int, error) {
	if !v.written {
		v.WriteHeader(http.StatusOK)
	}
	return v.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (v *Visit) Unwrap() http.ResponseWriter { return v.ResponseWriter }
