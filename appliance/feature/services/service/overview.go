package service

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/sitehost/hostnames"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Overview is what the Services page and the API show about a service.
type Overview struct {
	Name string `json:"name"` // also the OpenID Connect client ID and the name of the bucket
	// URL is the preferred address of the service. It is empty until one works.
	URL string `json:"url,omitempty"`
	// Issuer is the OpenID Connect issuer. It is empty if the circle has no public name.
	Issuer          string         `json:"issuer,omitempty"`
	Audience        string         `json:"audience"` // managers, circle or public
	RedirectURIs    []string       `json:"redirect_uris"`
	LogoutURIs      []string       `json:"logout_uris,omitempty"`
	ClientType      string         `json:"client_type"` // confidential or public
	HasClientSecret bool           `json:"has_client_secret"`
	Managers        []string       `json:"managers"` // login names, the owner first
	Domains         []DomainStatus `json:"domains,omitempty"`
	Runners         []RunnerStatus `json:"runners,omitempty"`
	RemovedAt       time.Time      `json:"removed_at,omitzero"` // set for a removed service
	// OpenPaths are the path prefixes that anyone may request, whatever the audience.
	OpenPaths []string `json:"open_paths,omitempty"`
	// EmailDomain is the domain of the users' placeholder addresses.
	EmailDomain string `json:"email_domain,omitempty"`
	// NameWarnings says what is left to do after a change of the circle's public name.
	NameWarnings []string `json:"name_warnings,omitempty"`
	// CanUseCurrentName says that the service was set up under another public name than the current.
	CanUseCurrentName bool `json:"can_use_current_name,omitempty"`
	// Program is set for a hosted service.
	Program *ProgramOverview `json:"program,omitempty"`
	// IsReadOnly marks a service in the list of a keeper who does not manage it.
	IsReadOnly bool `json:"read_only,omitempty"`

	isExpectedToRun bool // it has a runner token, or is hosted, not stopped, and was allowed to run
	isListening     bool
	isUnsaved       bool
}

// IsDown reports whether the service should run, but has no reachable program that is listening.
func (o Overview) IsDown() bool { return o.isExpectedToRun && !o.isListening }

// DomainStatus describes a custom domain of a service.
type DomainStatus struct {
	Domain string `json:"domain"`
	Status string `json:"status"`           // a sentence that says whether the domain works
	Advice string `json:"advice,omitempty"` // what to do next, such as the DNS record to create
}

// RunnerStatus describes a runner token and the runner that uses it.
type RunnerStatus struct {
	ID      string    `json:"id"`
	Label   string    `json:"label"`
	Owner   string    `json:"owner"`             // login name of the manager who created the token
	State   string    `json:"state"`             // running, standby, failed or offline
	House   string    `json:"house,omitempty"`   // the house in which the runner is connected
	LastRan time.Time `json:"last_ran,omitzero"` // when a connected runner last ran the program
	Failure string    `json:"failure,omitempty"` // how the program of a failed runner exited

	IsListening bool `json:"listening"` // the port of the running program accepted a connection at the last check
	// LostAtHouse is set for an offline runner that has not released the lease. It names the house
	// in which that runner was running the program.
	LostAtHouse string `json:"lost_at_house,omitempty"`
}

// Console adds the host names and the live state of the runners to a Registry, for the frontends
// with which managers administer services. All fields but DescribeProgram are required.
type Console struct {
	Registry
	Hostnames     *hostnames.Manager
	OriginForHost func(host string) string
	Issuer        func() string
	// ConnectedRunners asks all boxes which runners of a service are connected to them.
	ConnectedRunners func(context.Context, ident.ShardID) []lease.RunnerStatus
	Bucket           func(ident.ShardID) lease.Bucket
	// DescribeProgram asks all boxes about a hosted service. If it is nil, overviews have no Program.
	DescribeProgram func(context.Context, Service) *ProgramOverview
}

// maxConcurrentOverviews limits the number of services about which other boxes are asked at once.
const maxConcurrentOverviews = 8

// Overviews describes the services that the user manages, or all services if user is empty or a
// keeper.
func (c Console) Overviews(ctx context.Context, user ident.AccountID) ([]Overview, error) {
	services, err := c.List()
	if err != nil {
		return nil, err
	}
	if user != "" && !c.isKeeper(user) {
		services = slices.DeleteFunc(services, func(s Service) bool { return !s.HasEditor(user) })
	}
	list := make([]Overview, len(services))
	var group errgroup.Group
	group.SetLimit(maxConcurrentOverviews)
	for i, s := range services {
		group.Go(func() (err error) {
			list[i], err = c.Overview(ctx, s)
			list[i].IsReadOnly = user != "" && !s.HasEditor(user)
			return err
		})
	}
	return list, group.Wait()
}

func (c Console) isKeeper(user ident.AccountID) bool {
	return circlestate.Read(c.sites.CircleState, func(v circlestate.View) bool { // on error, the user is no keeper
		return slices.ContainsFunc(v.Roster().ActiveBoxes(), func(b roster.Box) bool { return b.KeeperID == user })
	})
}

