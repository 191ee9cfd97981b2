package program

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"redhen/appliance/feature/services/compose"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// foundImage is the image of one or more containers. Its source holds nothing that must be closed.
type foundImage struct {
	image.Info
	origin string        // registry, archive or installed
	source *image.Source // nil if the service has the image already
}

// findImages finds the image of each container, and adds a problem for each that it cannot find.
func (c *ComposeChange) findImages(ctx context.Context, project *compose.Project) error {
	uses := project.Images()
	c.images = map[string]*foundImage{}
	byName := map[string]*foundImage{}
	for _, use := range uses {
		if _, wasTried := byName[use.Name]; !wasTried {
			found, err := c.findImage(ctx, use, uses)
			refusal, isExplained := errors.AsType[*i18n.Error](err)
			if err != nil && !isExplained {
				return err
			}
			if isExplained && (refusal.Code() == "registry-login" || refusal.Code() == "registry-limit") {
				c.loginRegistry = cmp.Or(c.loginRegistry, image.RegistryOf(use.Name))
			}
			addProblem(&project.Report, use.Position, err)
			byName[use.Name] = found
		}
		c.images[use.Container] = byName[use.Name]
	}
	for _, named := range c.draft.files.Images {
		if !slices.ContainsFunc(uses, func(use compose.ImageUse) bool { return isImageOf(named, use, uses) }) {
			project.AddNote(compose.Position{}, "compose.note.unused-image", "image", cmp.Or(strings.Join(named.Names, ", "), "?"))
		}
	}
	return ctx.Err()
}

// isImageOf reports whether an uploaded image is meant for a container. An image without a name fits
// only if all containers have the same.
func isImageOf(named image.Named, use compose.ImageUse, all []compose.ImageUse) bool {
	isOnlyImage := !slices.ContainsFunc(all, func(other compose.ImageUse) bool { return other.Name != use.Name })
	return named.HasName(use.Name) || len(named.Names) == 0 && isOnlyImage
}

// findImage prefers an uploaded image. Like Docker Compose, it then keeps an installed image of the
// same name, so that a change of settings does not upgrade a database.
func (c *ComposeChange) findImage(ctx context.Context, use compose.ImageUse, all []compose.ImageUse) (*foundImage, error) {
	uploaded := c.draft.files.Images
	if i := slices.IndexFunc(uploaded, func(named image.Named) bool { return isImageOf(named, use, all) }); i >= 0 {
		source, err := uploaded[i].Source(ctx)
		return newFoundImage("archive", source, err)
	}
	isLocal := use.PullPolicy == "never" || strings.HasPrefix(use.Name, "localhost/")
	installed := c.installed.Containers()
	i := slices.IndexFunc(installed, func(old circlestate.Container) bool { return old.ImageName == use.Name })
	if i >= 0 && (isLocal || !c.request.PullsImages && use.PullPolicy != "always") {
		info, err := image.Load(ctx, c.manager.store(c.current), installed[i].Image)
		return &foundImage{Info: info, origin: "installed"}, err
	}
	if isLocal {
		return nil, i18n.NewError("compose.problem.local-image", "image", use.Name)
	}
	o := image.Options{Login: c.loginFor(use, all), AllowsLocalRegistry: c.request.IsKeeper, Layers: c.base.layerCache()}
	source, err := image.Resolve(ctx, use.Name, o)
	return newFoundImage("registry", source, err)
}

func newFoundImage(origin string, source *image.Source, err error) (*foundImage, error) {
	if err != nil {
		return nil, err
	}
	return &foundImage{Info: source.Info(), origin: origin, source: source}, nil
}

// loginFor returns the user's login if it is meant for the registry of an image.
func (c *ComposeChange) loginFor(use compose.ImageUse, all []compose.ImageUse) image.Login {
	r, registry := c.request, image.RegistryOf(use.Name)
	isOnlyRegistry := !slices.ContainsFunc(all, func(other compose.ImageUse) bool { return image.RegistryOf(other.Name) != registry })
	if r.Registry == registry || r.Registry == "" && isOnlyRegistry {
		return image.Login{Name: r.RegistryLogin, Password: r.RegistryPassword}
	}
	return image.Login{}
}

func (c *ComposeChange) describeImages() map[string]compose.Image {
	described := map[string]compose.Image{}
	for container, found := range c.images {
		platform := found.Platforms[found.Architectures()[0]]
		described[container] = compose.Image{
			Digest:        found.Digest,
			Architectures: found.Architectures(),
			Ports:         platform.Ports,
			Volumes:       platform.Volumes,
			HasCommand:    len(platform.Entrypoint)+len(platform.Cmd) > 0,
		}
	}
	return described
}

// saveImages stores each new image once, and reports the progress of all together.
func (c *ComposeChange) saveImages(ctx context.Context, s service.Service, progress func(image.Progress)) error {
	var sources []*image.Source
	var saved, total int64
	for _, container := range c.plan.Program.Containers() {
		if source := c.images[container.Name].source; source != nil && !slices.Contains(sources, source) {
			sources = append(sources, source)
			total += source.TotalBytes()
		}
	}
	for _, source := range sources {
		err := source.Save(ctx, c.manager.store(s), func(p image.Progress) {
			progress(image.Progress{DoneBytes: saved + p.DoneBytes, TotalBytes: total, IsWaiting: p.IsWaiting})
		})
		if err != nil {
			return err
		}
		saved += source.TotalBytes()
	}
	return nil
}
