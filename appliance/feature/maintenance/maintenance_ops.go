package maintenance

import (
	"context"
	"strings"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/maintenance/scrub"
)

// Maintenance checks and repairs the data that this box stores.
type Maintenance struct {
	Circle *circle.Circle
	Node   MaintenanceNode
	Status ops.StatusSource
	// MarkRestored records that the box's data was restored from an old backup.
	MarkRestored func(context.Context) error
}

// Operations returns the operations of this family.
func (s Maintenance) Operations() []ops.Operation {
	return []ops.Operation{
		ops.BindStream(Scrub, s.scrub),
		ops.Bind(GetCorruptJournals, s.describeCorruptJournals),
		ops.BindAction(DiscardCorruptJournals, s.discardCorruptJournals),
		ops.BindAction(DismissStrandedWrites, s.dismissStrandedWrites),
		ops.BindAction(MarkRestored, s.markRestored),
	}
}

// MaintenanceNode maintains the data that this box stores. [raftnode.Node] implements it.
type MaintenanceNode interface {
	// Scrub rereads all stored data immediately. It calls onProgress once per second.
	Scrub(ctx context.Context, onProgress func(scrub.Status)) (scrub.PassStats, error)
	// QuarantinedJournals lists the journal files that were set aside because they are corrupt. A
	// journal holds writes that no other house has yet. [raftnode.Node.DiscardQuarantinedJournals]
	// deletes those files.
	QuarantinedJournals() []raftnode.QuarantinedJournal
	DiscardQuarantinedJournals() error
	// DismissLostBacklogs ends the warning about the waiting writes of offline or removed boxes.
	DismissLostBacklogs(spaces []ident.ShardID) error
	// DismissLostWritesOf does the same for one user's writes to the spaces of others.
	DismissLostWritesOf(author ident.AccountID) error
}

var _ MaintenanceNode = (*raftnode.Node)(nil)

func (s Maintenance) describeCorruptJournals(_ context.Context, by api.Caller, _ api.None) (CorruptJournalsInfo, error) {
	quarantined := s.Node.QuarantinedJournals()
	if len(quarantined) == 0 {
		return CorruptJournalsInfo{}, nil
	}
	keeper, _ := ops.AccountByID(s.Circle, by.Account) // without an account, no space is the caller's own
	mayName := func(id ident.ShardID) bool { return by.IsAtMachine() || keeper.ID != "" && id == keeper.PersonalSpace }
	return CorruptJournalsInfo{Count: len(quarantined), Message: rules.DescribeQuarantined(by.Translator, quarantined, mayName)}, nil
}

func (s Maintenance) discardCorruptJournals(context.Context, api.Caller, api.None) error {
	return s.Node.DiscardQuarantinedJournals()
}

func (s Maintenance) dismissStrandedWrites(ctx context.Context, by api.Caller, in StrandedWritesRequest) error {
	report, err := s.Status.FreshReport(ctx)
	if err != nil {
		return err
	}
	name := strings.ToLower(strings.TrimSpace(in.Space))
	named, found := report.SpaceByName(name)
	_, ids := report.StrandedSpacesOf(named.OwnerID)
	isAuthor := report.ContributionOf(name).HasStrandedWrites() // a personal space has its owner's name
	if !found || len(ids) == 0 && !isAuthor || !by.IsAtMachine() && named.OwnerID != by.Account {
		return i18n.Refusal(api.CodeBadRequest, "stranded.unknown", "name", name)
	}
	if err := s.Node.DismissLostWritesOf(named.OwnerID); err != nil {
		return err
	}
	return s.Node.DismissLostBacklogs(ids)
}

func (s Maintenance) scrub(_ context.Context, by api.Caller, _ api.None) (api.Job[ScrubProgress], error) {
	return func(ctx context.Context, send func(ScrubProgress)) (ScrubProgress, error) {
		last, err := s.Node.Scrub(ctx, func(st scrub.Status) {
			send(ScrubProgress{ReadBytes: st.CurrentPass.BytesRead, TotalBytes: st.TotalBytes})
		})
		if err != nil {
			return ScrubProgress{}, err
		}
		result := status.NewScrubResult(by.Translator, scrub.Status{LastPass: last}, time.Now())
		return ScrubProgress{ReadBytes: last.BytesRead, TotalBytes: last.BytesRead, Result: &result, Message: result.FullDescription(by.Translator)}, nil
	}, nil
}

func (s Maintenance) markRestored(ctx context.Context, _ api.Caller, _ api.None) error {
	return s.MarkRestored(ctx)
}
