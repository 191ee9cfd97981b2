package space

import "golang.org/x/sync/errgroup"

// MaxConcurrentWrites is how many writes that hold few bytes are worth making at once: each waits for the other houses.
const MaxConcurrentWrites = 128

// WriteConcurrently makes a write for each of some things, side by side, and returns what became of them, in their order.
// No write may build on another.
func WriteConcurrently[T any](items []T, write func(T) (WriteResult, error)) ([]WriteResult, []error) {
	results, errs := make([]WriteResult, len(items)), make([]error, len(items))
	var group errgroup.Group
	group.SetLimit(MaxConcurrentWrites)
	for i, item := range items {
		group.Go(func() error {
			results[i], errs[i] = write(item)
			return nil
		})
	}
	_ = group.Wait() // each has its own error
	return results, errs
}
