// Receiving updates. Updates arrive in any order, and some arrive twice, so each browser assigns
// serials in its own order of arrival. The serials are stored next to the app's storage, where an
// app keeps the last serial that it processed.

const IDS_PER_CHUNK = 500;
const updatesByID = new Map(); // in order of arrival
let listener;
let pollController; // aborts the current long poll
let resolveCaughtUp;
const caughtUp = new Promise((done) => resolveCaughtUp = done);

function loadDeliveredIDs(upTo) {
  const ids = [];
  for (let chunk; ids.length < upTo && ids.length % IDS_PER_CHUNK === 0 && (chunk = internalStore.get(`serials:${ids.length / IDS_PER_CHUNK}`))?.length;) ids.push(...chunk);
  return ids.slice(0, upTo);
}

async function setUpdateListener(callback, serial) {
  serial = Math.max(Math.floor(serial) || 0, 0);
  const thisListener = listener = { callback, ids: loadDeliveredIDs(serial) };
  await ensurePolling();
  if (listener !== thisListener) return;
  thisListener.had = new Set(thisListener.ids);
  for (const id of updatesByID.keys()) { // if the stored serials are lost, assume that the app has seen the first updates
    if (thisListener.ids.length < serial && !thisListener.had.has(id)) thisListener.had.add(id), thisListener.ids.push(id);
  }
  deliver([...updatesByID.values()]);
}

function deliver(updates) {
  const target = listener;
  if (!target?.had) return;
  const newUpdates = updates.filter((u) => !target.had.has(u.id));
  if (newUpdates.length === 0) return;
  let serial = target.ids.length;
  for (const u of newUpdates) target.had.add(u.id), target.ids.push(u.id);
  for (let c = Math.floor(serial / IDS_PER_CHUNK); c * IDS_PER_CHUNK < target.ids.length; c++) {
    if (!internalStore.set(`serials:${c}`, target.ids.slice(c * IDS_PER_CHUNK, (c + 1) * IDS_PER_CHUNK))) internalStore.remove(`serials:${c}`);
  }
  for (const u of newUpdates) {
    if (listener !== target) return;
    try {
      target.callback(toAppUpdate(u, ++serial, target.ids.length));
    } catch (err) {
      reportError(err);
    }
  }
}

// The fields sender and senderIsGuest are extensions to webxdc: the sender's selfAddr, and whether
// the sender was anonymous. A payload cannot forge them.
const toAppUpdate = (u, serial, max_serial) => ({ ...structuredClone(u.update), serial, max_serial, sender: u.by, senderIsGuest: u.by[0] === "s" });

const getAllUpdates = () => ensurePolling().then(() => [...updatesByID.values()].map((u, i) => toAppUpdate(u, i + 1, updatesByID.size)));

// ensurePolling starts polling if necessary. It resolves when all updates that existed at the start
// have arrived.
function ensurePolling() {
  if (!pollController) pollUpdates();
  return caughtUp;
}

async function pollUpdates() {
  let cursor = "", newUpdates = [], wait = false;
  for (let tries = 0; ;) {
    const inBackground = wait && document.hidden; // no long poll in a hidden tab: all tabs share a few connections to the box
    const query = `?after=${cursor}&begun=${resetTime}${wait && !inBackground ? "&wait=1" : ""}`;
    const page = await requestJSON(updatesURL + query, 60, {}, pollController = new AbortController());
    if (page.why) {
      if (++tries > 2 || page.again !== 2) showNotice("listen", outbox.length === 0 && `${page.why} ${messages.old}`, { trouble: true, buttons: [[messages.retry, wakeSleepers]] });
      await sleep(Math.min(tries, 15));
      wait = false;
      continue;
    }
    if (tries > 0) wakeSleepers();
    tries = 0;
    showNotice("listen");
    if (page.begun > resetTime) { // the app was reset; clear its storage after the reload, since this page may still write while unloading
      if (updatesByID.size > 0 || listener?.ids.length > 0) return location.reload();
      applyReset(page.begun);
    }
    cursor = page.mark;
    for (const u of page.updates) if (!updatesByID.has(u.id)) updatesByID.set(u.id, u), newUpdates.push(u);
    wait = !page.more;
    if (page.more) continue;
    deliver(newUpdates.splice(0));
    resolveCaughtUp();
    if (page.pause || inBackground) await sleep(page.pause || 10);
  }
}
document.addEventListener("visibilitychange", () => document.hidden && pollController?.abort());

