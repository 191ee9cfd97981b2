package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/images/build/debian"
	"redhen/images/layout"
)

// pinChecker finds the outdated packages of an image. [debian.PackageStore] implements it.
type pinChecker interface {
	OutdatedPins(context.Context, layout.Board) ([]debian.OutdatedPin, error)
}

// checkPinsUpToDate returns an error if Debian has published a security update for a package that
// is in the image of one of the boards.
func checkPinsUpToDate(ctx context.Context, s pinChecker, boards []layout.Board) error {
	var lines []string
	for _, b := range boards {
		outdated, err := s.OutdatedPins(ctx, b)
		if err != nil {
			return fmt.Errorf("cannot check whether the packages in the images are up to date: %w.\nTo skip this check, add STALE=yes", err)
		}
		for _, o := range outdated {
			lines = append(lines, o.String())
		}
	}
	if len(lines) == 0 {
		return nil
	}
	slices.Sort(lines)
	return fmt.Errorf("the images contain Debian packages that have newer fixes:\n  %s\nTo release anyway, add STALE=yes. "+
		"To renew the packages, run:\n  make pins COMMIT=yes", strings.Join(slices.Compact(lines), "\n  "))
}

// pinWarningTimeout limits how long a slow or missing network delays a card.
const pinWarningTimeout = 20 * time.Second

// pinWarning returns one line if packages in a board's image are outdated or could not be checked,
// and otherwise "".
func pinWarning(ctx context.Context, s pinChecker, b layout.Board) string {
	ctx, cancel := context.WithTimeout(ctx, pinWarningTimeout)
	defer cancel()
	outdated, err := s.OutdatedPins(ctx, b)
	if err != nil {
		return "Note: Debian's security archive did not answer, so the packages in this image were not checked for updates.\n"
	}
	var names []string
	for _, o := range outdated {
		names = append(names, o.Name)
	}
	if len(names) == 0 {
		return ""
	}
	return "Warning: Debian has security updates for " + strings.Join(names, ", ") +
		". To include them, get the latest source code or run make pins, and build again.\n"
}
