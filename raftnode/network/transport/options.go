package transport

import "context"

// Priority determines which bulk data is sent first when the uplink is saturated. Data of lower
// priority does not stop, but continues at a low rate.
type Priority uint8

const (
	PriorityBackground  Priority = iota // replication of an additional copy of data, for which nobody is waiting
	PriorityBacklog                     // a write that is already acknowledged being replicated to a second house
	PriorityNormal                      // a write being replicated to a second house; also the default
	PriorityInteractive                 // a user is waiting to read the data
)

// PrioritySetter is implemented by a [Stream] whose data can give way to that of other streams.
type PrioritySetter interface {
	SetPriority(Priority)
}

// SetPriority sets the priority of the data that is written to s from now on. It has no effect on
// the in-memory streams of package transporttest.
func SetPriority(s Stream, r Priority) {
	if s, ok := s.(PrioritySetter); ok {
		s.SetPriority(r)
	}
}

type keeperTrafficContextKey struct{}

// WithKeeperTraffic returns a context that marks the data sent with it as the keeper's own. Such
// data is sent first.
func WithKeeperTraffic(ctx context.Context) context.Context {
	return context.WithValue(ctx, keeperTrafficContextKey{}, true)
}

// IsKeeperTraffic reports whether ctx was marked by [WithKeeperTraffic].
func IsKeeperTraffic(ctx context.Context) bool {
	own, _ := ctx.Value(keeperTrafficContextKey{}).(bool)
	return own
}

type stripingKey struct{}

// WithStriping returns a context for [Network.Dial] that allows both boxes to spread the stream's
// data over several connections if the path loses packets. It is meant for large transfers. A write
// that exceeds its deadline may reset such a stream.
func WithStriping(ctx context.Context) context.Context {
	return context.WithValue(ctx, stripingKey{}, true)
}

// IsStripingAllowed reports whether ctx was marked by [WithStriping].
func IsStripingAllowed(ctx context.Context) bool {
	return ctx.Value(stripingKey{}) != nil
}
