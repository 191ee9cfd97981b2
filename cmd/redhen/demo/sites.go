package demo

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"strings"
	"testing/fstest"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/site/templates"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
)

const choir = "Choir"

// publishSites has the person publish a starter for everybody, and an app for the circle.
func (d *demo) publishSites(ctx context.Context) error {
	var both errgroup.Group
	both.Go(func() error {
		pages, err := choirPages()
		if err == nil {
			err = d.publish(ctx, choir, pages)
		}
		if err == nil {
			_, err = d.boxes[0].ShowSite(ctx, choir, person, "everybody")
		}
		return err
	})
	both.Go(func() error { return d.publishApp(ctx) })
	return both.Wait()
}

func (d *demo) publishApp(ctx context.Context) error {
	if d.App == "" {
		const title = "Shopping"
		list, err := templates.Files("shopping", title, nil)
		if err != nil {
			return err
		}
		return d.publish(ctx, title, list)
	}
	app, err := zip.OpenReader(d.App)
	if err != nil {
		return fmt.Errorf("demo: the app %s: %w", d.App, err)
	}
	defer app.Close()
	return d.publish(ctx, i18n.Capital(strings.TrimSuffix(filepath.Base(d.App), filepath.Ext(d.App))), app)
}

// publish waits while the boxes are still agreeing on their level.
func (d *demo) publish(ctx context.Context, title string, files fs.FS) error {
	for {
		_, err := d.boxes[0].PublishFolder(ctx, title, person, files)
		if refused, ok := errors.AsType[*api.Error](err); !ok || refused.Sentence != space.Explain(space.ErrOldBox).String() {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// choirPages is the starter for a club, with words in the place of its placeholders.
func choirPages() (fs.FS, error) {
	club, err := templates.Files("club", "Mill Lane Choir", nil)
	if err != nil {
		return nil, err
	}
	filled := strings.NewReplacer(
		"Say here in one sentence who you are, and that new faces are welcome.", "Nine voices and one piano. There is always room for a tenth.",
		"For example", "When",
		"Put here where you meet, and how to find the door.", "We meet in the old barn. Follow the singing.",
	)
	pages := fstest.MapFS{}
	return pages, fs.WalkDir(club, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := fs.ReadFile(club, name)
		pages[name] = &fstest.MapFile{Data: []byte(filled.Replace(string(b))), Mode: 0o644}
		return err
	})
}

// readSites opens every site at a box, as the person.
func (d *demo) readSites(ctx context.Context, box int) error {
	robin, err := d.visit(ctx, box, person)
	if err != nil {
		return err
	}
	for _, s := range d.sites {
		at, _, err := robin.send(ctx, http.MethodGet, s.Path, nil)
		if err != nil {
			return err
		}
		if !strings.HasPrefix(at, s.Path) {
			return fmt.Errorf("demo: %s leads to %s at %s", s.Path, at, houseOf(box))
		}
	}
	return nil
}

// tellSites says where each site is at each house.
func (d *demo) tellSites() {
	for _, s := range d.sites {
		fmt.Fprintf(d.Out, "\nThe site %s, for %s:\n", s.Title, map[bool]string{true: "everybody", false: "who is logged in"}[s.For == "everybody"])
		for i := range d.boxes {
			fmt.Fprintf(d.Out, "%-12s %s\n", houseOf(i), strings.TrimSuffix(d.link(i), "/")+s.Path)
		}
	}
}
