package apiserver

import (
	"context"
	"net/http"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/provision/bootconfig"
	"redhen/provision/p2p"
)

// DirectoryHost uses the public directories, and finds out why boxes do not connect.
// [p2p.Host] implements it.
type DirectoryHost interface {
	status.Diagnoser
	CheckDirectories(context.Context) []p2p.DirectoryCheck
}

// DirectorySettingsStore holds the settings of the public directories.
type DirectorySettingsStore interface {
	DirectorySettings() bootconfig.Directories
	ChangeDirectorySettings(bootconfig.Directories) error
}

func (s *server) handleListDirectories(*http.Request) (any, error) {
	settings, all := s.DirectoryStore.DirectorySettings(), []api.Directory{}
	contacts := map[p2p.Directory]string{p2p.DirectoryIPFS: settings.IPFSBootstrap, p2p.DirectoryMainline: settings.MainlineBootstrap}
	for _, d := range s.DirectoryHost.DirectoryStatuses() {
		all = append(all, api.Directory{
			Name: string(d.Directory), IsEnabled: d.IsEnabled, IsInUse: d.IsInUse, IsSilent: d.IsSilent, AnsweredAt: d.AnsweredAt,
			Bootstrap: bootconfig.SplitContacts(contacts[d.Directory]),
		})
	}
	return all, nil
}

func (s *server) handleChangeDirectories(r *http.Request) (any, error) {
	var in api.DirectorySettings
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	invalid := func(reason string) error {
		return &api.Error{Code: api.CodeBadRequest, Message: "A setting is invalid (" + reason + "). Nothing was changed."}
	}
	change, problem := bootconfig.Directories(in).Normalize()
	if problem.Code != "" {
		return nil, invalid(firstboot.DescribeSettingsProblem(i18n.English(), problem))
	}
	contacts := p2p.DirectoryOptions{
		IPFSBootstrap: bootconfig.SplitContacts(change.IPFSBootstrap), MainlineBootstrap: bootconfig.SplitContacts(change.MainlineBootstrap),
	}
	if err := contacts.Validate(); err != nil {
		return nil, invalid(err.Error())
	}
	return nil, s.DirectoryStore.ChangeDirectorySettings(change)
}

func (s *server) handleCheckDirectories(r *http.Request) (any, error) {
	all := []api.DirectoryCheck{}
	for _, c := range s.DirectoryHost.CheckDirectories(r.Context()) {
		all = append(all, api.DirectoryCheck{
			Name: string(c.Directory), IsEnabled: c.IsEnabled, IsStored: c.IsStored, IsReread: c.IsReread, Took: c.Took,
			Description: status.DescribeDirectoryCheck(i18n.English(), c),
		})
	}
	return all, nil
}
