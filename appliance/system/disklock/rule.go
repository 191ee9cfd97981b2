package disklock

import (
	"errors"
	"time"

	"redhen/appliance/system/disklock/datadir"
	"redhen/board/disk/fscrypt"
)

// conditions holds everything that decides whether a box may be locked.
type conditions struct {
	settings
	stage         datadir.Stage
	err           error // why the box cannot encrypt, or cannot store its key slots
	isWiped       bool  // the free space has been overwritten
	isAlone       bool
	hasOldRelay   bool
	isHelped      bool // the last check got the right answer
	unhelpedFor   time.Duration
	hasClearKey   bool
	holdsClearKey bool
	helpDetail    string // why the last check failed
	turnDetail    string // why a restart that is due has not happened
}

// wantsEncryption is false for a box alone unless its keeper insists, because encryption makes disk
// damage worse and no other house could repair it.
func (c conditions) wantsEncryption() bool {
	return c.wantsLock() && (!c.isAlone || c.Mode == ModeAlways)
}

// state is the clear key rule: the clear key must exist in every state but [StateLocked].
func (c conditions) state() (_ State, detail string) {
	switch {
	case !c.Enabled:
		return StateOff, ""
	case c.Mode == ModeNever:
		return StateNever, ""
	case !c.wantsEncryption():
		return StateAlone, ""
	case c.err != nil:
		return stateForError(c.err)
	case c.holdsClearKey:
		return StateWaiting, DetailRestartPending
	case c.stage == datadir.Unencrypted && !c.isHelped && c.Mode != ModeAlways:
		return StateWaiting, c.helpDetail
	case c.stage == datadir.Unencrypted:
		return StateWaiting, c.turnDetail
	case c.stage == datadir.Moving:
		return StateMigrating, ""
	case c.stage != datadir.Done:
		return StateWiping, c.turnDetail
	}
	if !c.isWiped {
		detail = DetailUnwiped
	}
	// mutant: erase the clear key without proof that another house can help
	if c.Mode == ModeAlways {
		return StateLocked, detail
	}
	switch {
	case c.hasOldRelay:
		return StateOldRelay, ""
	case !c.IsTested:
		return StateUntested, ""
	case c.unhelpedFor >= maxUnhelped, c.hasClearKey && !c.isHelped:
		return StateNoHelp, c.helpDetail
	}
	return StateLocked, detail
}

func stateForError(err error) (_ State, detail string) {
	switch {
	case errors.Is(err, fscrypt.ErrFeatureOff):
		return StateUnsupported, DetailFeatureOff
	case errors.Is(err, fscrypt.ErrNoKernelSupport):
		return StateUnsupported, DetailKernel
	case errors.Is(err, fscrypt.ErrUnsupportedFileSystem):
		return StateUnsupported, DetailFileSystem
	case errors.Is(err, datadir.ErrSpansDisks):
		return StateUnsupported, DetailSpansDisks
	case errors.Is(err, datadir.ErrNoSpace):
		return StateNoSpace, ""
	}
	return StateFailed, err.Error()
}
