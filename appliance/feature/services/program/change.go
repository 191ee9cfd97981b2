package program

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/preset"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/settingtext"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// The limits of a program for which neither the user nor a preset names any.
const (
	defaultMemoryMiB = 256
	defaultDiskMiB   = 1024
)

var (
	errInstalled = i18n.Conflict("installed", "program.error.installed")
	errUnknown   = i18n.Refusal("not-hosted", "program.error.unknown")
)

// Request asks to install or to update a program.
type Request struct {
	User    ident.AccountID
	Service string
	service.ProgramSettings
	// Archive, if not nil, holds the image.
	Archive io.Reader
	// IsKeeper says that the user keeps this box, and may thus name a registry in its home network.
	IsKeeper bool

	IsUpdate bool
	// Preset and Audience apply only to an installation.
	Preset, Audience string
}

// Change is a request that has passed every check that is possible before anything is stored.
type Change struct {
	manager    *Manager
	request    Request
	preset     preset.Preset
	source     *image.Source // nil if the image stays
	sideImages []image.Info  // of the side containers, if the main image changes

	oldImageVolumes []string // the data folders that the replaced image declares

	// A change from a compose file sets these. The first stores its images and data, and the second
	// takes the place of edit.
	storeParts func(context.Context, service.Service) error
	replace    func(*circlestate.Program) error
}

// Prepare checks a request. It asks the registry or reads the archive, but stores nothing.
func (m *Manager) Prepare(ctx context.Context, r Request) (_ *Change, err error) {
	c := &Change{manager: m, request: r}
	current, err := c.checkService()
	if err != nil {
		return nil, err
	}
	if err := c.checkAddedFolders(ctx, current); err != nil {
		return nil, err
	}
	statuses := m.cfg.Host.Statuses(ctx, current.ID)
	// Most mistakes show without the image, so an upload is refused before it is read.
	if err := c.checkProgram(current, statuses); err != nil || c.request.Image == "" && r.Archive == nil {
		return c, err
	}
	if err := c.loadSideImages(ctx, current); err != nil {
		return nil, err
	}
	if err := c.findImage(ctx); err != nil {
		return nil, err
	}
	if err := c.checkProgram(current, statuses); err != nil {
		c.source.Close()
		return nil, err
	}
	return c, nil
}

// checkService returns the service, or the zero value if it is to be created.
func (c *Change) checkService() (current service.Service, err error) {
	m, r := c.manager, &c.request
	if r.IsUpdate {
		return m.lookup(r.User, r.Service)
	}
	current, lookupErr := m.cfg.Services.Lookup(r.User, r.Service)
	if lookupErr != nil {
		current = service.Service{}
	}
	var isKnown bool
	if c.preset, isKnown = preset.ByName(r.Preset); isKnown && r.Archive == nil {
		r.Image = cmp.Or(r.Image, c.preset.Program.ImageName)
	}
	if isKnown && lookupErr != nil { // the presets have their own login, and their apps cannot pass the circle's
		r.Audience = cmp.Or(r.Audience, service.AudiencePublic)
	}
	switch {
	case r.Preset != "" && !isKnown:
		return current, i18n.NewError("program.error.preset")
	case current.IsHosted():
		return current, errInstalled
	case m.cfg.Issuer() == "":
		return current, i18n.Conflict("no-public-name", "program.error.no-public-name")
	case r.Image == "" && r.Archive == nil:
		return current, i18n.InField("image", i18n.NewError("program.error.no-image"))
	}
	return current, m.cfg.Services.CheckInstall(r.User, r.Service, service.Change{Audience: r.Audience})
}

func (c *Change) findImage(ctx context.Context) (err error) {
	m, r := c.manager, &c.request
	end, err := m.beginTransfer(r.User)
	if err != nil {
		return err
	}
	defer end()
	o := image.Options{Login: image.Login{Name: r.RegistryLogin, Password: r.RegistryPassword}, AllowsLocalRegistry: r.IsKeeper, HasRoom: m.cfg.HasRoom}
	o.Layers = c.layerCache()
	if r.Archive != nil {
		r.Image = strings.ToValidUTF8(fmt.Sprintf("%.60s", cmp.Or(strings.Join(strings.Fields(r.Image), " "), "archive")), "?")
		c.source, err = image.Receive(ctx, r.Archive, m.cfg.TempDir, o)
	} else if r.Image, err = image.CleanReference(r.Image); err == nil {
		c.source, err = image.Resolve(ctx, r.Image, o)
	}
	return err
}

// layerCache returns where an installation keeps its layers for another attempt. An update has none,
// because the store of its service outlasts a failure.
func (c *Change) layerCache() image.LayerCache {
	if c.request.IsUpdate {
		return image.LayerCache{}
	}
	return c.manager.layerCache(string(c.request.User) + "/" + c.request.Service)
}

