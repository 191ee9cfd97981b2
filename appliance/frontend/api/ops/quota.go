package ops

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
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
		bind(api.GetQuota, s.get),
		bind(api.SetQuota, s.set),
		bind(api.SetKeeperShare, s.setKeeperShare),
	}
}

func (s Quotas) get(ctx context.Context, by api.Caller, _ api.None) (api.BoxQuota, error) {
	report, err := s.Status.FreshReport(ctx)
	if err != nil {
		return api.BoxQuota{}, err
	}
	settings, err := s.Circle.BoxSettings()
	if err != nil {
		return api.BoxQuota{}, err
	}
	accounts, err := s.Circle.Accounts()
	w, box, names := by.Translator, report.BoxByID(s.Circle.BoxID()), account.DisplayNames(accounts)
	quota := api.BoxQuota{LimitBytes: box.QuotaBytes, BytesUsedByNonKeepers: box.OthersBytes, LimitUnconfirmed: box.QuotaUnconfirmed, Users: []api.UserQuota{}}
	quota.KeeperShare = s.Circle.KeeperShare()
	quota.Message = cmp.Or(report.DescribeBoxQuota(w, box.ID), w.Translate("room.given.all"))
	if quota.KeeperShare > circle.MinKeeperShare {
		quota.Message = strings.TrimSpace(report.DescribeBoxQuota(w, box.ID) + " " + w.Translate("room.reserved", "percent", quota.KeeperShare))
	}
	for _, a := range accounts {
		if p, known := report.Quotas.ByUser[a.ID]; known {
			userQuota := api.UserQuota{Login: a.LoginName, Name: names[a.ID], UsedBytes: p.UsedBytes, CircleLimitBytes: p.LimitBytes, Message: report.Quotas.DescribeUsage(w, a.ID)}
			if limit, bounded := settings.AccountQuotas[a.ID]; bounded {
				userQuota.BoxLimitBytes = &limit
			}
			quota.Users = append(quota.Users, userQuota)
		}
	}
	return quota, err
}

func (s Quotas) set(ctx context.Context, by api.Caller, in api.SetQuotaRequest) (api.BoxQuota, error) {
	bytes := int64(-1)
	if in.LimitBytes != nil {
		if bytes = *in.LimitBytes; bytes < 0 {
			return api.BoxQuota{}, &api.Error{Code: api.CodeBadRequest, Message: "A storage limit cannot be negative. Nothing was changed. Specify 0 or more."}
		}
	}
	var err error
	if in.Login == "" {
		err = s.Circle.UpdateBoxSettings(ctx, by.Account, func(w *circlestate.BoxSettings) { w.CircleQuota, w.IsQuotaConfirmed = max(0, bytes), true })
	} else {
		err = s.setUserQuota(ctx, by.Account, in.Login, bytes)
	}
	if err != nil {
		return api.BoxQuota{}, err
	}
	return s.get(ctx, by, api.None{})
}

func (s Quotas) setKeeperShare(ctx context.Context, by api.Caller, in api.SetKeeperShareRequest) (api.BoxQuota, error) {
	if err := s.Circle.SetKeeperShare(by.Account, in.Percent); err != nil {
		return api.BoxQuota{}, err
	}
	return s.get(ctx, by, api.None{})
}

// adviseDisk says which disk a new box needs if keeperShare percent of it are reserved.
func adviseDisk(c *circle.Circle, by api.Caller, keeperShare int) api.DiskAdvice {
	a := c.AdviseDisk(keeperShare)
	return api.DiskAdvice{DiskBytes: a.DiskBytes, BackupBytes: a.BackupBytes, Message: a.Describe(by.Translator)}
}

func (s Quotas) setUserQuota(ctx context.Context, by ident.AccountID, login string, bytes int64) error {
	user, err := s.Circle.Account(login)
	if err != nil {
		return err
	}
	report, err := s.Status.FreshReport(ctx)
	if err != nil {
		return err
	}
	if waiting := report.Quotas.DescribePendingUpdates(i18n.English()); waiting != "" {
		return &api.Error{Code: api.CodeBadRequest, Message: "Nothing was changed. " + waiting}
	}
	if err = s.Circle.SetUserQuota(ctx, by, user.ID, bytes); errors.Is(err, circle.ErrKeeperHasNoQuota) {
		return &api.Error{Code: api.CodeBadRequest, Message: "A keeper’s files have no limit on their own box. Nothing was changed. Specify another account."}
	}
	return err
}
