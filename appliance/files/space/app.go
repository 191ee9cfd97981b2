package space

// AppHasUploadedProp is a property of a space's root folder that is set once a phone app has uploaded
// a file. It is needed because the existence of an app password does not show that the app actually
// uploads anything.
const AppHasUploadedProp = "redhen:app"