func (m *Manager) layerCache(owner string) image.LayerCache {
	return image.LayerCache{Dir: filepath.Join(m.cfg.TempDir, statedir.ServicesDir), Owner: owner, HasRoom: m.cfg.HasRoom}
}

// checkProgram checks the program that would result, with or without its new image.
func (c *Change) checkProgram(current service.Service, statuses []hosting.BoxStatus) error {
	old := *cmp.Or(current.Program, &circlestate.Program{})
	if c.source != nil && len(c.commonArchitectures()) == 0 {
		return i18n.Refusal("image-processor", "program.error.no-common-processor")
	}
	p := old.Clone()
	c.edit(&p)
	if c.source == nil { // the image may still supply these
		p.Image, p.Port = cmp.Or(p.Image, "sha256:"+strings.Repeat("0", 64)), cmp.Or(p.Port, 1)
	} else if platform := c.source.Info().Platforms[p.Architectures[0]]; len(hosting.CommandLine(p.Containers()[0], platform)) == 0 {
		return i18n.InField("args", i18n.NewError("program.error.no-arguments"))
	} else if p.Port == 0 {
		return i18n.InField("port", i18n.NewError("program.error.no-port"))
	}
	for name, secret := range c.request.SecretEnv {
		if _, isPlain := c.request.Env[name]; isPlain {
			return i18n.InField("secrets", i18n.NewError("program.error.twice", "name", fmt.Sprintf("%.64s", name)))
		} else if secret == "" {
			return i18n.InField("secrets", i18n.NewError("problem.hosted-secret-missing.what", "name", fmt.Sprintf("%.64s", name)))
		}
	}
	return cmp.Or(service.CheckProgram(p), c.manager.cfg.Services.CheckProgramLevel(p), checkBoxes(old, p, statuses))
}

// checkBoxes refuses a change after which the program would fit none of the boxes that can host.
// While there is no such box, the circle only stores the program.
func checkBoxes(old, p circlestate.Program, statuses []hosting.BoxStatus) error {
	var architectures []string
	mostMiB := -1
	for _, s := range statuses {
		if p.DiskMiB < old.DiskMiB && s.UsedBytes > int64(p.DiskMiB)<<20 {
			return i18n.InField("disk", i18n.Refusal("disk-too-small", "program.error.disk", "size", settingtext.FormatMiB(int(s.UsedBytes>>20)+1)))
		}
		if s.Problem == hosting.ProblemUnsupported {
			continue
		}
		architectures = append(architectures, s.Architecture)
		if p.Architectures == nil || slices.Contains(p.Architectures, s.Architecture) {
			mostMiB = max(mostMiB, s.FreeMemoryMiB)
		}
	}
	switch {
	case architectures != nil && mostMiB < 0 && p.Image != old.Image:
		return i18n.Refusal("image-processor", "program.error.processor", "image", strings.Join(p.Architectures, ", "), "boxes", architectures[0])
	case mostMiB >= 0 && p.MemoryMiB > max(mostMiB, old.MemoryMiB):
		return i18n.InField("memory", i18n.Refusal("too-little-memory", "program.error.memory", "size", settingtext.FormatMiB(p.MemoryMiB), "free", settingtext.FormatMiB(mostMiB)))
	}
	return nil
}

// edit applies the request to a program, which is zero at an installation.
func (c *Change) edit(p *circlestate.Program) {
	r := c.request
	if !r.IsUpdate {
		*p = c.preset.Program.Clone()
	}
	if c.source != nil {
		info := c.source.Info()
		p.ImageName, p.Image, p.Architectures = r.Image, info.Digest, c.commonArchitectures()
		if platform := info.Platforms[p.Architectures[0]]; !r.IsUpdate && p.Preset == "" {
			p.Port, p.Volumes = suggestPort(platform.Ports), platform.Volumes
		}
	}
	p.Port, p.MemoryMiB, p.DiskMiB = cmp.Or(r.Port, p.Port), cmp.Or(r.MemoryMiB, p.MemoryMiB, defaultMemoryMiB), cmp.Or(r.DiskMiB, p.DiskMiB, defaultDiskMiB)
	if r.Volumes != nil {
		p.Volumes = r.Volumes
	}
	c.addRequestedFolders(p)
	if r.Args != nil {
		p.Args = r.Args
	}
	if r.Entrypoint != nil {
		p.Entrypoint = r.Entrypoint
	}
	if user := r.ProgramSettings.User; user != nil {
		p.User = strings.TrimSpace(*user)
	}
	p.CanCrossArchitectures = *cmp.Or(r.CanCrossArchitectures, &p.CanCrossArchitectures)
	p.SkipsHealthCheck, p.IsStopped = *cmp.Or(r.SkipsHealthCheck, &p.SkipsHealthCheck), *cmp.Or(r.IsStopped, &p.IsStopped)
	p.Env = editVariables(p.Env, r.ProgramSettings)
}

