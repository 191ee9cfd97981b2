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
	// ErrNameCollision: something has a name that counts as the same.
	ErrNameCollision = errors.New("a name that counts as the same is taken")
	// ErrPrecondition: it is not the version that the caller named.
	ErrPrecondition = errors.New("changed meanwhile")
	// ErrLocked: another program holds a lock on it.
	ErrLocked = errors.New("locked")
	// ErrNoLock: there is no such lock, or no longer.
	ErrNoLock = errors.New("no such lock")
	// ErrFull: no room is left.
	ErrFull = errors.New("no room left")
	// ErrFullAfterPurge: none is left, although removed files went for it.
	ErrFullAfterPurge = fmt.Errorf("%w still", ErrFull)
	// ErrFullTemporarily: none is left, and none can be made until the houses are together again.
	ErrFullTemporarily = fmt.Errorf("%w for now", ErrFull)
	// ErrFullUntilBoxUpdated: none is left, and removed files make none until a box is updated.
	ErrFullUntilBoxUpdated = fmt.Errorf("%w until a box is updated", ErrFull)
	// ErrBoxOutdated: a box of the circle must be updated first.
	ErrBoxOutdated = errors.New("a box must be updated first")
	// ErrTooFewHouses: the caller insisted on more houses than are in reach.
	ErrTooFewHouses = errors.New("needs one more house")
	// ErrCatalogCorrupt: the list of the files is damaged here, and no other box answers for it.
	ErrCatalogCorrupt = errors.New("the list is damaged")
	// ErrUnreachable: no box that holds the space answers.
	ErrUnreachable = errors.New("no copy in reach")
	// ErrSpaceLost: nor will one, since no house has a copy. Its status is never one that a program takes for a removal.
	ErrSpaceLost = fmt.Errorf("%w: lost", ErrUnreachable)
	// ErrSpaceLeftInSplit: no house of this circle has one, but the other side of a parting does.
	ErrSpaceLeftInSplit = fmt.Errorf("%w here: with the other side", ErrSpaceLost)
	// ErrBoxBehindClient: this box may lack what the program that asks has seen at another.
	ErrBoxBehindClient = errors.New("may be behind")
	// ErrNotYetReplicated: it is kept in this house alone, and the program must not count on it yet.
	ErrNotYetReplicated = errors.New("in one house so far")
	// ErrUploadPartsMismatch: the parts of a file do not follow each other, or do not add up.
	ErrUploadPartsMismatch = errors.New("parts do not fit")
	// ErrTooManyUploads: too many files are arriving in this moment.
	ErrTooManyUploads = errors.New("too many uploads")
	// ErrContentUnavailable: the bytes of this version are at no box in reach.
	ErrContentUnavailable = errors.New("bytes not in reach")
	// ErrContentLost: nor will they be, since the circle has no other box.
	ErrContentLost = fmt.Errorf("%w: lost", ErrContentUnavailable)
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
	// ErrLimitExceeded: more than one request, file or space may hold.
	ErrLimitExceeded = errors.New("too many")
	// ErrUploadTruncated: the bytes ended before their announced length.
	ErrUploadTruncated = errors.New("upload cut short")
	// ErrReadOnly: the account may read here and not write.
	ErrReadOnly = errors.New("read only")
	// ErrNotAuthor is ErrReadOnly for an account that may add, and change only what it wrote itself.
	ErrNotAuthor = fmt.Errorf("somebody else's: %w", ErrReadOnly)
)

// NameCollisionError is ErrNameCollision with both names.
type NameCollisionError struct{ Name, ExistingName string }

// Error tells the names.
func (e *NameCollisionError) Error() string {
	return e.Name + ": " + ErrNameCollision.Error() + ": " + e.ExistingName
}

// Is makes it an ErrNameCollision.
func (e *NameCollisionError) Is(target error) bool { return target == ErrNameCollision }

// UserError is an error in the words of a person.
type UserError struct {
	// Status is the HTTP status.
	Status int
	// Problem happened, what of it is Lost, and the one thing to Do: a sentence each.
	Problem, DataLoss, Advice string
}

// String returns the three sentences as one line.
func (t UserError) String() string { return t.Problem + " " + t.DataLoss + " " + t.Advice }

// ExplainError returns the words for err in English. Every door uses it, so that the same
// trouble has the same words everywhere.
func ExplainError(err error) UserError { return ExplainErrorIn(i18n.English(), err) }

