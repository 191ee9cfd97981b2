package peer

import (
	"context"

	"redhen/provision/ident"
)

// due is whether a box is heard in time.
type due struct {
	over bool
	next chan struct{} // closed when it becomes overdue; nil while nobody waits for that
}

// SetOverdue notes that the next sign of a box should have come, or that one has.
func (l *List) SetOverdue(box ident.BoxID, over bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.due[box]
	if d.over = over; over && d.next != nil {
		close(d.next)
		d.next = nil
	}
	l.due[box] = d
}

// Overdue reports whether a box is not worth waiting for, where another can be asked. It says so sooner than There, and errs more often.
func (l *List) Overdue(box ident.BoxID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.due[box].over
}

// WhenOverdue returns a channel that is closed when a box next becomes overdue.
func (l *List) WhenOverdue(box ident.BoxID) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.due[box]
	if d.next == nil {
		d.next = make(chan struct{})
		l.due[box] = d
	}
	return d.next
}

// WhileInTime returns a context that ends then, too.
func (l *List) WhileInTime(ctx context.Context, box ident.BoxID) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancel(ctx)
	overdue := l.WhenOverdue(box)
	go func() { // ends with ctx
		defer end()
		select {
		case <-overdue:
		case <-ctx.Done():
		}
	}()
	return ctx, end
}