// editVariables returns the variables sorted by name. The values of secrets are not in the list.
func editVariables(list []circlestate.Variable, s service.ProgramSettings) []circlestate.Variable {
	byName := map[string]circlestate.Variable{}
	for _, v := range list {
		if !slices.Contains(s.UnsetEnv, v.Name) {
			byName[v.Name] = v
		}
	}
	for name, value := range s.Env {
		byName[name] = circlestate.Variable{Name: name, Value: value}
	}
	for name := range s.SecretEnv {
		byName[name] = circlestate.Variable{Name: name, IsSecret: true}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b circlestate.Variable) int { return cmp.Compare(a.Name, b.Name) })
}

// suggestPort returns the exposed port that most likely serves HTTP, or zero.
func suggestPort(exposed []int) int {
	for _, usual := range []int{80, 8080, 3000, 8000} {
		if slices.Contains(exposed, usual) {
			return usual
		}
	}
	for _, port := range exposed {
		if port >= 1024 && port != 2222 && port != 8443 { // the others are SSH, mail and TLS
			return port
		}
	}
	return 0
}

// Apply stores the image and changes the service. It passes the stored bytes of the image and their
// total to progress. After a failure, the service is as it was, or does not exist if it was new. The
// layers that were downloaded stay for a day.
func (c *Change) Apply(ctx context.Context, progress func(image.Progress)) (err error) {
	m, r := c.manager, c.request
	if c.source != nil {
		defer c.source.Close()
		end, err := m.beginTransfer(r.User)
		if err != nil {
			return err
		}
		defer end()
	}
	defer func() {
		if err == nil {
			c.layerCache().Clear()
		} else {
			c.layerCache().Renew()
		}
	}()
	s, err := m.cfg.Services.Lookup(r.User, r.Service)
	if err != nil && !r.IsUpdate {
		createCtx, cancel := uninterruptible(ctx)
		defer cancel()
		if s, err = m.cfg.Services.Create(createCtx, r.User, r.Service, service.Change{Audience: r.Audience}); err == nil {
			defer m.discardUnlessHosted(ctx, r.User, s)
		}
	}
	if err == nil && c.source != nil {
		err = c.source.Save(ctx, m.store(s), progress)
	}
	if err == nil && c.storeParts != nil {
		err = c.storeParts(ctx, s)
	}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	return c.commit(ctx, s)
}

func (m *Manager) discardUnlessHosted(ctx context.Context, user ident.AccountID, s service.Service) {
	ctx, cancel := uninterruptible(ctx)
	defer cancel()
	if err := m.cfg.Services.Discard(ctx, user, s); err != nil {
		m.cfg.Logger.Warn("cannot delete the service of a failed installation", "service", s.Name, "err", err)
	}
}

// checkServiceAgain fails if another request has installed a program or replaced the service while the
// images were stored.
func (c *Change) checkServiceAgain(s service.Service) error {
	now, err := c.manager.cfg.Services.Lookup(c.request.User, c.request.Service)
	switch {
	case err != nil:
		return err
	case now.ID != s.ID:
		return errUnknown
	case now.IsHosted() && !c.request.IsUpdate:
		return errInstalled
	}
	return nil
}

func (c *Change) commit(ctx context.Context, s service.Service) error {
	m, r := c.manager, c.request
	ctx, cancel := uninterruptible(ctx)
	defer cancel()
	secrets := map[string]string{}
	for _, v := range c.preset.Program.Env {
		if v.IsSecret {
			secrets[v.Name] = rand.Text() + rand.Text()
		}
	}
	maps.Copy(secrets, r.SecretEnv)
	if err := c.checkServiceAgain(s); err != nil {
		return err
	}
	if r.Audience != "" && r.Audience != s.AudienceName() { // before the program can start
		if err := m.cfg.Services.Update(ctx, r.User, r.Service, service.Change{Audience: r.Audience}); err != nil {
			return err
		}
	}
	var isNewImage bool
	err := m.cfg.Services.SetProgram(ctx, r.User, r.Service, func(p *circlestate.Program) error {
		oldImage, oldImages := p.Image, p.Images()
		if !r.IsUpdate && oldImage != "" {
			return errInstalled
		}
		if c.replace == nil {
			c.edit(p)
		} else if err := c.replace(p); err != nil {
			return err
		}
		isNewImage = !slices.Equal(p.Images(), oldImages)
		origin, err := url.Parse(m.cfg.Origin(s))
		if i := slices.Index(p.Env, circlestate.Variable{Name: c.preset.HostVariable, Value: "${REDHEN_HOST}"}); i >= 0 && err == nil && origin.Host != "" {
			p.Env[i].Value = origin.Host
		}
		return nil
	}, secrets)
	if err == nil && isNewImage { // keepers have consented to the service, so they must learn what it runs
		m.logEvent(ctx, "program-installed", r.User, map[string]string{"service": r.Service, "image": r.Image})
	}
	return err
}
