// Package appliance is the software of a box. Package boot opens and runs the box, and this package
// gives it the list of all features.
package appliance

import (
	"context"

	"redhen/appliance/boot"
	"redhen/appliance/core"
	"redhen/appliance/frontend/api/boxapi"
)

// DefaultP2PPort is the default port for traffic between boxes.
const DefaultP2PPort = core.DefaultP2PPort

// Config configures a box.
type Config = core.Config

// Appliance is the running software of a box.
type Appliance = boot.Appliance

// Open opens a box with all features; see [boot.Open].
func Open(cfg Config) (*Appliance, error) {
	return boot.Open(boot.Config{Config: cfg, Features: Features(Options{})})
}

// Serve runs a box with all features until ctx is done; see [boot.Serve].
func Serve(ctx context.Context, cfg Config, started func(boxapi.BoxInfo) error) error {
	return boot.Serve(ctx, boot.Config{Config: cfg, Features: Features(Options{})}, started)
}
