package album

import "redhen/appliance/files/audience"

// Audience returns the service that says who can read the files of any space of the circle.
func (albums Albums) Audience() audience.Service {
	return audience.NewService(albums.CircleState, albums.fullViewConfig)
}
