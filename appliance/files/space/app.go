package space

// AppUploadedProp is a property of the root folder. It is set once a client app has uploaded a
// file. The existence of an app password alone does not show that the app uploads anything.
const AppUploadedProp = "redhen:app"
