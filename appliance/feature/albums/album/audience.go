package album

import (
	"time"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/circlestate"
)

// Audience returns the service that says who can read the files of any space of the circle.
func (albums Albums) Audience() audience.Service {
	open := func(sp circlestate.Space) (*space.FS, error) {
		cfg := albums.fullViewConfig(sp, "")
		cfg.ReadOnly = true
		return space.New(cfg), nil
	}
	return audience.Service{CircleState: albums.CircleState, OpenSpace: open, Now: time.Now}
}
