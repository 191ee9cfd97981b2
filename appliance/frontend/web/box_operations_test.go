package web

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/feature/losthouse"
	"redhen/appliance/feature/maintenance"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// operationsEnv is a circle of Ada (the keeper of this box), Ben (another keeper) and Clara (a
// member). Its operations see the status report that the test sets.
type operationsEnv struct {
	*ops.Registry
	box                     *testEnv
	status                  *fixedStatus
	node                    *dismissRecorder
	ada, ben, clara, socket api.Caller
}

// fixedStatus returns one report, and a log whose only line names the reader.
type fixedStatus struct {
	ops.StatusSource
	report status.Report
}

func (s *fixedStatus) FreshReport(context.Context) (status.Report, error) { return s.report, nil }

func (s *fixedStatus) EventLogFor(reader ident.AccountID, _ *i18n.Translator, _ int) ([]eventlog.Line, error) {
	return []eventlog.Line{{DayLabel: string(reader)}}, nil
}

type noSpaces struct{ ops.SpaceProvider }

func (noSpaces) AllSpaces() ([]circlestate.Space, error) { return nil, nil }

// dismissRecorder records the spaces whose warning was dismissed.
type dismissRecorder struct {
	*fakeMaintenance
	dismissed []ident.ShardID
}

func (d *dismissRecorder) DismissLostWritesOf(ident.AccountID) error { return nil }

func (d *dismissRecorder) DismissLostBacklogs(spaces []ident.ShardID) error {
	d.dismissed = append(d.dismissed, spaces...)
	return nil
}

func newOperationsEnv(t *testing.T) *operationsEnv {
	te := newTestEnv(t)
	te.createCircle()
	te.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	caller := func(login string) api.Caller {
		acc, err := te.Account(login)
		if err != nil {
			t.Fatal(err)
		}
		return api.Caller{Account: acc.ID, Credential: api.ByPassword, Translator: i18n.English()}
	}
	if _, err := te.AddAccount(t.Context(), caller("ada").Account, circle.UserDetails{LoginName: "clara", Password: testPassword}); err != nil {
		t.Fatal(err)
	}
	e := &operationsEnv{
		box: te, status: &fixedStatus{}, node: &dismissRecorder{fakeMaintenance: te.maintenance},
		ada: caller("ada"), ben: caller("ben"), clara: caller("clara"), socket: api.Caller{Credential: api.BySocket, Translator: i18n.English()},
	}
	e.Registry = ops.NewRegistry(ops.Config{Circle: te.Circle})
	e.Add(slices.Concat(
		ops.Accounts{Circle: te.Circle, Spaces: noSpaces{}}.Operations(),
		ops.Status{Circle: te.Circle, Source: e.status}.Operations(),
		ops.Quotas{Circle: te.Circle, Status: e.status}.Operations(),
		maintenance.Maintenance{Circle: te.Circle, Node: e.node, Status: e.status}.Operations(),
	)...)
	return e
}

// A box that has lost its key runs its Circle under a temporary ID, and gives the registry its real one.
func TestRegistry_TellsOperationsTheKeeperOfTheConfiguredBox(t *testing.T) {
	e := newOperationsEnv(t)
	registry := ops.NewRegistry(ops.Config{Circle: e.box.Circle, BoxID: testBoxKey(2).BoxID()})
	registry.Add(losthouse.Takeovers{Circle: e.box.Circle, Status: e.status}.Operations()...)
	e.ada.IsBoxKeeper = true // only the registry decides that
	for by, want := range map[api.Caller]error{e.ben: nil, e.socket: nil, e.ada: ops.ErrNotBoxKeeper} {
		if _, err := losthouse.PreviewTakeover.Do(t.Context(), registry, by, losthouse.TakeoverPreviewRequest{}); !errors.Is(err, want) {
			t.Errorf("%q gets %v, want %v", by.Account, err, want)
		}
	}
}

func TestListAccounts_ShowsWhatThePagesShow(t *testing.T) {
	e := newOperationsEnv(t)
	for _, c := range []struct {
		by            api.Caller
		counts, dates string // the accounts for which the field is given
	}{
		{e.socket, "ada ben clara ", "ada ben clara "},
		{e.ada, "ada ", "ada ben clara "},
		{e.ben, "ben ", "ada ben clara "},
		{e.clara, "clara ", "clara "},
	} {
		list, err := boxapi.ListAccounts.Do(t.Context(), e, c.by, api.None{})
		var counts, dates string
		for _, a := range list {
			if a.AppPasswordCount != nil {
				counts += a.Login + " "
			}
			if !a.CreatedAt.IsZero() {
				dates += a.Login + " "
			}
		}
		if err != nil || len(list) != 3 || counts != c.counts || dates != c.dates {
			t.Errorf("%+v: %d accounts, counts of %q, dates of %q, %v", c, len(list), counts, dates, err)
		}
	}
}

