//go:build !seeded

package seeded

// Deterministic reports whether the runtime is patched, so that a seed determines its run.
const Deterministic = false

func startSeeding(uint64) {}

func stopSeeding() {}
