package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/appliance/public/relay"
	"redhen/appliance/public/relay/relayapi"
	"redhen/appliance/public/relay/relaycheck"
	"redhen/cmd/redhen/install"
	"redhen/provision/pair/qr"
)

// relayAdmin selects the installed relay, if there is one and the user has named no state directory.
func (a *app) relayAdmin(cmd *cobra.Command) relay.Admin {
	if _, err := os.Stat(install.RelayUnitPath); err == nil && !cmd.Flags().Changed("state") && os.Getenv("REDHEN_STATE") == "" {
		return relay.Admin{StateDir: install.RelayStateDir}
	}
	return relay.Admin{StateDir: a.stateDir}
}

// relayInvitation is the result of "redhen relay invite".
type relayInvitation struct {
	ID       string    `json:"id"`
	Link     string    `json:"link"`
	Expires  time.Time `json:"expires"`
	Uses     int       `json:"uses"`
	ForRelay bool      `json:"forRelay"`
}

func createRelayInvitation(admin relay.Admin, options relay.InviteOptions) (*relayInvitation, error) {
	inv, info, err := admin.Invite(options)
	if err != nil {
		return nil, err
	}
	return &relayInvitation{info.ID, inv.Link(), info.Expires, info.UsesLeft, info.ForRelay}, nil
}

func (inv relayInvitation) print(w io.Writer) {
	summary := describeRelayInvitation(relay.InvitationInfo{ID: inv.ID, Expires: inv.Expires, UsesLeft: inv.Uses, ForRelay: inv.ForRelay})
	if inv.ForRelay {
		fmt.Fprintf(w, "%s\nRun this on the second server, with its own host name as HOST:\n    sudo redhen install --relay --host HOST --join '%s'\n", summary, inv.Link)
		return
	}
	if code, err := qr.Encode(inv.Link); err == nil {
		fmt.Fprintln(w, code.TerminalText())
	}
	fmt.Fprintf(w, "%s\nSend this link to a keeper, who opens it at home:\n    %s\nTo test the relay first, run this on another machine: redhen relay check 'LINK'\n", summary, inv.Link)
}

func describeRelayInvitation(inv relay.InvitationInfo) string {
	invitee := fmt.Sprint(inv.UsesLeft, " circles")
	if inv.ForRelay {
		invitee = "a second relay"
	} else if inv.UsesLeft == 1 {
		invitee = "one circle"
	}
	return fmt.Sprintf("Invitation %s is valid for %s until %s.", inv.ID, invitee, inv.Expires.Local().Format("15:04 on 2 January"))
}

func (a *app) relayInviteCommand() *cobra.Command {
	var options relay.InviteOptions
	cmd := &cobra.Command{
		Use: "invite", Short: "Create a link that admits a circle to this relay, valid for 14 days", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if options.Uses < 1 || options.Uses > relay.MaxInvitationUses || options.ForRelay && options.Uses != 1 {
				return &usageError{fmt.Errorf("--uses %d: must be 1 to %d, and 1 with --relay", options.Uses, relay.MaxInvitationUses)}
			}
			inv, err := createRelayInvitation(a.relayAdmin(cmd), options)
			if err != nil {
				return explainRelayError(err)
			}
			return a.printResult(inv, inv.print)
		},
	}
	cmd.Flags().IntVar(&options.Uses, "uses", 1, "number of circles that can accept the invitation")
	cmd.Flags().BoolVar(&options.ForRelay, "relay", false, "invite a second relay instead of a circle")
	return cmd
}

func (a *app) relayListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List this relay's circles, their names and the open invitations", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			listing, err := a.relayAdmin(cmd).List()
			if err != nil {
				return explainRelayError(err)
			}
			return a.printResult(listing, func(w io.Writer) { printRelayListing(w, listing) })
		},
	}
}

func printRelayListing(w io.Writer, listing relay.Listing) {
	fmt.Fprintln(w, "Zone:  ", cmp.Or(listing.Zone, "none"))
	for _, r := range listing.Relays {
		fmt.Fprintln(w, "Relay: ", cmp.Or(r.Host, string(r.ID)), joinAddrs(r.Addrs))
	}
	for _, c := range listing.Circles {
		state := fmt.Sprintf("%q, admitted on %s", c.Name, c.Admitted.Format("2 January 2006"))
		if c.Removed {
			state = "removed"
		} else if c.Allowed {
			state = "allowed by --allow"
		}
		fmt.Fprintf(w, "Circle: %s (%s) %s\n", c.ID, state, strings.Join(c.Domains, " "))
	}
	if len(listing.Circles) == 0 {
		fmt.Fprintln(w, "No circle uses this relay yet.")
	}
	for _, inv := range listing.Invitations {
		fmt.Fprintln(w, describeRelayInvitation(inv))
	}
}

