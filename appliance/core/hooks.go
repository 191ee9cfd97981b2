package core

import (
	"fmt"
	"reflect"
	"slices"
)

// listHooks are the functions and interfaces in a [Feature] that any number of features may set,
// because the box uses all of them. Every other one has a single owner.
var listHooks = []string{
	"OnUserActivity", "OnPasswordLogin", "OnBlankBoxInfo", "OnScreen", "UsesDisk", "HasUnsavedData",
	"Health.AddFacts", "Health.AddSlowFacts", "Health.AddAlertFacts",
	"Protocol.Mount", "Protocol.IsAppRequest",
	"Pages.Templates", "Pages.Settings", "Pages.Sidebar", "Pages.HasUnread", "Pages.OnHomePage",
	"Pages.RemovalNotice", "Pages.HostingNotice", "Pages.IsOriginExempt", "Pages.AppHandler",
}

// CheckHooks returns an error if a hook that has a single owner is set more than once.
func CheckHooks(features []*Feature) error {
	owners := map[string]string{}
	for _, f := range features {
		for _, hook := range f.hooks() {
			if slices.Contains(listHooks, hook) {
				continue
			}
			if owner, isTaken := owners[hook]; isTaken {
				return fmt.Errorf("the features %s and %s both set the hook %s", owner, f.Name, hook)
			}
			owners[hook] = f.Name
		}
	}
	return nil
}

// hooks returns the names of the hooks that f sets.
func (f *Feature) hooks() []string {
	names := setHooks("", reflect.ValueOf(*f))
	for _, routes := range f.Pages {
		names = append(names, setHooks("Pages.", reflect.ValueOf(routes))...)
	}
	return names
}

// setHooks returns the names of the functions and interfaces that are set in a struct and in the
// structs that it contains. It uses reflection, so that a new field cannot escape the check. Slices and
// maps are lists by their type.
func setHooks(prefix string, v reflect.Value) (names []string) {
	for i := range v.NumField() {
		name, field := prefix+v.Type().Field(i).Name, v.Field(i)
		switch field.Kind() {
		case reflect.Struct:
			names = append(names, setHooks(name+".", field)...)
		case reflect.Func, reflect.Interface, reflect.Pointer:
			if !field.IsNil() {
				names = append(names, name)
			}
		}
	}
	return names
}
