// Package lease decides which runner may run a service.
//
// A runner is the process "redhen service run". A run is one period in which a runner holds the
// lease. The lease is the object [catalog.LeaseName] in the service's bucket, and its ETag names
// the run. A runner sends each [Request] to its box, where an [Agent] reads and writes the object.
//
// The timeouts only keep two programs from running at once under normal conditions, and they use no
// wall clock. The stored data does not depend on them: every S3 write of a run has the condition
// that the lease still has the run's ETag, so the Raft log fences a paused or disconnected program.
package lease

import (
	"context"
	"errors"
	"strings"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

const (
	// RenewInterval is the time between two renewals.
	RenewInterval = 5 * time.Second
	// Duration is how long a program may run after its runner sent the last confirmed request.
	Duration = 20 * time.Second
	// TakeoverDelay is how long a standby must see no renewal before it takes the lease.
	TakeoverDelay = 25 * time.Second
	// PollInterval is the time between the requests of a standby, and before a retry.
	PollInterval = time.Second
	// RequestTimeout limits the time that a box spends on a request.
	RequestTimeout = 8 * time.Second
	// StopTimeout is how long a program may take to exit after SIGTERM.
	StopTimeout = time.Minute
)

// Operation is what a runner asks its box to do.
type Operation uint8

// The operations of a [Request].
const (
	OpAcquire       Operation = iota + 1 // take the lease for a new run if it is free or has expired
	OpRenew                              // extend the lease if the run still holds it
	OpRelease                            // free the lease if the run still holds it
	OpReportFailure                      // only report that the runner is waiting after a failure
)

// Request is a message from a runner to its box.
type Request struct {
	Op Operation `cbor:"1,keyasint"`
	// RunID is random. It is also the ID of the run's S3 access key, whose secret is Secret.
	RunID  string `cbor:"2,keyasint"`
	Secret string `cbor:"3,keyasint"`
	// LastRan is when the runner last ran the program, in Unix seconds. It is only displayed.
	LastRan int64 `cbor:"4,keyasint,omitempty"`
	// Failure says how the program exited. With OpRenew, it says that the program keeps failing,
	// and asks whether a standby could take over.
	Failure string `cbor:"5,keyasint,omitempty"`
	// IsListening says that the program's port has just accepted a connection. It belongs to OpRenew.
	IsListening bool `cbor:"6,keyasint,omitempty"`
}

// Reply is the result of a successful [Request].
type Reply struct {
	// IsHeld confirms the lease for [Duration] from when the request was sent. If it is false
	// after OpRenew, the run has ended permanently.
	IsHeld bool `cbor:"1,keyasint,omitempty"`
	// ShouldHandOver asks the runner to stop the program and to release the lease.
	ShouldHandOver bool `cbor:"2,keyasint,omitempty"`
	// HasNoStandby tells a runner to keep trying. It only answers a renewal with a Failure, which
	// runners that would reject this field never send.
	HasNoStandby bool `cbor:"3,keyasint,omitempty"`
}

// State is what a connected runner is doing.
type State string

// The states of a runner.
const (
	StateRunning State = "running"
	StateStandby State = "standby"
	StateFailed  State = "failed" // the program failed repeatedly, and the runner is waiting
)

// RunnerStatus describes a runner that is connected to a box.
type RunnerStatus struct {
	RunnerID string      `json:"runner_id"` // the ID of the runner's token
	Box      ident.BoxID `json:"box"`
	State    State       `json:"state"`
	LastRan  time.Time   `json:"last_ran,omitzero"`
	Failure  string      `json:"failure,omitempty"` // how the program exited, with StateFailed

	IsListening bool `json:"listening,omitempty"` // from the last renewal, with StateRunning
	IsUnsaved   bool `json:"unsaved,omitempty"`   // the data of a hosted program has not been saved for too long
}

// Bucket is the bucket of a service. [raftnode.Space] implements it.
type Bucket interface {
	GetObject(ctx context.Context, name string, c raftnode.Consistency) (catalog.Object, error)
	WriteObjects(ctx context.Context, author ident.AccountID, w raftnode.ObjectWrite) (catalog.Object, error)
	Partitioned() bool
	Indispensable() bool
}

// boxMetadataKey names the metadata of the lease that holds the ID of the holder's box.
const boxMetadataKey = "box"

// WasNeverHeld reports whether the bucket is known to lack the key that every run publishes.
func WasNeverHeld(ctx context.Context, b Bucket) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err := b.GetObject(ctx, catalog.RunKeyName, raftnode.LocalRead)
	return errors.Is(err, catalog.ErrNotFound)
}

// Holder returns the runner that last took the lease and its box, as far as this box knows. Both
// are empty if the lease is free or cannot be read within two seconds.
func Holder(ctx context.Context, b Bucket) (box ident.BoxID, runnerID string) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	o, _ := b.GetObject(ctx, catalog.LeaseName, raftnode.LocalRead)
	runnerID, _, _ = strings.Cut(o.ETag, ".") // see Agent.ETag
	return ident.BoxID(o.Metadata[boxMetadataKey]), runnerID
}
