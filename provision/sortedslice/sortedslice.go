// Package sortedslice updates large sorted slices that readers share.
package sortedslice

import "slices"

// Replace returns the elements of list without those that equal one of removed, and with those of
// added, in order. It compares only a few elements for each change, and copies the rest in blocks.
//
// list must be sorted and have no equal elements. Replace does not modify it, and returns it if there
// are no changes. It sorts removed and added in place.
func Replace[T any](list, removed, added []T, compare func(a, b T) int) []T {
	if len(removed)+len(added) == 0 {
		return list
	}
	slices.SortFunc(removed, compare)
	slices.SortFunc(added, compare)
	result := make([]T, 0, len(list)+len(added))
	copyBefore := func(target T) (isNext bool) {
		at, isNext := slices.BinarySearchFunc(list, target, compare)
		result = append(result, list[:at]...)
		list = list[at:]
		return isNext
	}
	remove := func(target T) {
		if copyBefore(target) {
			list = list[1:]
		}
	}
	for _, next := range added {
		for ; len(removed) > 0 && compare(removed[0], next) <= 0; removed = removed[1:] {
			remove(removed[0])
		}
		copyBefore(next)
		result = append(result, next)
	}
	for _, target := range removed {
		remove(target)
	}
	return append(result, list...)
}
