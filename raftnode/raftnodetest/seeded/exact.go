//go:build seeded

package seeded

import _ "unsafe" // for go:linkname

// Exact reports whether the runtime is patched, so that a seed determines its run.
const Exact = true

//go:linkname startSeeding runtime.startSeeding
func startSeeding(seed uint64)

//go:linkname stopSeeding runtime.stopSeeding
func stopSeeding()
