package apiserver

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

func (s *server) handleGetQuota(r *http.Request) (any, error) {
	report, err := s.Status.FreshReport(r.Context())
	if err != nil {
		return nil, err
	}
	settings, err := s.Circle.BoxSettings()
	if err != nil {
		return nil, err
	}
	accounts, err := s.Circle.Accounts()
	w, box, names := i18n.English(), report.BoxByID(s.BoxInfo().ID), account.DisplayNames(accounts)
	quota := api.BoxQuota{LimitBytes: box.QuotaBytes, BytesUsedByNonKeepers: box.OthersBytes, LimitUnconfirmed: box.QuotaUnconfirmed, Users: []api.UserQuota{}}
	quota.KeeperShare = s.Circle.KeeperShare()
	quota.Message = stringOrDefault(report.DescribeBoxQuota(w, box.ID), w.Translate("room.given.all"))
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

func (s *server) handleSetQuota(r *http.Request) (any, error) {
	var g api.SetQuotaRequest
	if err := decodeRequest(r, &g); err != nil {
		return nil, err
	}
	by, err := s.keeperAccountID()
	if err != nil {
		return nil, err
	}
	bytes := int64(-1)
	if g.LimitBytes != nil {
		if bytes = *g.LimitBytes; bytes < 0 {
			return nil, &api.Error{Code: api.CodeBadRequest, Message: "A storage limit cannot be negative. Nothing was changed. Specify 0 or more."}
		}
	}
	if g.Login == "" {
		err = s.Circle.UpdateBoxSettings(r.Context(), by, func(w *circlestate.BoxSettings) { w.CircleQuota, w.IsQuotaConfirmed = max(0, bytes), true })
	} else {
		err = s.setUserQuota(r.Context(), by, g.Login, bytes)
	}
	if err != nil {
		return nil, err
	}
	return s.handleGetQuota(r)
}

func (s *server) handleSetKeeperShare(r *http.Request) (any, error) {
	var req api.SetKeeperShareRequest
	if err := decodeRequest(r, &req); err != nil {
		return nil, err
	}
	by, err := s.keeperAccountID()
	if err == nil {
		err = s.Circle.SetKeeperShare(by, req.Percent)
	}
	if err != nil {
		return nil, err
	}
	return s.handleGetQuota(r)
}

// adviseDisk says which disk a new box needs if keeperShare percent of it are reserved.
func (s *server) adviseDisk(keeperShare int) api.DiskAdvice {
	a := s.Circle.AdviseDisk(keeperShare)
	return api.DiskAdvice{DiskBytes: a.DiskBytes, BackupBytes: a.BackupBytes, Message: a.Describe(i18n.English())}
}

func (s *server) setUserQuota(ctx context.Context, by ident.AccountID, login string, bytes int64) error {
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
