package space

// AppUploadedProp is a property of the top folder. It is there once an app has sent a file: a password that was
// made for one does not say that anything arrives.
const AppUploadedProp = "redhen:app"
