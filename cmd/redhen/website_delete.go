package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/websites/siteapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/text/collation"
)

func (a *siteCommandArgs) deleteCommand() *cobra.Command {
	cmd := oneArgumentCommand("delete NAME", "Delete a website; its editors can restore it for 30 days", a.deleteSite)
	cmd.Long = "Take a website offline at all its addresses. For 30 days, its editors can restore it under\n" +
		"Websites > Recently deleted. After that it is deleted permanently, with its visitors' entries."
	cmd.Flags().StringVar(&a.creatorLogin, "as", "", "`LOGIN` of the website's editor (default: its owner)")
	return a.withYesFlag(cmd)
}

func (a *siteCommandArgs) deleteSite(ctx context.Context, nameOrTitle string) error {
	site, err := a.findOneSite(ctx, nameOrTitle)
	if err != nil {
		return err
	}
	const warning = "This deletes the website %s (“%s”, by %s).\n%s"
	editors := strings.Join(site.EditorLogins, ", ")
	if err := a.confirm(fmt.Sprintf(warning, site.Name, collation.DisplayName(site.Title), editors, i18n.English().Translate("sites.end.text"))); err != nil {
		return err
	}
	err = siteapi.DeleteSite.Run(ctx, a.apiClient(), siteapi.SiteRequest{Site: site.Name, As: a.creatorLogin})
	return a.printSuccessIfOK(err, "Deleted the website %s. For 30 days, its editors can restore it under Websites > Recently deleted.", site.Name)
}

// findOneSite returns the site with the given name or, failing that, the only one with that title.
func (a *siteCommandArgs) findOneSite(ctx context.Context, nameOrTitle string) (siteapi.Site, error) {
	all, err := siteapi.ListSites.Get(ctx, a.apiClient())
	if err != nil {
		return siteapi.Site{}, err
	}
	if i := slices.IndexFunc(all, func(s siteapi.Site) bool { return s.Name == nameOrTitle }); i >= 0 {
		return all[i], nil
	}
	titled := slices.DeleteFunc(all, func(s siteapi.Site) bool { return !strings.EqualFold(s.Title, nameOrTitle) })
	if len(titled) == 1 {
		return titled[0], nil
	}
	problem := fmt.Sprintf("Found no website %q that you can edit.", nameOrTitle)
	if len(titled) > 1 {
		problem = fmt.Sprintf("Several websites have the title %q.", nameOrTitle)
	}
	return siteapi.Site{}, &api.Error{Code: "no-site", Message: problem + " Nothing was changed. Use a name from redhen website list."}
}
