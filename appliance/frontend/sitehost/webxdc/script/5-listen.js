// Listening. Updates come in any order and some twice; each browser numbers them as they come to it.
// Which update had which serial is kept beside the app's storage, where an app keeps its last one.

const CHUNK = 500;
const all = new Map(); // by id, as they came
let listener;
let waiting; // ends the request that waits for news
let firstAll;
const caughtUp = new Promise((done) => firstAll = done);

function numbered(upTo) {
  const ids = [];
  for (let chunk; ids.length < upTo && ids.length % CHUNK === 0 && (chunk = ours.get(`serials:${ids.length / CHUNK}`))?.length;) ids.push(...chunk);
  return ids.slice(0, upTo);
}

async function setUpdateListener(callback, serial) {
  serial = Math.max(Math.floor(serial) || 0, 0);
  const mine = listener = { callback, ids: numbered(serial) };
  await listening();
  if (listener !== mine) return;
  mine.had = new Set(mine.ids);
  for (const id of all.keys()) { // where our numbers are lost, the first are those that it had
    if (mine.ids.length < serial && !mine.had.has(id)) mine.had.add(id), mine.ids.push(id);
  }
  deliver([...all.values()]);
}

function deliver(updates) {
  const to = listener;
  if (!to?.had) return;
  const fresh = updates.filter((u) => !to.had.has(u.id));
  if (fresh.length === 0) return;
  let serial = to.ids.length;
  for (const u of fresh) to.had.add(u.id), to.ids.push(u.id);
  for (let c = Math.floor(serial / CHUNK); c * CHUNK < to.ids.length; c++) {
    if (!ours.set(`serials:${c}`, to.ids.slice(c * CHUNK, (c + 1) * CHUNK))) ours.remove(`serials:${c}`);
  }
  for (const u of fresh) {
    if (listener !== to) return;
    try {
      to.callback(shown(u, ++serial, to.ids.length));
    } catch (err) {
      reportError(err);
    }
  }
}

// The last two are not of webxdc: the selfAddr of whoever sent it, and whether that was a stranger. No payload can pretend them.
const shown = (u, serial, max_serial) => ({ ...structuredClone(u.update), serial, max_serial, sender: u.by, senderIsGuest: u.by[0] === "s" });

const getAllUpdates = () => listening().then(() => [...all.values()].map((u, i) => shown(u, i + 1, all.size)));

// listening resolves when all are here that were known at the start.
function listening() {
  if (!waiting) listen();
  return caughtUp;
}

async function listen() {
  let mark = "", fresh = [], wait = false;
  for (let tries = 0; ;) {
    const quiet = wait && document.hidden; // a browser has few connections to a house, for all its tabs
    const query = `?after=${mark}&begun=${begun}${wait && !quiet ? "&wait=1" : ""}`;
    const page = await ask(address + query, 60, {}, waiting = new AbortController());
    if (page.why) {
      if (++tries > 2 || page.again !== 2) say("listen", letters.length === 0 && `${page.why} ${words.old}`, { trouble: true, buttons: [[words.retry, wake]] });
      await rest(Math.min(tries, 15));
      wait = false;
      continue;
    }
    if (tries > 0) wake();
    tries = 0;
    say("listen");
    if (page.begun > begun) { // the new page forgets: this one may still write while it ends
      if (all.size > 0 || listener?.ids.length > 0) return location.reload();
      beginAt(page.begun);
    }
    mark = page.mark;
    for (const u of page.updates) if (!all.has(u.id)) all.set(u.id, u), fresh.push(u);
    wait = !page.more;
    if (page.more) continue;
    deliver(fresh.splice(0));
    firstAll();
    if (page.pause || quiet) await rest(page.pause || 10);
  }
}
document.addEventListener("visibilitychange", () => document.hidden && waiting?.abort());

