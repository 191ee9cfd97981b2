package raftnode

import (
	"errors"
	"strings"

	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
)

// FailureCode classifies the error of a replica or of its maintenance. The values are sent to other
// boxes and must never change.
type FailureCode uint8

// The classes of errors.
const (
	FailureNone               FailureCode = 0
	FailureOther              FailureCode = 1
	FailureNewerFormat        FailureCode = 2 // the replica met data that needs a newer release
	FailureLogLost            FailureCode = 3 // [ErrLogLost]
	FailureStateCorrupt       FailureCode = 4 // [ErrStateCorrupt]
	FailureStateCorruptNoPeer FailureCode = 5 // the state file is corrupt and no copy is reachable; only from boxes at format level 1
)

// failureCodeMinFormatLevel is the format level from which a box can read [ShardStatus.FailureCode].
const failureCodeMinFormatLevel = 4

// failureClasses lists the errors that have a code. An older box sends only the text, and looks for
// it in what this box sends, so the errors must keep their texts.
var failureClasses = []struct {
	code FailureCode
	err  error
	text string
}{
	{FailureNewerFormat, circlestate.ErrUnknownCommand, "directory: command of an unknown kind"},
	{FailureNewerFormat, entry.ErrUnknownKind, "this version of redhen does not know it"},
	{FailureLogLost, ErrLogLost, "the raft log is damaged"},
	{FailureStateCorrupt, ErrStateCorrupt, "the state file is damaged"},
	{FailureStateCorruptNoPeer, ErrStateCorruptNoPeer, "the state file has rotted, and no other house has it now"},
}

func failureCodeOf(err error) FailureCode {
	for _, c := range failureClasses {
		if errors.Is(err, c.err) {
			return c.code
		}
	}
	return FailureOther
}

// resolveFailure returns the class of a reported error. It reads the text only if the code is
// missing, and treats the code of a newer release as [FailureOther].
func resolveFailure(code FailureCode, text string) FailureCode {
	if text == "" {
		return FailureNone
	}
	for _, c := range failureClasses {
		if code == c.code || code == FailureNone && strings.Contains(text, c.text) {
			return c.code
		}
	}
	return FailureOther
}

// Failure returns why the replica stopped, whichever release reported it.
func (sh ShardStatus) Failure() FailureCode { return resolveFailure(sh.FailureCode, sh.FailureReason) }

// HousekeepingFailure returns why the shard's maintenance fails, whichever release reported it.
func (sh ShardStatus) HousekeepingFailure() FailureCode {
	return resolveFailure(sh.HousekeepingCode, sh.HousekeepingError)
}

// stripFailureCodes removes the failure codes from a status for a box that cannot read them.
func (st *Status) stripFailureCodes() {
	for i := range st.Shards {
		st.Shards[i].FailureCode, st.Shards[i].HousekeepingCode = FailureNone, FailureNone
	}
}