// ExplainErrorIn returns the words for err in a language.
func ExplainErrorIn(w *i18n.Translator, err error) UserError {
	if r, ok := errors.AsType[*CodedError](err); ok {
		return newUserError(w, ExplainErrorIn(w, r.Cause).Status, r.Code, r.MessageArgs...)
	}
	if e, ok := errors.AsType[*NameCollisionError](err); ok {
		return newUserError(w, http.StatusConflict, "same-name", "name", e.Name, "taken", e.ExistingName)
	}
	if t, ok := explainOwnerQuota(w, err); ok {
		return t
	}
	for _, e := range errorMappings() {
		if errors.Is(err, e.err) {
			return newUserError(w, e.status, e.code)
		}
	}
	return newUserError(w, http.StatusInternalServerError, "inside")
}

// UserErrorForCode returns the words of a trouble that is no error of this package, by its code.
func UserErrorForCode(w *i18n.Translator, status int, code string) UserError {
	return newUserError(w, status, code)
}

func newUserError(w *i18n.Translator, status int, code string, args ...any) UserError {
	key := "trouble." + code
	t := UserError{Status: status, Problem: w.Translate(key+".what", args...), DataLoss: w.Translate("trouble.unchanged"), Advice: w.Translate(key + ".do")}
	if w.HasMessage(key + ".lost") {
		t.DataLoss = w.Translate(key + ".lost")
	}
	return t
}

// errorMapping is one row of the table.
type errorMapping struct {
	err    error
	status int
	code   string
}

// errorMappings is the table, the first match counts. The texts are "trouble.CODE.what",
// ".lost" and ".do"; without a ".lost" nothing was changed.
func errorMappings() []errorMapping {
	return []errorMapping{
		{ErrNotFound, http.StatusNotFound, "missing"},
		{ErrNoParent, http.StatusConflict, "no-folder"},
		{ErrExists, http.StatusConflict, "exists"},
		{ErrPrecondition, http.StatusPreconditionFailed, "changed"},
		{ErrLocked, http.StatusLocked, "locked"},
		{ErrNoLock, http.StatusConflict, "no-lock"},
		{ErrQuotaExceeded, http.StatusInsufficientStorage, "past-room"},
		{ErrFullExceptKeeperReserve, http.StatusInsufficientStorage, "full-for-others"},
		{ErrKeeperDiskLimit, http.StatusInsufficientStorage, "not-given"},
		{ErrFullAfterPurge, http.StatusInsufficientStorage, "full-still"},
		{ErrFullTemporarily, http.StatusInsufficientStorage, "full-for-now"},
		{ErrFullUntilBoxUpdated, http.StatusInsufficientStorage, "full-old-box"},
		{ErrBoxOutdated, http.StatusConflict, "old-box"},
		{ErrFull, http.StatusInsufficientStorage, "full"},
		{ErrTooFewHouses, http.StatusServiceUnavailable, "needs-house"},
		{ErrCatalogCorrupt, http.StatusServiceUnavailable, "list-damaged"},
		{ErrSpaceLeftInSplit, http.StatusServiceUnavailable, "other-side"},
		{ErrSpaceLost, http.StatusServiceUnavailable, "lost"},
		{ErrUnreachable, http.StatusServiceUnavailable, "out-of-reach"},
		{ErrBoxBehindClient, http.StatusServiceUnavailable, "behind"},
		{ErrNotYetReplicated, http.StatusServiceUnavailable, "unsettled"},
		{ErrUploadPartsMismatch, http.StatusConflict, "parts"},
		{budget.ErrExhausted, http.StatusServiceUnavailable, "memory"},
		{ErrTooManyUploads, http.StatusServiceUnavailable, "busy"},
		{ErrContentLost, http.StatusServiceUnavailable, "rotten"},
		{ErrContentUnavailable, http.StatusServiceUnavailable, "owed"},
		{ErrNotDirectory, http.StatusConflict, "not-a-folder"},
		{ErrIsDirectory, http.StatusMethodNotAllowed, "a-folder"},
		{ErrCycle, http.StatusConflict, "into-itself"},
		{ErrTooDeep, http.StatusBadRequest, "too-deep"},
		{ErrBadName, http.StatusBadRequest, "bad-name"},
		{ErrLimitExceeded, http.StatusInsufficientStorage, "too-many"},
		{catalog.ErrInvalidWrite, http.StatusBadRequest, "malformed"},
		{ErrUploadTruncated, http.StatusBadRequest, "cut"},
		{ErrNotAuthor, http.StatusForbidden, "not-own"},
		{ErrReadOnly, http.StatusForbidden, "read-only"},
		{context.DeadlineExceeded, http.StatusServiceUnavailable, "late"},
		{context.Canceled, http.StatusServiceUnavailable, "stopped"},
	}
}
