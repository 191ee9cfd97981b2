//go:build seeded

package seeded

import _ "unsafe" // for go:linkname

// Deterministic reports whether the runtime is patched, so that a seed determines its run.
const Deterministic = true

//go:linkname startSeeding runtime.startSeeding
func startSeeding(seed uint64)

//go:linkname stopSeeding runtime.stopSeeding
func stopSeeding()
