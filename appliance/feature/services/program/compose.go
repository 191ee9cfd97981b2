package program

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"redhen/appliance/feature/services/compose"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// ComposeRequest asks to install or to update a program from a compose file.
type ComposeRequest struct {
	User    ident.AccountID
	Service string
	service.ComposeSettings
	// IsKeeper says that the user keeps this box, and may thus name a registry in its home network.
	IsKeeper bool
	IsUpdate bool
	Audience string // applies only to an installation
}

// ComposeChange is a request together with what it would do.
type ComposeChange struct {
	manager   *Manager
	request   ComposeRequest
	base      *Change // creates the service and commits its program
	draft     *draft
	current   service.Service     // zero if the service is to be created
	installed circlestate.Program // that of current, with the values of its secrets

	file          string
	plan          compose.Plan
	images        map[string]*foundImage // by the name of the container
	loginRegistry string
}

// PreviewCompose says what a request would do. It asks the registries, but stores nothing.
func (m *Manager) PreviewCompose(ctx context.Context, r ComposeRequest) (service.ComposePreview, error) {
	c, err := m.planCompose(ctx, r)
	if err != nil {
		return service.ComposePreview{}, err
	}
	defer m.drafts.put(c.draft)
	return c.preview(i18n.FromContext(ctx)), nil
}

// PrepareCompose is like PreviewCompose, but fails unless the change can be applied. The error then
// lists all problems.
func (m *Manager) PrepareCompose(ctx context.Context, r ComposeRequest) (*ComposeChange, error) {
	c, err := m.planCompose(ctx, r)
	if err != nil {
		return nil, err
	}
	if !c.isReady() {
		m.drafts.put(c.draft)
		return nil, i18n.Refusal("compose-refused", "compose.error.refused", "problems", c.describeObstacles)
	}
	return c, nil
}

func (c *ComposeChange) isReady() bool { return !c.plan.IsBlocked() && !c.plan.NeedsEndpoint }

// planCompose takes the request's draft, unless it fails.
func (m *Manager) planCompose(ctx context.Context, r ComposeRequest) (_ *ComposeChange, err error) {
	if err := m.cfg.Services.CheckComposeLevel(); err != nil {
		return nil, err
	}
	c := &ComposeChange{manager: m, request: r}
	c.base = &Change{manager: m, request: Request{User: r.User, Service: r.Service, IsUpdate: r.IsUpdate, Audience: r.Audience}}
	c.base.request.Image = "compose" // until the names of the images are known
	if c.current, err = c.base.checkService(); err != nil {
		return nil, err
	}
	end, err := m.beginTransfer(r.User)
	if err != nil {
		return nil, err
	}
	defer end()
	if c.draft, err = m.drafts.take(r.User, r.UploadID); err != nil {
		return nil, err
	}
	if err := c.makePlan(ctx); err != nil {
		m.drafts.put(c.draft)
		return nil, err
	}
	return c, nil
}

func (c *ComposeChange) makePlan(ctx context.Context) error {
	m, r := c.manager, c.request
	project, err := c.load()
	if err != nil {
		return err
	}
	c.file = project.File
	if !project.IsBlocked() {
		if err := c.findImages(ctx, project); err != nil {
			return err
		}
	}
	if project.IsBlocked() {
		c.plan.Report = project.Report
		return nil
	}
	statuses := m.cfg.Host.Statuses(ctx, c.current.ID)
	c.plan = project.Plan(c.describeImages(), compose.Choices{
		Web:           r.Web,
		Port:          r.Port,
		MemoryMiB:     r.MemoryMiB,
		DiskMiB:       r.DiskMiB,
		RemovesUnused: r.RemovesUnused,
		FreeMemoryMiB: mostFreeMemory(statuses),
	})
	if c.isReady() {
		old := *cmp.Or(c.current.Program, &circlestate.Program{})
		addProblem(&c.plan.Report, compose.Position{}, cmp.Or(service.CheckProgram(c.plan.Program), checkBoxes(old, c.plan.Program, statuses)))
	}
	return nil
}

// load reads the compose file, with the variables of this and of earlier requests.
func (c *ComposeChange) load() (*compose.Project, error) {
	r := c.request
	variables := map[string]string{}
	maps.Copy(variables, c.draft.variables)
	maps.Copy(variables, r.Variables)
	maps.Copy(variables, r.SecretVariables)
	if len(wire.MustMarshal(variables)) > 2*circlestate.MaxProgramSize {
		return nil, i18n.NewError("problem.hosted-size.what")
	}
	c.draft.variables = variables
	for name := range r.SecretVariables {
		if !slices.Contains(c.draft.secretNames, name) {
			c.draft.secretNames = append(c.draft.secretNames, name)
		}
	}
	o := compose.Options{
		Name:            r.Service,
		Folder:          c.draft.files.Folder,
		FormatLevel:     c.manager.formatLevel(),
		ComposeFiles:    r.Files,
		Variables:       variables,
		SecretVariables: c.draft.secretNames,
	}
	if len(r.Files) == 0 {
		o.ComposeFiles = c.draft.files.ComposeFiles()
	}
	if c.current.IsHosted() {
		installed, err := c.manager.cfg.Services.ProgramWithSecrets(c.current)
		if err != nil {
			return nil, err
		}
		c.installed = installed
		o.Installed = &installed
	}
	return compose.Load(c.draft.files, o), nil
}

