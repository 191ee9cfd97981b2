package web

import (
	"context"
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/appliance/system/power"
)

// takeHomePath is the page for the keeper of a box that was paired at a friend's house.
const takeHomePath = "/box/take-home"

// takeHomeBody is the template data of the page at takeHomePath.
type takeHomeBody struct {
	page.BoxNames
	NearbyBoxName        string
	HostName             string // empty if the box has none
	HasWifi, CanShutDown bool
}

// boxesOfOtherHousesNearby returns the boxes of other houses that are on this box's network, unless a
// keeper has confirmed that the houses differ.
func (q *request) boxesOfOtherHousesNearby() []facts.Box {
	boxes, _ := q.cfg.StatusReporter.SuspectedSameHouseBoxes(q.R.Context()) // without a status, none are known
	return boxes
}

// findHostBox returns the name of the box at whose house this box seems to be. That is a box of
// another house on this network that joined the circle earlier. It returns "" if there is none.
func (q *request) findHostBox() string {
	members := q.cfg.Circle.Roster()
	self, _ := members.Box(q.cfg.BoxID)
	for _, near := range q.boxesOfOtherHousesNearby() {
		other, _ := members.Box(near.ID)
		if other.InviterBox != self.ID && (self.InviterBox == other.ID || other.StatusRevision < self.StatusRevision) {
			return other.Name
		}
	}
	return ""
}

// waitForFirstConnection waits briefly until a box that has just joined has heard from another box.
// Only then does it know whether the two share a network.
func (q *request) waitForFirstConnection() {
	q.WaitUntilVisible(func(ctx context.Context) bool {
		r, err := q.cfg.StatusReporter.Report(ctx)
		isHeard := func(h status.House) bool { return !h.IsLocal && !h.Connection.IsJoining }
		return err == nil && (len(r.Houses) == 1 || slices.ContainsFunc(r.Houses, isHeard))
	})
}

// sharedNetworkCards returns the cards for the keeper of this box while a box of another house is on
// its network. The keeper of the newer box is asked to take it home.
func (q *request) sharedNetworkCards(r status.Report) (list []page.ActionCard) {
	if !slices.ContainsFunc(r.Faults, func(f status.Fault) bool { return f.Code == status.CodeBoxesSeemInSameHouse }) || !q.IsKeeperOfThisBox() {
		return nil
	}
	if host := q.findHostBox(); host != "" {
		return []page.ActionCard{{
			Key:               "take home",
			Heading:           q.Translate("take-home.title"),
			Text:              q.Translate("take-home.text", "box", host),
			ButtonPath:        takeHomePath,
			ButtonLabel:       q.Translate("take-home.button"),
			ReplacedFaultCode: status.CodeBoxesSeemInSameHouse,
		}}
	}
	for _, b := range q.boxesOfOtherHousesNearby() {
		house, _ := q.cfg.Circle.Roster().House(b.HouseID)
		list = append(list, page.ActionCard{
			Key:               "same network " + string(b.ID),
			Heading:           q.Translate("same-house.card", "box", b.Name),
			Text:              q.Translate("same-house.card.text", "house", house.Name),
			ButtonPath:        "/box/care",
			ButtonLabel:       q.Translate("home.waiting.link"),
			ReplacedFaultCode: status.CodeBoxesSeemInSameHouse,
		})
	}
	return list
}

// renderTakeHome renders the page at takeHomePath. It redirects to the home page if the box has no
// reason to move.
func (q *request) renderTakeHome(f *page.Form) error {
	body := takeHomeBody{
		BoxNames:      q.LocalBoxNames(),
		NearbyBoxName: q.findHostBox(),
		HostName:      q.renderer.BoxHostName(),
		CanShutDown:   q.cfg.Power.Supports(power.ShutDown),
	}
	if body.NearbyBoxName == "" {
		q.Redirect("/")
		return nil
	}
	if q.cfg.WifiController != nil {
		_, body.HasWifi = q.cfg.WifiController.State()
	}
	return q.Render("take-home", page.Page{Title: q.Translate("take-home.title"), ActiveTab: "more", Form: f, Body: body})
}

// handleSaveHomeWifi saves a Wi-Fi network that is not in range yet. The box stays on its current
// network until it loses that one.
func (q *request) handleSaveHomeWifi(f *page.Form) error {
	if q.cfg.WifiController == nil {
		return q.renderNotFound()
	}
	name := f.Get("other")
	if name == "" {
		f.AddError("other", "take-home.wifi.need")
		return q.renderTakeHome(f)
	}
	invalid := q.cfg.WifiController.JoinNetwork(name, f.Get("wifi-password"), f.Get("hidden") != "")
	if invalid != "" {
		f.Error = q.Translate("wifi.wrong." + string(invalid))
		return q.renderTakeHome(f)
	}
	return q.RedirectWithMessage(takeHomePath, q.Translate("take-home.wifi.saved", "name", name))
}
