// Package bench measures real boxes on a simulated line, each figure beside its floor or a peer.
// Its tests print figures, and fail only where something does not work; DESIGN.md has the methods.
package bench
