package ops

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Quotas manages the storage that this box gives to its users.
type Quotas struct {
	Circle *circle.Circle
	Status StatusSource
}

// Operations returns the operations of this family.
func (s Quotas) Operations() []Operation {
	return []Operation{
		Bind(boxapi.GetQuota, s.get),
		Bind(boxapi.SetQuota, s.set),
		Bind(boxapi.SetKeeperShare, s.setKeeperShare),
	}
}

func (s Quotas) get(ctx context.Context, by api.Caller, _ api.None) (boxapi.BoxQuota, error) {
	report, err := s.Status.FreshReport(ctx)
	if err != nil {
		return boxapi.BoxQuota{}, err
	}
	settings, err := s.Circle.BoxSettings()
	if err != nil {
		return boxapi.BoxQuota{}, err
	}
	accounts, err := s.Circle.Accounts()
	w, box, names := by.Translator, report.BoxByID(s.Circle.BoxID()), account.DisplayNames(accounts)
	quota := boxapi.BoxQuota{LimitBytes: box.QuotaBytes, BytesUsedByNonKeepers: box.OthersBytes, LimitUnconfirmed: box.QuotaUnconfirmed, Users: []boxapi.UserQuota{}}
	quota.KeeperShare = s.Circle.KeeperShare()
	quota.Message = cmp.Or(report.DescribeBoxQuota(w, box.ID), w.Translate("quota.given.all"))
	if quota.KeeperShare > circle.MinKeeperShare {
		quota.Message = strings.TrimSpace(report.DescribeBoxQuota(w, box.ID) + " " + w.Translate("quota.reserved", "percent", quota.KeeperShare))
	}
	for _, a := range accounts {
		if p, known := report.Quotas.ByUser[a.ID]; known {
			userQuota := boxapi.UserQuota{Login: a.LoginName, Name: names[a.ID], UsedBytes: p.UsedBytes, CircleLimitBytes: p.LimitBytes, Message: report.Quotas.DescribeUsage(w, a.ID)}
			if limit, bounded := settings.AccountQuotas[a.ID]; bounded {
				userQuota.BoxLimitBytes = &limit
			}
			quota.Users = append(quota.Users, userQuota)
		}
	}
	return quota, err
}

func (s Quotas) set(ctx context.Context, by api.Caller, in boxapi.SetQuotaRequest) (_ boxapi.BoxQuota, err error) {
	bytes := *cmp.Or(in.LimitBytes, new(int64))
	switch {
	case slices.Min(slices.AppendSeq([]int64{bytes}, maps.Values(in.UserLimits))) < 0:
		err = i18n.Refusal(api.CodeBadRequest, "quota.no.negative")
	case in.UserLimits != nil && (in.Login != "" || in.LimitBytes != nil):
		err = i18n.Refusal(api.CodeBadRequest, "quota.no.both")
	case in.UserLimits != nil:
		err = s.setUserQuotas(ctx, by, in.UserLimits, true)
	case in.Login != "":
		err = s.setUserQuotas(ctx, by, map[string]int64{in.Login: *cmp.Or(in.LimitBytes, new(noLimit))}, false)
	default:
		err = s.Circle.UpdateBoxSettings(ctx, by.Account, func(w *circlestate.BoxSettings) { w.CircleQuota, w.IsQuotaConfirmed = bytes, true })
	}
	if err != nil {
		return boxapi.BoxQuota{}, err
	}
	return s.get(ctx, by, api.None{})
}

func (s Quotas) setKeeperShare(ctx context.Context, by api.Caller, in boxapi.SetKeeperShareRequest) (boxapi.BoxQuota, error) {
	if err := s.Circle.SetKeeperShare(by.Account, in.Percent); err != nil {
		return boxapi.BoxQuota{}, err
	}
	return s.get(ctx, by, api.None{})
}

// AdviseDisk says which disk a new box needs if keeperShare percent of it are reserved.
func AdviseDisk(c *circle.Circle, by api.Caller, keeperShare int) boxapi.DiskAdvice {
	a := c.AdviseDisk(keeperShare)
	return boxapi.DiskAdvice{DiskBytes: a.DiskBytes, BackupBytes: a.BackupBytes, Message: a.Describe(by.Translator)}
}

// noLimit makes [Quotas.setUserQuotas] remove a user's limit.
const noLimit int64 = -1

// setUserQuotas stores limits, by login name, in one commit. If replaceAll is set, it removes the
// limits of all other users.
func (s Quotas) setUserQuotas(ctx context.Context, by api.Caller, limits map[string]int64, replaceAll bool) error {
	quotas := map[ident.AccountID]int64{}
	for login, bytes := range limits {
		user, err := s.Circle.Account(login)
		if err != nil {
			return err
		}
		quotas[user.ID] = bytes
	}
	report, err := s.Status.FreshReport(ctx)
	if err != nil {
		return err
	}
	if waiting := report.Quotas.DescribePendingUpdates(by.Translator); waiting != "" {
		return i18n.Refusal(api.CodeBadRequest, "quota.no.update-first", "reason", waiting)
	}
	if _, named := quotas[by.Account]; named {
		return i18n.Refusal(api.CodeBadRequest, "quota.no.keeper")
	}
	return s.Circle.UpdateBoxSettings(ctx, by.Account, func(w *circlestate.BoxSettings) {
		if replaceAll || w.AccountQuotas == nil {
			w.AccountQuotas = map[ident.AccountID]int64{}
		}
		maps.Copy(w.AccountQuotas, quotas)
		maps.DeleteFunc(w.AccountQuotas, func(_ ident.AccountID, bytes int64) bool { return bytes == noLimit })
	})
}
