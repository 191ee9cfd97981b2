package maintenanceui

import (
	"context"

	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/bootconfig"
	"redhen/provision/p2p/p2papi"
)

// handleSetDirectories turns each public directory on or off.
func (p *Pages) handleSetDirectories(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	value := map[bool]string{true: bootconfig.SwitchOn, false: bootconfig.SwitchOff}
	change := bootconfig.Directories{IPFS: value[f.Get("ipfs") == "yes"], Mainline: value[f.Get("mainline") == "yes"]}
	if err := p.ExternalPeerConfig.ChangeDirectorySettings(change); err != nil {
		return err
	}
	q.RedirectFlash("/box/care", page.Flash{Text: q.Translate("directories.saved")})
	return nil
}

// directoryCheck is the template data of the test of the public directories.
type directoryCheck struct {
	Running bool
	Results []string // of the last test
}

// currentDirectoryCheck returns the state of the test, and a channel that is closed at its next
// change.
func (p *Pages) currentDirectoryCheck(q *page.Request) (directoryCheck, <-chan struct{}) {
	state, changed := p.directoryJob.Snapshot()
	check := directoryCheck{Running: state.Running}
	for _, c := range state.Progress {
		check.Results = append(check.Results, status.DescribeDirectoryCheck(q.Translator, c))
	}
	return check, changed
}

// handleCheckDirectories starts to store a test record in each directory and to read it back.
func (p *Pages) handleCheckDirectories(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	p.directoryJob.Start(q, nil, func(ctx context.Context, report func(func(*[]p2papi.DirectoryCheck))) error {
		checks := p.CheckDirectories(ctx)
		report(func(results *[]p2papi.DirectoryCheck) { *results = checks })
		return nil
	})
	q.Redirect("/box/care#strangers")
	return nil
}

func (p *Pages) handleLiveDirectoryCheck(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	return q.ServeLiveFragment(func() (string, <-chan struct{}, error) {
		check, changed := p.currentDirectoryCheck(q)
		html, err := q.RenderFragment("care", "directory-check", check)
		return html, changed, err
	})
}