func TestRemoveAccount_KeeperRemovesOnlyMembers(t *testing.T) {
	e := newOperationsEnv(t)
	for _, c := range []struct {
		by        api.Caller
		login     string
		isRemoved bool
	}{{e.ben, "ben", false}, {e.ben, "ada", false}, {e.ada, "ben", false}, {e.clara, "clara", false}, {e.ben, "clara", true}} {
		_, err := boxapi.RemoveAccount.Do(t.Context(), e, c.by, boxapi.RemoveAccountRequest{Login: c.login})
		if _, missing := e.box.Account(c.login); (err == nil) != c.isRemoved || (missing != nil) != c.isRemoved {
			t.Errorf("%+v: %v, then %v", c, err, missing)
		}
	}
}

func TestPasswords_OnlyOwnOverNetwork(t *testing.T) {
	e, ctx := newOperationsEnv(t), t.Context()
	change := boxapi.SetPasswordRequest{Login: "clara", Password: "four white geese"}
	if _, err := boxapi.SetPassword.Do(ctx, e, e.clara, change); !errors.Is(err, account.ErrWrongCredentials) {
		t.Errorf("without the old password: %v", err)
	}
	change.OldPassword = testPassword
	_, setErr := boxapi.SetPassword.Do(ctx, e, e.ada, change)
	_, listErr := boxapi.ListAppPasswords.Do(ctx, e, e.ada, boxapi.AccountRequest{Login: "clara"})
	_, addErr := boxapi.AddAppPassword.Do(ctx, e, e.ada, boxapi.AddAppPasswordRequest{Login: "clara", Label: "phone"})
	_, removeErr := boxapi.RemoveAppPassword.Do(ctx, e, e.ada, boxapi.RemoveAppPasswordRequest{Login: "clara", ID: "1"})
	for i, err := range []error{setErr, listErr, addErr, removeErr} {
		if !errors.Is(err, ops.ErrOtherUser) {
			t.Errorf("request %d of the keeper for a member: %v", i, err)
		}
	}
	if _, err := boxapi.SetPassword.Do(ctx, e, e.clara, change); err != nil {
		t.Errorf("with the old password: %v", err)
	}
}

func TestGetStatus_WholeReportOnlyForBoxKeeper(t *testing.T) {
	e := newOperationsEnv(t)
	e.status.report = status.Report{
		CircleID: "circle-key", Discovery: status.DiscoveryStatus{RentedRelays: []string{"rented-relay"}},
		Houses: []status.House{{Name: "Mill Lane", Boxes: []status.Box{{ScrubResult: &status.ScrubResult{Description: "scrub-result"}}}}},
		Spaces: []status.Space{
			{Name: "ada", MemberLogins: []string{"ada"}},
			{Name: "adas-site", MemberLogins: []string{"ada"}},
			{Name: "claras-album", MemberLogins: []string{"clara"}},
		},
		Faults: []status.Fault{
			{Code: status.CodeOverheating, Description: "keeper-fault"},
			{Code: status.CodeDiskFull, Description: "public-fault", AffectedSpaces: []string{"adas-site"}},
		},
		RemovalPetitions: []status.Petition{{BoxName: "lost-box"}},
	}
	all := []string{"Mill Lane", `"ada"`, "public-fault", "claras-album", "keeper-fault", "lost-box", "adas-site", "circle-key", "rented-relay", "scrub-result"}
	for _, c := range []struct {
		by   api.Caller
		want []string
	}{
		{e.clara, all[:4]},
		{e.ben, slices.Concat(all[:3], all[4:6])},
		{e.ada, all}, // last, to show that filtering leaves the shared report alone
		{e.socket, all},
	} {
		r, err := boxapi.GetStatus.Do(t.Context(), e, c.by, api.None{})
		text, _ := json.Marshal(r)
		got := slices.DeleteFunc(slices.Clone(all), func(s string) bool { return !strings.Contains(string(text), s) })
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("got %q, %v; want %q", got, err, c.want)
		}
	}
}

