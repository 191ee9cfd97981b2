//go:build !seeded

package seeded

// Exact reports whether the runtime is patched, so that a seed determines its run.
const Exact = false

func startSeeding(uint64) {}

func stopSeeding() {}
