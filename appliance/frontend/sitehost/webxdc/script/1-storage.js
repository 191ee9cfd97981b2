// What the browser keeps: the app's localStorage, and beside it, out of the app's sight, what is ours.
// In the sandbox a page has no storage: there the name of its tab holds it, which outlives a reload.

const OURS = "redhen:";
const attempt = (f, otherwise) => { try { return f(); } catch { return otherwise; } };
const lasting = attempt(() => window.localStorage);

const tabPrefix = `${OURS}${setup.site}:${setup.secret ? "" : setup.addr}:`;
const tab = !lasting && window.name.startsWith(tabPrefix) && attempt(() => JSON.parse(window.name.slice(tabPrefix.length))) || {};
let tabChanged = false;

function inTab(which) {
  const items = new Map(tab[which]);
  const save = () => {
    tab[which] = { toJSON: () => [...items] };
    if (tabChanged) return;
    tabChanged = true;
    queueMicrotask(() => { tabChanged = false; window.name = tabPrefix + JSON.stringify(tab); });
  };
  return {
    keys: () => [...items.keys()],
    get: (k) => items.get(k) ?? null,
    set: (k, v) => { items.set(k, v); save(); },
    remove: (k) => { items.delete(k); save(); },
  };
}

const local = lasting ? {
  keys: () => Array.from({ length: lasting.length }, (_, i) => lasting.key(i)),
  get: (k) => lasting.getItem(k),
  set: (k, v) => lasting.setItem(k, v),
  remove: (k) => lasting.removeItem(k),
} : inTab("local");

// A host name may have been another site's.
if ((local.get(`${OURS}site`) ?? setup.site) !== setup.site) local.keys().forEach(local.remove);
attempt(() => local.set(`${OURS}site`, setup.site));

const ours = {
  keys: (prefix) => local.keys().filter((k) => k.startsWith(OURS + prefix)).map((k) => k.slice(OURS.length)),
  get: (k) => attempt(() => JSON.parse(local.get(OURS + k)), null),
  set: (k, v) => attempt(() => { local.set(OURS + k, JSON.stringify(v)); return true; }, false),
  remove: (k) => local.remove(OURS + k),
};

function offerStorage(name, items) {
  const keys = () => items.keys().filter((k) => !k.startsWith(OURS));
  const calls = {
    get length() { return keys().length; },
    key: (i) => keys()[i] ?? null,
    getItem: (k) => items.get(String(k)),
    setItem: (k, v) => items.set(String(k), String(v)),
    removeItem: (k) => items.remove(String(k)),
    clear: () => keys().forEach(items.remove),
  };
  const item = (k) => typeof k === "string" ? items.get(k) ?? undefined : undefined;
  const storage = new Proxy(Object.create(Storage.prototype), {
    get: (_, k) => k in calls ? calls[k] : item(k),
    set: (_, k, v) => { calls.setItem(k, v); return true; },
    has: (_, k) => k in calls || item(k) !== undefined,
    deleteProperty: (_, k) => { calls.removeItem(k); return true; },
    ownKeys: keys,
    getOwnPropertyDescriptor: (_, k) => item(k) === undefined ? undefined : { value: item(k), writable: true, enumerable: true, configurable: true },
  });
  attempt(() => Object.defineProperty(window, name, { value: storage, configurable: true, enumerable: true }));
  return storage;
}

const appStorage = offerStorage("localStorage", local);

if (!lasting) {
  offerStorage("sessionStorage", inTab("session"));
  if (attempt(() => document.cookie) === undefined) Object.defineProperty(document, "cookie", { get: () => "", set() {} });
  // Another site in this tab could read its name.
  addEventListener("click", (e) => {
    const a = e.target.closest?.("a[href]");
    if (a && /^https?:/.test(a.href) && !a.href.startsWith(`${location.protocol}//${location.host}${setup.base}`)) {
      a.target = "_blank";
      a.relList.add("noopener");
    }
  }, true);
}

// Makers have taken updates away: what the app has worked out from them goes, too.
let begun = Math.max(ours.get("begun") ?? setup.begun, 0);
function beginAt(time) {
  if (time > (ours.get("begun") ?? begun)) appStorage.clear();
  begun = Math.max(begun, time);
  ours.set("begun", begun);
}
beginAt(setup.begun);

