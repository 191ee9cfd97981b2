package space

import "golang.org/x/sync/errgroup"

// SideBySide is how many writes that hold few bytes are worth making at once: each waits for the other houses.
const SideBySide = 128

// Each makes a write for each of some things, side by side, and returns what became of them, in their order.
// No write may build on another.
func Each[T any](all []T, write func(T) (Answer, error)) ([]Answer, []error) {
	answers, errs := make([]Answer, len(all)), make([]error, len(all))
	var group errgroup.Group
	group.SetLimit(SideBySide)
	for i, one := range all {
		group.Go(func() error {
			answers[i], errs[i] = write(one)
			return nil
		})
	}
	_ = group.Wait() // each has its own error
	return answers, errs
}