func mostFreeMemory(statuses []hosting.BoxStatus) (most int) {
	for _, s := range statuses {
		if s.Problem != hosting.ProblemUnsupported {
			most = max(most, s.FreeMemoryMiB)
		}
	}
	return most
}

// Apply stores the images and the uploaded data, and changes the service. It passes the stored bytes
// of the images and their total to progress. After a failure, the service is as it was or does not
// exist, and the upload can be used again.
func (c *ComposeChange) Apply(ctx context.Context, progress func(image.Progress)) error {
	end, err := c.manager.beginTransfer(c.request.User)
	if err == nil {
		defer end()
		err = c.apply(ctx, progress)
	}
	if err != nil {
		c.manager.drafts.put(c.draft)
		return err
	}
	c.draft.files.Close()
	return nil
}

func (c *ComposeChange) apply(ctx context.Context, progress func(image.Progress)) error {
	seeds := slices.DeleteFunc(slices.Clone(c.plan.Folders), func(f compose.Folder) bool { return !c.draft.files.HasData(f) })
	// An installed program waits for its new data, or else it would start with empty folders.
	seedsLater := c.request.IsUpdate && len(seeds) > 0
	var names []string
	for _, container := range c.plan.Program.Containers() {
		names = append(names, container.ImageName)
	}
	c.base.request.Image = strings.Join(names, ", ")
	c.base.storeParts = func(ctx context.Context, s service.Service) error {
		if err := c.saveImages(ctx, s, progress); err != nil || seedsLater {
			return err
		}
		return c.seed(ctx, s, seeds)
	}
	c.base.replace = func(p *circlestate.Program) error { return c.replaceProgram(p, seedsLater) }
	if err := c.base.Apply(ctx, progress); err != nil || !seedsLater {
		return err
	}
	return c.seedAndResume(ctx, seeds)
}

// replaceProgram keeps the settings that a compose file has no say in.
func (c *ComposeChange) replaceProgram(p *circlestate.Program, stops bool) error {
	if c.request.IsUpdate && !hasSameContainers(*p, *c.current.Program) {
		return i18n.Conflict("changed", "compose.error.changed")
	}
	next := c.plan.Program.Clone()
	next.CanCrossArchitectures = p.CanCrossArchitectures
	next.SkipsHealthCheck = p.SkipsHealthCheck
	next.IsStopped = p.IsStopped || c.request.IsStopped || stops
	next.Preset = p.Preset
	next.GoBack = p.GoBack
	*p = next
	return nil
}

func hasSameContainers(a, b circlestate.Program) bool {
	return a.SecretsID == b.SecretsID && bytes.Equal(wire.MustMarshal(a.Containers()), wire.MustMarshal(b.Containers()))
}

// seed fills new data folders from the upload.
func (c *ComposeChange) seed(ctx context.Context, s service.Service, folders []compose.Folder) error {
	if len(folders) == 0 {
		return nil
	}
	if err := c.base.checkServiceAgain(s); err != nil {
		return err
	}
	r, w := io.Pipe()
	written := make(chan struct{})
	go func() { // returns at the latest when r is closed
		defer close(written)
		w.CloseWithError(c.draft.files.WriteData(w, folders))
	}()
	// The program goes into the label of the snapshot, where the values of secrets must not be.
	err := c.manager.SeedData(ctx, s, service.WithoutSecrets(c.plan.Program), r)
	r.Close()
	<-written
	return err
}

// seedAndResume finishes an update that has stopped the program. If the data cannot be stored, it
// returns to the earlier settings.
func (c *ComposeChange) seedAndResume(ctx context.Context, folders []compose.Folder) error {
	m, r := c.manager, c.request
	s, seedErr := m.lookup(r.User, r.Service)
	if seedErr == nil {
		seedErr = c.seed(ctx, s, folders)
	}
	ctx, cancel := uninterruptible(ctx)
	defer cancel()
	err := m.cfg.Services.SetProgram(ctx, r.User, r.Service, func(p *circlestate.Program) error {
		if seedErr != nil {
			*p = c.installed.Clone()
		} else {
			p.IsStopped = c.installed.IsStopped || r.IsStopped
		}
		return nil
	}, nil)
	return errors.Join(seedErr, err)
}