// Overview describes one service in the language of ctx.
func (c Console) Overview(ctx context.Context, s Service) (o Overview, _ error) {
	o = Overview{
		Name: s.Name, Issuer: c.Issuer(), Audience: s.AudienceName(), RedirectURIs: append([]string{}, s.RedirectURIs...),
		LogoutURIs: s.LogoutURIs, ClientType: s.ClientType(), HasClientSecret: s.HasClientSecret(), RemovedAt: s.DeletedAt,
	}
	o.OpenPaths = s.OpenPaths
	if names, err := c.PublicNames(); err == nil {
		o.Issuer = cmp.Or(s.Issuer(names), o.Issuer)
		o.EmailDomain = s.EmailDomain(names)
		o.NameWarnings = s.nameWarnings(i18n.FromContext(ctx), names)
		o.CanUseCurrentName = s.hasOtherIssuer(names) && names.currentHost() != ""
	}
	if hosts := c.Hostnames.HostsForSite(s.Site); len(hosts) > 0 {
		o.URL = c.OriginForHost(hosts[0])
	}
	for _, domain := range s.CustomDomains {
		status, advice := c.Hostnames.DomainState(domain).Translate(i18n.FromContext(ctx), time.Now())
		o.Domains = append(o.Domains, DomainStatus{domain, status, advice})
	}
	var describing sync.WaitGroup // an offline box must not delay the page twice
	var program *ProgramOverview
	if s.IsHosted() && s.DeletedAt.IsZero() && c.DescribeProgram != nil {
		describing.Go(func() { program = c.DescribeProgram(ctx, s) })
	}
	defer func() { describing.Wait(); o.Program = program }()
	runners, err := c.Runners(s)
	if err != nil {
		return o, err
	}
	var connected []lease.RunnerStatus
	var holder lease.RunnerStatus
	o.isExpectedToRun = len(runners) > 0 || s.IsHosted() && !s.Program.IsStopped
	if o.isExpectedToRun || s.IsHosted() { // a box may still try to save the last changes of a stopped program
		connected = c.ConnectedRunners(ctx, s.ID)
	}
	if o.isExpectedToRun {
		holder.Box, holder.RunnerID = lease.Holder(ctx, c.Bucket(s.ID))
	}
	if o.isExpectedToRun && s.IsHosted() && len(connected) == 0 { // a new program first waits for consent
		o.isExpectedToRun = !lease.WasNeverHeld(ctx, c.Bucket(s.ID))
	}
	for _, r := range connected {
		o.isListening, o.isUnsaved = o.isListening || r.IsListening, o.isUnsaved || r.IsUnsaved
	}
	err = c.sites.CircleState.ViewCircleState(func(v circlestate.View) error {
		for _, id := range s.EditorIDs {
			manager, _ := v.Account(id)
			o.Managers = append(o.Managers, manager.LoginName)
		}
		for _, r := range runners {
			o.Runners = append(o.Runners, describeRunner(v, r, connected, holder)...)
		}
		return nil
	})
	return o, err
}

// Faults returns the names of the services that are down, and of those whose data is not being
// saved. It leaves out removed services.
func (c Console) Faults(ctx context.Context) (down, unsaved []string) {
	c.DescribeProgram = nil
	list, _ := c.Overviews(ctx, "") // a service that cannot be read is not expected to run
	for _, o := range list {
		if o.RemovedAt.IsZero() && o.IsDown() {
			down = append(down, o.Name)
		}
		if o.RemovedAt.IsZero() && o.isUnsaved {
			unsaved = append(unsaved, o.Name)
		}
	}
	return down, unsaved
}

// describeRunner returns one entry for each connection that uses a token, and at least one.
func describeRunner(v circlestate.View, r Runner, connected []lease.RunnerStatus, holder lease.RunnerStatus) (list []RunnerStatus) {
	owner, _ := v.Account(r.Owner)
	status := RunnerStatus{ID: r.ID, Label: r.Label, Owner: owner.LoginName, State: "offline"}
	for _, c := range connected {
		if c.RunnerID == r.ID {
			status.State, status.House, status.LastRan, status.Failure = string(c.State), houseName(v, c.Box), c.LastRan, c.Failure
			status.IsListening = c.IsListening
			list = append(list, status)
		}
	}
	if list != nil {
		return list
	}
	if holder.RunnerID == r.ID {
		status.LostAtHouse = houseName(v, holder.Box)
	}
	return []RunnerStatus{status}
}

func houseName(v circlestate.View, id ident.BoxID) string {
	box, _ := v.Roster().Box(id)
	house, _ := v.Roster().House(box.House)
	return house.Name
}

// AddDomain gives a service the custom domain that a user has typed. The error for an invalid domain
// is an [*i18n.Error].
func (c Console) AddDomain(ctx context.Context, user ident.AccountID, name, typed string) error {
	domain, err := c.Hostnames.ParseDomain(typed)
	if err != nil {
		return err
	}
	return c.addDomain(ctx, user, name, domain)
}
