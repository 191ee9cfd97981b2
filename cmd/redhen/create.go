package main

import (
	"cmp"
	"errors"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
)

func (a *app) createCommand() *cobra.Command {
	var f boxapi.CreateCircleRequest
	cmd := &cobra.Command{
		Use: "create", Aliases: []string{"found"}, Short: "Create a circle on a new box", Args: cobra.NoArgs,
		Annotations: stdinHelpAnnotation("the password"),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if err := cmp.Or(a.apiClient().Check(api.Declaration(boxapi.CreateCircle)), requireFlags(cmd, "circle", "house", "box", "keeper")); err != nil {
				return err
			}
			if f.KeeperCredentials, err = a.promptKeeper(f.KeeperCredentials.Login); err != nil {
				return err
			}
			err = boxapi.CreateCircle.Run(cmd.Context(), a.apiClient(), f)
			return a.printSuccessIfOK(err, "Created circle %s with box %s at %s. %s can now log in. Invite a second house with: redhen invite box", f.CircleName, f.BoxName, f.HouseName, f.KeeperCredentials.Login)
		},
	}
	cmd.Flags().StringVar(&f.CircleName, "circle", "", "name of the circle")
	a.addBoxIdentityFlags(cmd, &f.HouseName, &f.BoxName, &f.KeeperCredentials.Login)
	return cmd
}

// addBoxIdentityFlags adds the flags that name a new box, its house and its keeper.
func (a *app) addBoxIdentityFlags(cmd *cobra.Command, house, box, keeper *string) {
	cmd.Flags().StringVar(house, "house", "", "name of this box's house")
	cmd.Flags().StringVar(box, "box", "", "name of this box")
	cmd.Flags().StringVar(keeper, "keeper", "", "name of this box's keeper")
}

// promptKeeper builds the keeper of a new box from the name that the user typed, which may be a
// full name or a login name. It then reads the keeper's password.
func (a *app) promptKeeper(typed string) (boxapi.KeeperCredentials, error) {
	k := boxapi.KeeperCredentials{Login: account.NormalizeLoginName(typed)}
	if errors.Is(account.CheckLoginName(k.Login), account.ErrInvalidLoginName) {
		k.Login, k.FullName = account.SuggestLoginName(typed), typed
	}
	var err error
	k.Password, err = a.readPassword("Password for " + k.Login)
	return k, err
}
