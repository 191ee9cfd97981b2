package space

import "golang.org/x/sync/errgroup"

// MaxConcurrentWrites is the number of small writes that are worth issuing concurrently.
// Concurrency helps because each write waits for the other houses.
const MaxConcurrentWrites = 128

// WriteConcurrently calls write for each element concurrently and returns the results and errors in
// the order of the elements. No write may depend on another.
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
	_ = group.Wait() // never fails: each write's error is in errs
	return results, errs
}
