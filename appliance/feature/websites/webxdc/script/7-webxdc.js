// The public webxdc API. It omits joinRealtimeChannel, which apps must check for before calling it.

window.webxdc = {
  selfAddr: visitor.addr,
  get selfName() { nameWasRead = true; return selfName(); },
  sendUpdateInterval: setup.interval,
  sendUpdateMaxSize: setup.maxSize,
  sendUpdate, setUpdateListener, getAllUpdates, sendToChat, importFiles,
  askName, selfIsGuest: Boolean(visitor.secret), logInAt: setup.ask, // extensions to webxdc
};
