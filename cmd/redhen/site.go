package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/provision/text/collation"
)

// siteOrder is what redhen site is asked to do.
type siteOrder struct {
	*app
	name, from, as, audience string
	undo                     bool
}

func (a *app) siteCommand() *cobra.Command {
	o := &siteOrder{app: a}
	cmd := &cobra.Command{
		Use: "site [NAME]", Short: "List the websites, or publish a folder or a ZIP as one", Args: cobra.MaximumNArgs(1),
		Long: "List the websites of the circle. With a name and --from, publish a folder, a ZIP, an .xdc app or an export in one step;\n" +
			"a site of that name is made if there is none. A new site is for the circle. Hidden files such as .git stay behind.",
		RunE: func(cmd *cobra.Command, args []string) error {
			o.name = strings.Join(args, "")
			return o.run(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&o.from, "from", "", "folder, ZIP or .xdc file to publish")
	cmd.Flags().StringVar(&o.as, "as", "", "login name of the maker; needed for a new site where the circle has several people")
	cmd.Flags().StringVar(&o.audience, "for", "", "who sees it: "+strings.Join(api.Audiences(), ", "))
	cmd.Flags().BoolVar(&o.undo, "undo", false, "put back what was published before")
	return cmd
}

func (o *siteOrder) run(ctx context.Context) error {
	pages := o.from != "" || o.undo
	switch {
	case o.name == "" && (pages || o.audience != ""):
		return &usageError{errors.New("name the site")}
	case o.from != "" && o.undo:
		return &usageError{errors.New("either --from or --undo")}
	case o.audience != "" && !slices.Contains(api.Audiences(), o.audience):
		return &usageError{fmt.Errorf("--for is one of: %s", strings.Join(api.Audiences(), ", "))}
	case !pages && o.audience == "":
		return o.list(ctx)
	case !pages:
		site, err := o.box().ShowSite(ctx, o.name, o.as, o.audience)
		if err != nil {
			return err
		}
		return o.show(site, func(w io.Writer) { o.printWhere(ctx, w, site) })
	}
	done, err := o.change(ctx)
	if err != nil {
		return err
	}
	return o.show(done, func(w io.Writer) {
		printPublished(w, done, o.undo)
		o.printWhere(ctx, w, done.Site)
	})
}

// change changes pages and audience in the order in which nobody sees pages that were not meant for them.
func (o *siteOrder) change(ctx context.Context) (done api.Published, err error) {
	if o.audience != "" {
		all, err := o.named(ctx)
		if err == nil && len(all) == 1 && slices.Index(api.Audiences(), o.audience) < slices.Index(api.Audiences(), all[0].For) {
			_, err = o.box().ShowSite(ctx, o.name, o.as, o.audience)
		}
		if err != nil {
			return done, err
		}
	}
	if o.undo {
		done, err = o.box().UndoSite(ctx, o.name, o.as)
	} else {
		done, err = o.publish(ctx)
	}
	if err == nil && o.audience != "" {
		done.Site, err = o.box().ShowSite(ctx, done.Name, o.as, o.audience)
	}
	return done, err
}

func (o *siteOrder) publish(ctx context.Context) (api.Published, error) {
	file, err := os.Open(o.from)
	if err != nil {
		return api.Published{}, &usageError{err}
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || !info.IsDir() {
		return o.box().PublishZip(ctx, o.name, o.as, file)
	}
	done, err := o.box().PublishFolder(ctx, o.name, o.as, os.DirFS(o.from))
	if unread, ok := errors.AsType[*fs.PathError](err); ok {
		err = &api.Error{Code: api.CodeFiles, Sentence: fmt.Sprintf("%s cannot be read (%v). Nothing was published. Mend it or take it out of the folder, then try again.", collation.Shown(unread.Path), unread.Err)}
	}
	return done, err
}

// named returns the sites that have the name or title; all when none was given.
func (o *siteOrder) named(ctx context.Context) ([]api.Site, error) {
	all, err := o.box().Sites(ctx)
	return slices.DeleteFunc(all, func(s api.Site) bool { return o.name != "" && s.Name != o.name && !strings.EqualFold(s.Title, o.name) }), err
}

func (o *siteOrder) list(ctx context.Context) error {
	all, err := o.named(ctx)
	if err != nil {
		return err
	}
	if len(all) == 0 && o.name != "" {
		return &api.Error{Code: "no-site", Sentence: fmt.Sprintf("The circle has no site %q. Nothing was changed. Make it with --from FOLDER.", o.name)}
	}
	return o.show(all, func(w io.Writer) {
		if len(all) == 0 {
			fmt.Fprintln(w, "The circle has no site yet. Make one with redhen site NAME --from FOLDER.")
		}
		table, at := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0), o.pages(ctx)
		for _, s := range all {
			fmt.Fprintf(table, "%s\t%s\tfor %s\tby %s\t%s\n", s.Name, collation.Shown(s.Title), audienceInWords(s.For), strings.Join(s.Makers, ", "), at+s.Path)
		}
		table.Flush()
	})
}

func printPublished(w io.Writer, p api.Published, undo bool) {
	has := fmt.Sprintf("%s, %s", plural(p.Files, "file"), status.Bytes(p.Bytes))
	switch {
	case p.Same:
		fmt.Fprintf(w, "%s shows this already: %s.\n", p.Name, has)
	case undo:
		fmt.Fprintf(w, "%s is as it was before: %s. The same command takes that back.\n", p.Name, has)
	default:
		fmt.Fprintf(w, "%s is published: %s, kept in %s.\n", p.Name, has, plural(p.Kept, "house"))
	}
	if p.Records > 0 {
		fmt.Fprintf(w, "What visitors had entered is back: %s.\n", plural(p.Records, "record"))
	}
	if len(p.LeftOut) > 0 {
		fmt.Fprintf(w, "Left out: %s.\n", collation.Shown(strings.Join(p.LeftOut, ", ")))
	}
	if !p.Front && p.Files > 0 {
		fmt.Fprintln(w, "It has no front page: that is a file index.html or index.md.")
	}
}

func (o *siteOrder) printWhere(ctx context.Context, w io.Writer, s api.Site) {
	fmt.Fprintf(w, "It is for %s, at %s\n", audienceInWords(s.For), o.pages(ctx)+s.Path)
	if s.For == "link" {
		fmt.Fprintln(w, "Its makers get the link on the site's page in redhen.")
	}
}

func audienceInWords(audience string) string {
	return map[string]string{"makers": "its makers", "circle": "the circle", "link": "whoever has the link", "everybody": "everybody in the world"}[audience]
}

// pages returns the address of the box's pages from this machine, empty when it has none.
func (o *siteOrder) pages(ctx context.Context) string {
	box, err := o.box().Box(ctx)
	if err != nil || box.Pages == "" {
		return ""
	}
	return strings.TrimSuffix(pageLink(box.Pages), "/")
}
