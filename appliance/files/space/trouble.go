package space

import (
	"redhen/appliance/files/budget"

	"context"
	"errors"
	"fmt"
	"net/http"

	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/catalog"
)

// What can be wrong with a request. Errors of this package match one of these, or
// are faults of this box.
var (
	// ErrNotFound: nothing has that name.
	ErrNotFound = errors.New("not found")
	// ErrNoParent: the directory that something should go into does not exist.
	ErrNoParent = errors.New("no such directory to put it into")
	// ErrExists: something has that name already.
	ErrExists = errors.New("exists already")
	// ErrSameName: something has a name that counts as the same.
	ErrSameName = errors.New("a name that counts as the same is taken")
	// ErrPrecondition: it is not the version that the caller named.
	ErrPrecondition = errors.New("changed meanwhile")
	// ErrLocked: another program holds a lock on it.
	ErrLocked = errors.New("locked")
	// ErrNoLock: there is no such lock, or no longer.
	ErrNoLock = errors.New("no such lock")
	// ErrFull: no room is left.
	ErrFull = errors.New("no room left")
	// ErrFullStill: none is left, although removed files went for it.
	ErrFullStill = fmt.Errorf("%w still", ErrFull)
	// ErrFullForNow: none is left, and none can be made until the houses are together again.
	ErrFullForNow = fmt.Errorf("%w for now", ErrFull)
	// ErrFullOldBox: none is left, and removed files make none until a box is updated.
	ErrFullOldBox = fmt.Errorf("%w until a box is updated", ErrFull)
	// ErrOldBox: a box of the circle must be updated first.
	ErrOldBox = errors.New("a box must be updated first")
	// ErrNeedsHouse: the caller insisted on more houses than are in reach.
	ErrNeedsHouse = errors.New("needs one more house")
	// ErrListDamaged: the list of the files is damaged here, and no other box answers for it.
	ErrListDamaged = errors.New("the list is damaged")
	// ErrUnreachable: no box that holds the space answers.
	ErrUnreachable = errors.New("no copy in reach")
	// ErrLost: nor will one, since no house has a copy. Its status is never one that a program takes for a removal.
	ErrLost = fmt.Errorf("%w: lost", ErrUnreachable)
	// ErrOtherSide: no house of this circle has one, but the other side of a parting does.
	ErrOtherSide = fmt.Errorf("%w here: with the other side", ErrLost)
	// ErrBehind: this box may lack what the program that asks has seen at another.
	ErrBehind = errors.New("may be behind")
	// ErrUnsettled: it is kept in this house alone, and the program must not count on it yet.
	ErrUnsettled = errors.New("in one house so far")
	// ErrParts: the parts of a file do not follow each other, or do not add up.
	ErrParts = errors.New("parts do not fit")
	// ErrBusy: too many files are arriving in this moment.
	ErrBusy = errors.New("too many uploads")
	// ErrOwed: the bytes of this version are at no box in reach.
	ErrOwed = errors.New("bytes not in reach")
	// ErrRotten: nor will they be, since the circle has no other box.
	ErrRotten = fmt.Errorf("%w: lost", ErrOwed)
	// ErrNotDirectory: a file stands where a directory was meant.
	ErrNotDirectory = errors.New("not a directory")
	// ErrIsDirectory: a directory stands where a file was meant.
	ErrIsDirectory = errors.New("is a directory")
	// ErrCycle: a directory cannot go into itself.
	ErrCycle = errors.New("would be inside itself")
	// ErrBadName: no file can have that name.
	ErrBadName = errors.New("not a possible name")
	// ErrTooDeep: nothing new is put below so many directories.
	ErrTooDeep = fmt.Errorf("%w: too deep", ErrBadName)
	// ErrTooMany: more than one request, file or space may hold.
	ErrTooMany = errors.New("too many")
	// ErrCut: the bytes ended before their announced length.
	ErrCut = errors.New("upload cut short")
	// ErrReadOnly: the account may read here and not write.
	ErrReadOnly = errors.New("read only")
	// ErrNotOwn is ErrReadOnly for an account that may add, and change only what it wrote itself.
	ErrNotOwn = fmt.Errorf("somebody else's: %w", ErrReadOnly)
)

// SameNameError is ErrSameName with both names.
type SameNameError struct{ Name, Taken string }

// Error tells the names.
func (e *SameNameError) Error() string { return e.Name + ": " + ErrSameName.Error() + ": " + e.Taken }

// Is makes it an ErrSameName.
func (e *SameNameError) Is(target error) bool { return target == ErrSameName }

// Trouble is an error in the words of a person.
type Trouble struct {
	// Status is the HTTP status.
	Status int
	// What happened, what of it is Lost, and the one thing to Do: a sentence each.
	What, Lost, Do string
}