func TestListEvents_PrivateEventsNeedAccountPassword(t *testing.T) {
	e := newOperationsEnv(t)
	monitoring := e.ada
	monitoring.Credential = api.ByAppPassword
	for by, want := range map[api.Caller]ident.AccountID{e.clara: e.clara.Account, e.ada: e.ada.Account, monitoring: "", e.socket: ""} {
		if lines, err := boxapi.ListEvents.Do(t.Context(), e, by, boxapi.EventsRequest{}); err != nil || lines[0].DayLabel != string(want) {
			t.Errorf("%+v: %v, %v", by, lines, err)
		}
	}
}

func TestDismissStrandedWrites_OnlyOwnerOverNetwork(t *testing.T) {
	e := newOperationsEnv(t)
	e.status.report.Spaces = []status.Space{{ID: 7, Name: "clara", OwnerID: e.clara.Account, Backlogs: []status.Backlog{{State: status.BacklogRemoved}}}}
	for by, isAllowed := range map[api.Caller]bool{e.ada: false, e.ben: false, e.clara: true, e.socket: true} {
		e.node.dismissed = nil
		_, err := maintenance.DismissStrandedWrites.Do(t.Context(), e, by, maintenance.StrandedWritesRequest{Space: " Clara"})
		if (err == nil) != isAllowed || slices.Contains(e.node.dismissed, 7) != isAllowed {
			t.Errorf("%+v: dismissed %v, %v", by, e.node.dismissed, err)
		}
	}
}

func TestCorruptJournals_NameOnlyOwnFilesOverNetwork(t *testing.T) {
	e := newOperationsEnv(t)
	for _, login := range []string{"ada", "clara"} {
		acc, _ := e.box.Account(login)
		e.node.damagedJournals = append(e.node.damagedJournals, raftnode.QuarantinedJournal{Space: acc.PersonalSpace, LostFileNames: []string{login + ".txt"}})
	}
	for by, namesOthers := range map[api.Caller]bool{e.ada: false, e.socket: true} {
		info, err := maintenance.GetCorruptJournals.Do(t.Context(), e, by, api.None{})
		if err != nil || !strings.Contains(info.Message, "ada.txt") || strings.Contains(info.Message, "clara.txt") != namesOthers {
			t.Errorf("%+v: %q, %v", by, info.Message, err)
		}
	}
}

func TestSetQuota_OneUserOrAll(t *testing.T) {
	e := newOperationsEnv(t)
	for n := 1; n <= 2; n++ {
		e.box.node.Peer(testBoxKey(n)).MustApply(t, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
	}
	e.status.report.Quotas.ByUser = map[ident.AccountID]status.UserQuota{e.ada.Account: {}}
	type quotas = map[ident.AccountID]int64
	ben, clara := e.ben.Account, e.clara.Account
	for i, c := range []struct {
		in        boxapi.SetQuotaRequest
		isRefused bool
		want      quotas
	}{
		{boxapi.SetQuotaRequest{Login: "ben", LimitBytes: new(int64(5))}, false, quotas{ben: 5}},
		{boxapi.SetQuotaRequest{Login: "clara", LimitBytes: new(int64(0))}, false, quotas{ben: 5, clara: 0}},
		{boxapi.SetQuotaRequest{Login: "clara"}, false, quotas{ben: 5}},
		{boxapi.SetQuotaRequest{Login: "ben", LimitBytes: new(int64(-1))}, true, quotas{ben: 5}},
		{boxapi.SetQuotaRequest{UserLimits: map[string]int64{"clara": -1}}, true, quotas{ben: 5}},
		{boxapi.SetQuotaRequest{UserLimits: map[string]int64{"clara": 7, "ada": 7}}, true, quotas{ben: 5}},
		{boxapi.SetQuotaRequest{UserLimits: map[string]int64{"clara": 7, "nobody": 7}}, true, quotas{ben: 5}},
		{boxapi.SetQuotaRequest{UserLimits: map[string]int64{}, Login: "ben"}, true, quotas{ben: 5}},
		{boxapi.SetQuotaRequest{UserLimits: map[string]int64{"clara": 7}}, false, quotas{clara: 7}},
		{boxapi.SetQuotaRequest{UserLimits: map[string]int64{}}, false, nil},
	} {
		_, err := boxapi.SetQuota.Do(t.Context(), e, e.ada, c.in)
		if settings, _ := e.box.BoxSettings(); (err != nil) != c.isRefused || !maps.Equal(settings.AccountQuotas, c.want) {
			t.Errorf("step %d: %v, %v; want %v", i, settings.AccountQuotas, err, c.want)
		}
	}
}
