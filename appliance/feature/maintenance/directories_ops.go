package maintenance

import (
	"context"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/provision/bootconfig"
	"redhen/provision/p2p"
)

// Directories manages the use of the public directories, in which boxes look up each other's addresses.
type Directories struct {
	Host  DirectoryHost
	Store DirectorySettingsStore
}

// Operations returns the operations of this family.
func (s Directories) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(ListDirectories, s.list),
		ops.BindAction(ChangeDirectories, s.change),
		ops.Bind(CheckDirectories, s.check),
		ops.BindAction(SetPublicDHT, s.setPublicDHT),
	}
}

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
	SetPublicDHTEnabled(on bool) error
}

func (s Directories) list(context.Context, api.Caller, api.None) ([]Directory, error) {
	settings, all := s.Store.DirectorySettings(), []Directory{}
	contacts := map[p2p.Directory]string{p2p.DirectoryIPFS: settings.IPFSBootstrap, p2p.DirectoryMainline: settings.MainlineBootstrap}
	for _, d := range s.Host.DirectoryStatuses() {
		all = append(all, Directory{
			Name: string(d.Directory), IsEnabled: d.IsEnabled, IsInUse: d.IsInUse, IsSilent: d.IsSilent, AnsweredAt: d.AnsweredAt,
			Bootstrap: bootconfig.SplitContacts(contacts[d.Directory]),
		})
	}
	return all, nil
}

func (s Directories) change(_ context.Context, by api.Caller, in DirectorySettings) error {
	invalid := func(reason string) error {
		return i18n.Refusal(api.CodeBadRequest, "directories.invalid", "reason", reason)
	}
	change, problem := bootconfig.Directories(in).Normalize()
	if problem.Code != "" {
		return invalid(firstboot.DescribeSettingsProblem(by.Translator, problem))
	}
	contacts := p2p.DirectoryOptions{
		IPFSBootstrap: bootconfig.SplitContacts(change.IPFSBootstrap), MainlineBootstrap: bootconfig.SplitContacts(change.MainlineBootstrap),
	}
	if err := contacts.Validate(); err != nil {
		return invalid(err.Error())
	}
	return s.Store.ChangeDirectorySettings(change)
}

func (s Directories) check(ctx context.Context, by api.Caller, _ api.None) ([]DirectoryCheck, error) {
	all := []DirectoryCheck{}
	for _, c := range s.Host.CheckDirectories(ctx) {
		all = append(all, DirectoryCheck{
			Name: string(c.Directory), IsEnabled: c.IsEnabled, IsStored: c.IsStored, IsReread: c.IsReread, Took: c.Took,
			NodeCount:   c.NodeCount,
			Description: status.DescribeDirectoryCheck(by.Translator, c),
		})
	}
	return all, nil
}

func (s Directories) setPublicDHT(_ context.Context, _ api.Caller, in api.ToggleRequest) error {
	return s.Store.SetPublicDHTEnabled(in.On)
}