// String returns the three sentences as one line.
func (t Trouble) String() string { return t.What + " " + t.Lost + " " + t.Do }

// Explain returns the words for err in English. Every door uses it, so that the same
// trouble has the same words everywhere.
func Explain(err error) Trouble { return ExplainIn(i18n.English(), err) }

// ExplainIn returns the words for err in a language.
func ExplainIn(w *i18n.Words, err error) Trouble {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return said(w, ExplainIn(w, r.Is).Status, r.Code, r.Pairs...)
	}
	if e, ok := errors.AsType[*SameNameError](err); ok {
		return said(w, http.StatusConflict, "same-name", "name", e.Name, "taken", e.Taken)
	}
	if t, ok := explainOwnRoom(w, err); ok {
		return t
	}
	for _, e := range troubles() {
		if errors.Is(err, e.err) {
			return said(w, e.status, e.code)
		}
	}
	return said(w, http.StatusInternalServerError, "inside")
}

// Said returns the words of a trouble that is no error of this package, by its code.
func Said(w *i18n.Words, status int, code string) Trouble { return said(w, status, code) }

func said(w *i18n.Words, status int, code string, pairs ...any) Trouble {
	key := "trouble." + code
	t := Trouble{Status: status, What: w.Say(key+".what", pairs...), Lost: w.Say("trouble.unchanged"), Do: w.Say(key + ".do")}
	if w.Has(key + ".lost") {
		t.Lost = w.Say(key + ".lost")
	}
	return t
}

// trouble is one row of the table.
type trouble struct {
	err    error
	status int
	code   string
}

// troubles is the table, the first match counts. The texts are "trouble.CODE.what",
// ".lost" and ".do"; without a ".lost" nothing was changed.
func troubles() []trouble {
	return []trouble{
		{ErrNotFound, http.StatusNotFound, "missing"},
		{ErrNoParent, http.StatusConflict, "no-folder"},
		{ErrExists, http.StatusConflict, "exists"},
		{ErrPrecondition, http.StatusPreconditionFailed, "changed"},
		{ErrLocked, http.StatusLocked, "locked"},
		{ErrNoLock, http.StatusConflict, "no-lock"},
		{ErrPastRoom, http.StatusInsufficientStorage, "past-room"},
		{ErrFullForOthers, http.StatusInsufficientStorage, "full-for-others"},
		{ErrNotGiven, http.StatusInsufficientStorage, "not-given"},
		{ErrFullStill, http.StatusInsufficientStorage, "full-still"},
		{ErrFullForNow, http.StatusInsufficientStorage, "full-for-now"},
		{ErrFullOldBox, http.StatusInsufficientStorage, "full-old-box"},
		{ErrOldBox, http.StatusConflict, "old-box"},
		{ErrFull, http.StatusInsufficientStorage, "full"},
		{ErrNeedsHouse, http.StatusServiceUnavailable, "needs-house"},
		{ErrListDamaged, http.StatusServiceUnavailable, "list-damaged"},
		{ErrOtherSide, http.StatusServiceUnavailable, "other-side"},
		{ErrLost, http.StatusServiceUnavailable, "lost"},
		{ErrUnreachable, http.StatusServiceUnavailable, "out-of-reach"},
		{ErrBehind, http.StatusServiceUnavailable, "behind"},
		{ErrUnsettled, http.StatusServiceUnavailable, "unsettled"},
		{ErrParts, http.StatusConflict, "parts"},
		{budget.ErrSpent, http.StatusServiceUnavailable, "memory"},
		{ErrBusy, http.StatusServiceUnavailable, "busy"},
		{ErrRotten, http.StatusServiceUnavailable, "rotten"},
		{ErrOwed, http.StatusServiceUnavailable, "owed"},
		{ErrNotDirectory, http.StatusConflict, "not-a-folder"},
		{ErrIsDirectory, http.StatusMethodNotAllowed, "a-folder"},
		{ErrCycle, http.StatusConflict, "into-itself"},
		{ErrTooDeep, http.StatusBadRequest, "too-deep"},
		{ErrBadName, http.StatusBadRequest, "bad-name"},
		{ErrTooMany, http.StatusInsufficientStorage, "too-many"},
		{catalog.ErrInvalid, http.StatusBadRequest, "malformed"},
		{ErrCut, http.StatusBadRequest, "cut"},
		{ErrNotOwn, http.StatusForbidden, "not-own"},
		{ErrReadOnly, http.StatusForbidden, "read-only"},
		{context.DeadlineExceeded, http.StatusServiceUnavailable, "late"},
		{context.Canceled, http.StatusServiceUnavailable, "stopped"},
	}
}
