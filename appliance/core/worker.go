package core

import "context"

// Worker is a long-running part of a box. An error from Run stops the box.
type Worker struct {
	Name  string // prefixes the error
	Run   func(context.Context) error
	Modes Modes // the restricted modes in which the worker runs, besides normal operation
	Stop  StopOrder
}

// Modes is a set of the restricted modes in which a box can run.
type Modes int

const (
	// ModeKeyless is the mode of a box that has lost its key. The box does not connect to its peers,
	// and only serves its files for reading.
	ModeKeyless Modes = 1 << iota
	// ModeUpdateOnly is the mode of a box whose release is too old for its circle. The Raft node does
	// not run, because it would misread the stored data.
	ModeUpdateOnly

	// ModeAny is the set of all restricted modes.
	ModeAny = ModeKeyless | ModeUpdateOnly
)

// StopOrder says when a worker stops during shutdown.
type StopOrder int

const (
	// StopAtOnce cancels the worker when the shutdown begins.
	StopAtOnce StopOrder = iota
	// StopAsRequest does so too, but the worker counts as a request in progress. It can therefore still
	// write to spaces before it returns.
	StopAsRequest
	// StopAfterRequests cancels the worker when the requests in progress have finished, because they
	// may need it.
	StopAfterRequests
)
