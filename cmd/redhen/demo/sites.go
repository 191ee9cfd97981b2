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
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/websites/siteapi"
	"redhen/appliance/feature/websites/templates"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
)

const choirSiteTitle = "Choir"

// siteExtra returns the sample websites.
func (d *demoCircle) siteExtra() extra {
	var sites []siteapi.Site
	return extra{
		add: d.publishSites,
		load: func(ctx context.Context) (err error) {
			sites, err = siteapi.ListSites.Get(ctx, d.boxes[0].Client)
			return err
		},
		verify: func(ctx context.Context, box int) (string, error) {
			return fmt.Sprintf("%d sites", len(sites)), d.verifySites(ctx, box, sites)
		},
		print: func() { d.printSiteURLs(sites) },
	}
}

// publishSites publishes two sites as the demo user: a public site made from a template, and an app
// for the circle.
func (d *demoCircle) publishSites(ctx context.Context) error {
	var group errgroup.Group
	group.Go(func() error {
		pages, err := choirSiteFiles()
		if err == nil {
			err = d.publishSite(ctx, choirSiteTitle, pages)
		}
		if err == nil {
			_, err = siteapi.SetSiteAudience.Call(ctx, d.boxes[0].Client, siteapi.SetAudienceRequest{Site: choirSiteTitle, As: demoUserLogin, Audience: "everybody"})
		}
		return err
	})
	group.Go(func() error { return d.publishApp(ctx) })
	return group.Wait()
}

func (d *demoCircle) publishApp(ctx context.Context) error {
	if d.XDCAppPath == "" {
		const title = "Shopping"
		list, err := templates.RenderFiles("shopping", title, nil)
		if err != nil {
			return err
		}
		return d.publishSite(ctx, title, list)
	}
	app, err := zip.OpenReader(d.XDCAppPath)
	if err != nil {
		return fmt.Errorf("demo: the app %s: %w", d.XDCAppPath, err)
	}
	defer app.Close()
	return d.publishSite(ctx, i18n.Capitalize(strings.TrimSuffix(filepath.Base(d.XDCAppPath), filepath.Ext(d.XDCAppPath))), app)
}

// publishSite publishes files as a website. It retries while the request is refused because the
// newly started boxes have not yet agreed on a data format version that supports websites.
func (d *demoCircle) publishSite(ctx context.Context, title string, files fs.FS) error {
	for {
		_, err := siteapi.PublishFolder(ctx, d.boxes[0].Client, title, demoUserLogin, "", files)
		if apiErr, ok := errors.AsType[*api.Error](err); !ok || apiErr.Message != space.ExplainError(space.ErrBoxOutdated).String() {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// choirSiteFiles returns the site template for a club, filled in for the demo's choir.
func choirSiteFiles() (fs.FS, error) {
	club, err := templates.Find("club")
	if err != nil {
		return nil, err
	}
	return club.Render("Mill Lane Choir", templates.Answers{
		"intro":    "Nine voices and one piano. There is always room for a tenth.",
		"meetings": "Tuesdays at 19:30",
		"place":    "We meet in the old barn. Follow the singing.",
		"joining":  "Come to any practice. You don’t need to read music.",
		"news":     "Rehearsals for the summer concert have begun",
	}, nil)
}

// verifySites opens every site at one box as the demo user.
func (d *demoCircle) verifySites(ctx context.Context, box int, sites []siteapi.Site) error {
	robin, err := d.logIn(ctx, box, demoUserLogin)
	if err != nil {
		return err
	}
	for _, s := range sites {
		finalPath, _, err := robin.sendForm(ctx, http.MethodGet, s.Path, nil)
		if err != nil {
			return err
		}
		if !strings.HasPrefix(finalPath, s.Path) {
			return fmt.Errorf("demo: %s leads to %s at %s", s.Path, finalPath, houseName(box))
		}
	}
	return nil
}

// printSiteURLs prints the URL of each site at each house.
func (d *demoCircle) printSiteURLs(sites []siteapi.Site) {
	for _, s := range sites {
		fmt.Fprintf(d.Out, "\nWebsite %s, visible to %s:\n", s.Title, map[bool]string{true: "everybody", false: "logged-in users"}[s.Audience == "everybody"])
		for i := range d.boxes {
			fmt.Fprintf(d.Out, "%-12s %s\n", houseName(i), strings.TrimSuffix(d.boxURL(i), "/")+s.Path)
		}
	}
}
