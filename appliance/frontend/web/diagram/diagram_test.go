package diagram

import (
	"testing"

	"redhen/appliance/health/status"
)

func TestLinkEndpoint_AvoidsLabelOfHouseAbove(t *testing.T) {
	houses, _ := layoutHouses(status.Report{Houses: []status.House{{Name: "Mill Lane"}, {Name: "Hill Farm"}, {Name: "Oak Street"}, {Name: "Sea View"}}})
	here, beside, above := houses[0], houses[1], houses[2]
	if _, y := above.connectionEndpoint(here); y < above.y+houseSize/2+labelHeight || y > here.y-houseSize {
		t.Errorf("the link between %.0f and %.0f ends at %.0f", here.y, above.y, y)
	}
	if x, y := beside.connectionEndpoint(here); x != beside.x || y != beside.y {
		t.Errorf("the link to the house at the side ends at %.0f, %.0f", x, y)
	}
}
