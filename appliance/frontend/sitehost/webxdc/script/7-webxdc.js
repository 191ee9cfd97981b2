// The interface. It has no joinRealtimeChannel, for which apps are told to look before they call it.

window.webxdc = {
  selfAddr: me.addr,
  get selfName() { nameWasRead = true; return selfName(); },
  sendUpdateInterval: setup.interval,
  sendUpdateMaxSize: setup.maxSize,
  sendUpdate, setUpdateListener, getAllUpdates, sendToChat, importFiles,
  askName, selfIsGuest: Boolean(me.secret), logInAt: setup.ask, // not of webxdc
};
