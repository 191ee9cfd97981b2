// Package power decides whether a keeper may restart or shut down a box, and describes the
// consequences beforehand. The program that runs the box carries the action out.
package power

import (
	"slices"
	"sync"

	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// Action is a way to stop a box. Its value is part of URLs and message keys.
type Action string

// The actions.
const (
	Restart  Action = "restart"
	ShutDown Action = "shutdown"
)

// Errors that [Controller.Check] returns.
var (
	ErrUnsupported    = i18n.Refusal("power-refused", "power.unsupported")
	ErrReleaseOnTrial = i18n.Refusal("power-refused", "power.on-trial")
)

// Controller accepts requests to stop a box. It is safe for concurrent use. A nil Controller
// supports no action.
type Controller struct {
	// OwnsMachine is set if the box runs from an image. Otherwise the computer is not redhen's to
	// control: Restart then restarts only the program, and ShutDown is unsupported.
	OwnsMachine bool
	// IsReleaseOnTrial reports whether stopping the box could roll back an update.
	IsReleaseOnTrial func() bool
	// Stop begins an orderly stop and returns at once. It is called at most once.
	Stop func(Action)

	once sync.Once
}

// Supports reports whether the box can ever perform the action.
func (c *Controller) Supports(a Action) bool { return c != nil && (a == Restart || c.OwnsMachine) }

// Check returns the reason why the box cannot perform the action now, or nil.
func (c *Controller) Check(a Action) error {
	switch {
	case !c.Supports(a):
		return ErrUnsupported
	case c.IsReleaseOnTrial():
		return ErrReleaseOnTrial
	}
	return nil
}

// Request begins the action unless [Controller.Check] returns an error. HTTP requests that are in
// progress still get their responses. If the box is already stopping, the first action stands.
func (c *Controller) Request(a Action) error {
	if err := c.Check(a); err != nil {
		return err
	}
	c.once.Do(func() { c.Stop(a) })
	return nil
}

// Describe tells a keeper what a supported action does, and how the box comes back.
func (c *Controller) Describe(tr *i18n.Translator, a Action) string {
	switch {
	case a == ShutDown:
		return tr.Translate("power.shutdown.text")
	case c.OwnsMachine:
		return tr.Translate("power.restart.text")
	}
	return tr.Translate("power.restart.program")
}

// DescribeOutage tells a keeper which boxes serve while the box that made the report is off, and
// whether they have all files. The zero report means that the status is unknown.
func DescribeOutage(tr *i18n.Translator, r status.Report) string {
	var online []string
	for _, h := range r.Houses {
		for _, b := range h.Boxes {
			if kind := b.Connection.Kind; kind != status.ConnLocal && kind != status.ConnOffline {
				online = append(online, tr.FormatBoxAndHouse(b.Name, h.Name))
			}
		}
	}
	dependsOnThisHouse := func(s status.Space) bool {
		return s.UnreplicatedWrites > 0 || !slices.ContainsFunc(s.HousesWithCompleteCopy, func(house string) bool { return house != r.House })
	}
	switch {
	case len(r.Houses) == 0:
		return tr.Translate("power.others.unknown")
	case len(online) == 0:
		return tr.Translate("power.others.none")
	case slices.ContainsFunc(r.Spaces, dependsOnThisHouse):
		return tr.Translate("power.others.some", "boxes", tr.JoinList(online))
	}
	return tr.Translate("power.others.all", "boxes", tr.JoinList(online))
}