func joinAddrs(ips []netip.Addr) string {
	var texts []string
	for _, ip := range ips {
		texts = append(texts, ip.String())
	}
	return strings.Join(texts, ",")
}

func (a *app) relayRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Short: "Remove a circle, an invitation or the second relay, by its domain name or ID", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch removal, err := a.relayAdmin(cmd).Remove(args[0]); {
			case err != nil:
				return explainRelayError(err)
			case removal.Kind == "invitation":
				return a.printSuccess("Revoked invitation %s. Circles that have accepted it keep their access.", removal.ID)
			case removal.Kind == "relay":
				return a.printSuccess("Removed the second relay. Delete its NS record at your DNS provider, then uninstall it.")
			default:
				return a.printSuccess("Removed circle %s. Its names in the zone stay reserved. If there are two relays, run this command on both.", removal.ID)
			}
		},
	}
}

func (a *app) relayCheckCommand() *cobra.Command {
	var options relaycheck.Options
	cmd := &cobra.Command{
		Use: "check LINK", Short: "Test a relay's ports and DNS records from another machine, without using up the invitation", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			inv, err := parseRelayLink(args[0])
			if err != nil {
				return err
			}
			report := relaycheck.Run(cmd.Context(), inv, options)
			if err := cmd.Context().Err(); err != nil {
				return err
			}
			if err := a.printRelayCheck(report); err != nil || report.OK() {
				return err
			}
			return &api.Error{Code: "check-failed", Message: "The relay failed the check. Make the listed changes, then check again. DNS changes can take an hour to show."}
		},
	}
	cmd.Flags().StringSliceVar(&options.Resolvers, "resolver", nil, "host:port of the DNS resolvers to ask (default the system's)")
	return cmd
}

func (a *app) printRelayCheck(report relaycheck.Report) error {
	var findings []map[string]any
	for _, f := range report {
		findings = append(findings, map[string]any{"check": f.Check, "target": f.Target, "result": f.Result, "code": f.Code(), "sentence": f.Sentence(i18n.English())})
	}
	return a.printResult(map[string]any{"ok": report.OK(), "findings": findings}, func(w io.Writer) {
		for _, f := range report {
			fmt.Fprintf(w, "%-12s %s\n", strings.ReplaceAll(string(f.Result), "-", " "), f.Sentence(i18n.English()))
		}
	})
}

// explainRelayError converts an error of [relay.Admin] into a message for the operator.
func explainRelayError(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	const askAgain = " Create a new one on the first relay with redhen relay invite --relay."
	for _, known := range []struct {
		err           error
		code, message string
	}{
		{fs.ErrPermission, "not-allowed", "You have no access to the relay's state directory. Run the command with sudo."},
		{relay.ErrNotInitialized, "no-relay", "No relay was found. Run this command on the relay's server, with the relay's --state if it has one."},
		{relay.ErrNoAddress, "no-address", "The relay's public address is unknown. Install or start the relay with --public-ip or --host."},
		{relay.ErrSecondary, "second-relay", "This is a second relay. Create invitations on the first one."},
		{relay.ErrNotFound, "not-found", "No circle, invitation or second relay has that domain name or ID. Nothing was changed. See redhen relay list."},
		{relay.ErrAllowedByFlag, "allowed", "That circle needs no invitation. Take its key out of --allow, or out of " + install.RelaySettingsPath + ", and restart the relay."},
		{relay.ErrZoneChanged, "zone-changed", fmt.Sprintf("The zone cannot change, because %v. Give that zone with --zone.", err)},
		{relayapi.ErrTooManyRelays, "too-many-relays", "There is already a second relay. Remove it on the first relay with redhen relay remove."},
		{relayapi.ErrUnreachable, "unreachable", "The first relay does not answer. Find the cause with redhen relay check and the same link."},
		{relayapi.ErrInvitationUnknown, "invitation-unknown", "The first relay does not know this invitation." + askAgain},
		{relayapi.ErrInvitationExpired, "invitation-expired", "The invitation has expired." + askAgain},
		{relayapi.ErrInvitationUsed, "invitation-used", "The invitation has already been used." + askAgain},
	} {
		if errors.Is(err, known.err) {
			return &api.Error{Code: known.code, Message: known.message}
		}
	}
	return &api.Error{Code: "relay-failed", Message: fmt.Sprintf("The command failed: %v. Fix the problem, then run the command again.", err)}
}
