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

	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/feature/websites/siteapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/provision/text/collation"
)

// siteCommandArgs holds the arguments and flags of a command for websites and carries the command out.
type siteCommandArgs struct {
	*app
	name, sourcePath, creatorLogin, audience string
	unlinked                                 draft.UnlinkedPolicy
	undo                                     bool
}

func (a *app) websiteCommand() *cobra.Command {
	o := &siteCommandArgs{app: a}
	audiences := strings.Join(siteapi.AudienceNames(), "|")
	list := o.subcommand("list [NAME]", "List the websites, or over the network those that you can edit", cobra.MaximumNArgs(1), nil)
	publish := o.subcommand("publish NAME DIR|ZIP", "Publish a folder or a ZIP file as a website", cobra.ExactArgs(2), &o.sourcePath)
	publish.Long = "Publish a folder, a ZIP file, an .xdc app or an export, and create the website if it does not exist.\n" +
		"A new website is visible to the circle. Hidden files such as .git are skipped. Files that start\n" +
		"with _ and to which no page refers are named. In a terminal, the command asks before it\n" +
		"publishes them."
	o.addPublishFlags(publish)
	audience := o.subcommand("audience NAME "+audiences, "Set who can see a website", cobra.ExactArgs(2), &o.audience)
	undo := o.subcommand("undo NAME", "Restore the previously published version of a website", cobra.ExactArgs(1), nil)
	for _, cmd := range []*cobra.Command{publish, audience, undo} {
		o.addEditorFlag(cmd)
	}
	cmd := &cobra.Command{Use: "website", Short: "Publish a folder as a website"}
	cmd.AddCommand(list, publish, audience, undo, o.deleteCommand())
	return cmd
}

// subcommand returns a command whose first argument names a website. Its second is stored in second.
func (a *siteCommandArgs) subcommand(use, short string, checkArgs cobra.PositionalArgs, second *string) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: checkArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(args, "") { // run would take it for a request to list the websites
				return &usageError{fmt.Errorf("usage: %s", cmd.UseLine())}
			}
			if len(args) > 0 {
				a.name = args[0]
			}
			a.undo = cmd.Name() == "undo"
			if second != nil {
				*second = args[1]
			}
			return a.run(cmd.Context())
		},
	}
}

func (a *siteCommandArgs) addEditorFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&a.creatorLogin, "as", "", "`LOGIN` of the website's editor; required for a new one if the circle has several accounts")
}

func (a *siteCommandArgs) addPublishFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&a.audience, "audience", "", "who can see the website: "+strings.Join(siteapi.AudienceNames(), ", "))
	cmd.Flags().StringVar((*string)(&a.unlinked), "unlinked", "", "private or public: what to do with files that start with _ and to which no page refers")
}

// oldSiteCommand returns "redhen site", which does everything that the subcommands of "website" do.
func (a *app) oldSiteCommand() *cobra.Command {
	o := &siteCommandArgs{app: a}
	cmd := &cobra.Command{
		Use: "site [NAME]", Short: "List the websites, or publish a folder or a ZIP as one", Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.name = strings.Join(args, "")
			return o.run(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&o.sourcePath, "from", "", "folder, ZIP or .xdc file to publish")
	o.addEditorFlag(cmd)
	o.addPublishFlags(cmd)
	acceptOldFlag(cmd, "for", "audience")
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
		return &usageError{fmt.Errorf("the audience must be one of: %s", strings.Join(siteapi.AudienceNames(), ", "))}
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
	source, err := os.Stat(a.sourcePath)
	if a.unlinked != "" || a.jsonOutput || !a.hasTerminalInput() || !isTerminal(a.stderr) || err != nil || !source.IsDir() && !source.Mode().IsRegular() {
		return a.publish(ctx, a.unlinked)
	}
	result, err := a.publish(ctx, draft.UnlinkedAsk)
	question, ok := errors.AsType[*api.Error](err)
	if !ok || question.Code != siteapi.CodeUnlinkedFiles {
		return result, err
	}
	fmt.Fprintf(sanitizingWriter{a.stderr}, "%s\nKeep them private? [Y/n] ", question.Message)
	if answer, _ := a.readAnswer(); slices.Contains([]string{"n", "no"}, strings.ToLower(strings.TrimSpace(answer))) { // a read error counts as yes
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
		return siteapi.PublishSite.Call(ctx, a.apiClient(), siteapi.PublishRequest{Site: a.name, As: a.creatorLogin, Unlinked: unlinked, Upload: api.Upload{Content: a.activity.count(file)}})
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
		return &api.Error{Code: "no-site", Message: fmt.Sprintf("Found no site %q that you can edit. Nothing was changed. Create it with redhen website publish.", a.name)}
	}
	return a.printResult(all, func(w io.Writer) {
		if len(all) == 0 {
			fmt.Fprintln(w, "There are no sites that you can edit. Create one with redhen website publish NAME DIR.")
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
