package peer

import (
	"context"

	"redhen/provision/ident"
)

// overdueState is whether a box is heard in time.
type overdueState struct {
	isOverdue     bool
	becameOverdue chan struct{} // closed when it becomes overdue; nil while nobody waits for that
}

// SetOverdue notes that the next sign of a box should have come, or that one has.
func (l *Tracker) SetOverdue(box ident.BoxID, overdue bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.overdue[box]
	if d.isOverdue = overdue; overdue && d.becameOverdue != nil {
		close(d.becameOverdue)
		d.becameOverdue = nil
	}
	l.overdue[box] = d
}

// IsOverdue reports whether a box is not worth waiting for, where another can be asked. It says so sooner than There, and errs more often.
func (l *Tracker) IsOverdue(box ident.BoxID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.overdue[box].isOverdue
}

// OverdueSignal returns a channel that is closed when a box next becomes overdue.
func (l *Tracker) OverdueSignal(box ident.BoxID) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.overdue[box]
	if d.becameOverdue == nil {
		d.becameOverdue = make(chan struct{})
		l.overdue[box] = d
	}
	return d.becameOverdue
}

// WithCancelOnOverdue returns a context that ends then, too.
func (l *Tracker) WithCancelOnOverdue(ctx context.Context, box ident.BoxID) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	overdue := l.OverdueSignal(box)
	go func() { // ends with ctx
		defer cancel()
		select {
		case <-overdue:
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
