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
	"golang.org/x/term"

	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/feature/websites/siteapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/provision/text/collation"
)

// siteCommandArgs holds the arguments and flags of "redhen site" and carries the command out.
type siteCommandArgs struct {
	*app
	name, sourcePath, creatorLogin, audience string
	unlinked                                 draft.UnlinkedPolicy
	undo                                     bool
}

func (a *app) siteCommand() *cobra.Command {
	o := &siteCommandArgs{app: a}
	cmd := &cobra.Command{
		Use: "site [NAME]", Short: "List the websites, or publish a folder or a ZIP as one", Args: cobra.MaximumNArgs(1),
		Long: "List the circle's websites, or over the network only those that you can edit. With NAME and\n" +
			"--from, publish a folder, a ZIP file, an .xdc app or an export, and create the site if it does not\n" +
			"exist. A new site is visible to the circle. Hidden files such as .git are skipped. Files that start\n" +
			"with _ and to which no page refers are named. In a terminal, the command asks before it\n" +
			"publishes them.",
		RunE: func(cmd *cobra.Command, args []string) error {
			o.name = strings.Join(args, "")
			return o.run(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&o.sourcePath, "from", "", "folder, ZIP or .xdc file to publish")
	cmd.Flags().StringVar(&o.creatorLogin, "as", "", "login name of the site's editor; required for a new site if the circle has several accounts")
	cmd.Flags().StringVar(&o.audience, "for", "", "who can see the site: "+strings.Join(siteapi.AudienceNames(), ", "))
	cmd.Flags().StringVar((*string)(&o.unlinked), "unlinked", "", "private or public: what to do with files that start with _ and to which no page refers")
	cmd.Flags().BoolVar(&o.undo, "undo", false, "restore the previously published version")
	return cmd
}

func (a *siteCommandArgs) run(ctx context.Context) error {
	changesContent := a.sourcePath != "" || a.undo
	switch {
	case a.name == "" && (changesContent || a.audience != ""):
		return &usageError{errors.New("a site name is required")}
	case a.sourcePath != "" && a.undo:
		return &usageError{errors.New("specify either --from or --undo")}
	case a.audience != "" && !slices.Contains(siteapi.AudienceNames(), a.audience):
		return &usageError{fmt.Errorf("--for must be one of: %s", strings.Join(siteapi.AudienceNames(), ", "))}
	case a.unlinked != "" && (a.sourcePath == "" || a.unlinked != draft.UnlinkedPrivate && a.unlinked != draft.UnlinkedPublic):
		return &usageError{errors.New("--unlinked must be private or public, and needs --from")}
	case !changesContent && a.audience == "":
		return a.printSites(ctx)
	case !changesContent:
		return printResponse(ctx, a.app, siteapi.SetSiteAudience, siteapi.SetAudienceRequest{Site: a.name, As: a.creatorLogin, Audience: a.audience}, func(w io.Writer, site siteapi.Site) { a.printAudienceAndURL(ctx, w, site) })
	}
	result, err := a.applyChanges(ctx)
	if err != nil {
		return err
	}
	return a.printResult(result, func(w io.Writer) {
		printPublished(w, result, a.undo)
		a.printAudienceAndURL(ctx, w, result.Site)
	})
}

// applyChanges changes a website's content and its audience (who may view it). A narrower audience
// is set before the content changes and a wider one afterwards, so that nobody sees pages that were
// not meant for them.
func (a *siteCommandArgs) applyChanges(ctx context.Context) (result siteapi.PublishResult, err error) {
	if a.audience != "" {
		all, err := a.matchingSites(ctx)
		if err == nil && len(all) == 1 && slices.Index(siteapi.AudienceNames(), a.audience) < slices.Index(siteapi.AudienceNames(), all[0].Audience) {
			_, err = siteapi.SetSiteAudience.Call(ctx, a.apiClient(), siteapi.SetAudienceRequest{Site: a.name, As: a.creatorLogin, Audience: a.audience})
		}
		if err != nil {
			return result, err
		}
	}
	if a.undo {
		result, err = siteapi.UndoSitePublish.Call(ctx, a.apiClient(), siteapi.SiteRequest{Site: a.name, As: a.creatorLogin})
	} else {
		result, err = a.publishOrAsk(ctx)
	}
	if err == nil && a.audience != "" {
		result.Site, err = siteapi.SetSiteAudience.Call(ctx, a.apiClient(), siteapi.SetAudienceRequest{Site: result.Name, As: a.creatorLogin, Audience: a.audience})
	}
	return result, err
}

// publishOrAsk publishes the site. In a terminal, it asks before new unlinked files become public.
// It then sends the source a second time, which is impossible with a pipe.
func (a *siteCommandArgs) publishOrAsk(ctx context.Context) (siteapi.PublishResult, error) {
	stdin, isFile := a.stdin.(*os.File)
	source, err := os.Stat(a.sourcePath)
	if a.unlinked != "" || a.jsonOutput || !isFile || !term.IsTerminal(int(stdin.Fd())) || !isTerminal(a.stderr) || err != nil || !source.IsDir() && !source.Mode().IsRegular() {
		return a.publish(ctx, a.unlinked)
	}
	result, err := a.publish(ctx, draft.UnlinkedAsk)
	question, ok := errors.AsType[*api.Error](err)
	if !ok || question.Code != siteapi.CodeUnlinkedFiles {
		return result, err
	}
	fmt.Fprintf(sanitizingWriter{a.stderr}, "%s\nKeep them private? [Y/n] ", question.Message)
	if answer, _ := readLine(stdin); slices.Contains([]string{"n", "no"}, strings.ToLower(strings.TrimSpace(answer))) { // a read error counts as yes
		return a.publish(ctx, "")
	}
	return a.publish(ctx, draft.UnlinkedPrivate)
}

func (a *siteCommandArgs) publish(ctx context.Context, unlinked draft.UnlinkedPolicy) (siteapi.PublishResult, error) {
	file, err := os.Open(a.sourcePath)
	if err != nil {
		return siteapi.PublishResult{}, &usageError{err}
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || !info.IsDir() {
		return siteapi.PublishSite.Call(ctx, a.apiClient(), siteapi.PublishRequest{Site: a.name, As: a.creatorLogin, Unlinked: unlinked, Upload: api.Upload{Content: file}})
	}
	result, err := siteapi.PublishFolder(ctx, a.apiClient(), a.name, a.creatorLogin, unlinked, os.DirFS(a.sourcePath))
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = &api.Error{Code: api.CodeFileError, Message: fmt.Sprintf("Cannot read %s (%v). Nothing was published. Fix it or remove it from the folder, then try again.", collation.DisplayName(pathErr.Path), pathErr.Err)}
	}
	return result, err
}

// matchingSites returns the sites whose name or title matches the name argument, or all sites if no
// name was given.
func (a *siteCommandArgs) matchingSites(ctx context.Context) ([]siteapi.Site, error) {
	all, err := siteapi.ListSites.Get(ctx, a.apiClient())
	return slices.DeleteFunc(all, func(s siteapi.Site) bool {
		return a.name != "" && s.Name != a.name && !strings.EqualFold(s.Title, a.name)
	}), err
}

func (a *siteCommandArgs) printSites(ctx context.Context) error {
	all, err := a.matchingSites(ctx)
	if err != nil {
		return err
	}
	if len(all) == 0 && a.name != "" {
		return &api.Error{Code: "no-site", Message: fmt.Sprintf("Found no site %q that you can edit. Nothing was changed. Create it with --from FOLDER.", a.name)}
	}
	return a.printResult(all, func(w io.Writer) {
		if len(all) == 0 {
			fmt.Fprintln(w, "There are no sites that you can edit. Create one with redhen site NAME --from FOLDER.")
		}
		table, baseURL := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0), a.webBaseURL(ctx)
		for _, s := range all {
			fmt.Fprintf(table, "%s\t%s\tfor %s\tby %s\t%s\n", s.Name, collation.DisplayName(s.Title), describeAudience(s.Audience), strings.Join(s.EditorLogins, ", "), baseURL+s.Path)
		}
		table.Flush()
	})
}

func printPublished(w io.Writer, p siteapi.PublishResult, undo bool) {
	size := fmt.Sprintf("%s, %s", pluralize(p.FileCount, "file"), status.FormatBytes(p.Bytes))
	switch {
	case p.Unchanged:
		fmt.Fprintf(w, "%s is already up to date: %s.\n", p.Name, size)
	case undo:
		fmt.Fprintf(w, "Restored the previous version of %s: %s. Run the same command again to undo this.\n", p.Name, size)
	default:
		fmt.Fprintf(w, "Published %s: %s, stored in %s.\n", p.Name, size, pluralize(p.DurableCopyCount, "house"))
	}
	if p.RestoredVisitorRecordCount > 0 {
		fmt.Fprintf(w, "Restored visitors' data: %s.\n", pluralize(p.RestoredVisitorRecordCount, "record"))
	}
	if len(p.SkippedFiles) > 0 {
		fmt.Fprintf(w, "Skipped: %s.\n", collation.DisplayName(strings.Join(p.SkippedFiles, ", ")))
	}
	for _, warning := range p.Warnings {
		fmt.Fprintln(w, warning)
	}
	if !p.HasFrontPage && p.FileCount > 0 {
		fmt.Fprintln(w, "The site has no home page. Add a file named index.html or index.md.")
	}
}

func (a *siteCommandArgs) printAudienceAndURL(ctx context.Context, w io.Writer, s siteapi.Site) {
	fmt.Fprintf(w, "Visible to %s at %s\n", describeAudience(s.Audience), a.webBaseURL(ctx)+s.Path)
	if s.Audience == "link" {
		fmt.Fprintln(w, "Editors can find the link on the site's page in redhen.")
	}
}

func describeAudience(audience string) string {
	return map[string]string{"makers": "its editors", "circle": "the circle", "link": "anyone with the link", "everybody": "everyone"}[audience]
}
