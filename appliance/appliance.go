// Package appliance is the software of a box: package boot together with the list of all features.
package appliance

import (
	"context"

	"redhen/appliance/boot"
	"redhen/appliance/frontend/api/boxapi"
)

// Config configures a box.
type Config = boot.Config

// Appliance is the running software of a box.
type Appliance = boot.Appliance

// Open opens the box's storage and its ports.
func Open(cfg Config) (*Appliance, error) { return boot.Open(cfg) }

// Serve runs a box until ctx is done.
func Serve(ctx context.Context, cfg Config, started func(boxapi.BoxInfo) error) error {
	return boot.Serve(ctx, cfg, started)
}
