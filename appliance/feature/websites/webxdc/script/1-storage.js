// Browser storage: the app's localStorage, and this script's own keys, which are hidden from the
// app. A sandboxed page has no storage, so there the data is kept in window.name, which survives a
// reload.

const INTERNAL_PREFIX = "redhen:";
const tryOr = (f, fallback) => { try { return f(); } catch { return fallback; } };
const nativeStorage = tryOr(() => window.localStorage);

const tabPrefix = `${INTERNAL_PREFIX}${setup.site}:${setup.secret ? "" : setup.addr}:`;
const tabData = !nativeStorage && window.name.startsWith(tabPrefix) && tryOr(() => JSON.parse(window.name.slice(tabPrefix.length))) || {};
let tabChanged = false;

function windowNameStore(area) {
  const items = new Map(tabData[area]);
  const save = () => {
    tabData[area] = { toJSON: () => [...items] };
    if (tabChanged) return;
    tabChanged = true;
    queueMicrotask(() => { tabChanged = false; window.name = tabPrefix + JSON.stringify(tabData); });
  };
  return {
    keys: () => [...items.keys()],
    get: (k) => items.get(k) ?? null,
    set: (k, v) => { items.set(k, v); save(); },
    remove: (k) => { items.delete(k); save(); },
  };
}

const localStore = nativeStorage ? {
  keys: () => Array.from({ length: nativeStorage.length }, (_, i) => nativeStorage.key(i)),
  get: (k) => nativeStorage.getItem(k),
  set: (k, v) => nativeStorage.setItem(k, v),
  remove: (k) => nativeStorage.removeItem(k),
} : windowNameStore("local");

// Clear the storage if this host name previously belonged to another site.
if ((localStore.get(`${INTERNAL_PREFIX}site`) ?? setup.site) !== setup.site) localStore.keys().forEach(localStore.remove);
tryOr(() => localStore.set(`${INTERNAL_PREFIX}site`, setup.site));

const internalStore = {
  keys: (prefix) => localStore.keys().filter((k) => k.startsWith(INTERNAL_PREFIX + prefix)).map((k) => k.slice(INTERNAL_PREFIX.length)),
  get: (k) => tryOr(() => JSON.parse(localStore.get(INTERNAL_PREFIX + k)), null),
  set: (k, v) => tryOr(() => { localStore.set(INTERNAL_PREFIX + k, JSON.stringify(v)); return true; }, false),
  remove: (k) => localStore.remove(INTERNAL_PREFIX + k),
};

function installStorage(name, items) {
  const keys = () => items.keys().filter((k) => !k.startsWith(INTERNAL_PREFIX));
  const methods = {
    get length() { return keys().length; },
    key: (i) => keys()[i] ?? null,
    getItem: (k) => items.get(String(k)),
    setItem: (k, v) => items.set(String(k), String(v)),
    removeItem: (k) => items.remove(String(k)),
    clear: () => keys().forEach(items.remove),
  };
  const item = (k) => typeof k === "string" ? items.get(k) ?? undefined : undefined;
  const storage = new Proxy(Object.create(Storage.prototype), {
    get: (_, k) => k in methods ? methods[k] : item(k),
    set: (_, k, v) => { methods.setItem(k, v); return true; },
    has: (_, k) => k in methods || item(k) !== undefined,
    deleteProperty: (_, k) => { methods.removeItem(k); return true; },
    ownKeys: keys,
    getOwnPropertyDescriptor: (_, k) => item(k) === undefined ? undefined : { value: item(k), writable: true, enumerable: true, configurable: true },
  });
  tryOr(() => Object.defineProperty(window, name, { value: storage, configurable: true, enumerable: true }));
  return storage;
}

const appStorage = installStorage("localStorage", localStore);

if (!nativeStorage) {
  installStorage("sessionStorage", windowNameStore("session"));
  if (tryOr(() => document.cookie) === undefined) Object.defineProperty(document, "cookie", { get: () => "", set() {} });
  // Open external links in a new tab, because another site in this tab could read window.name.
  addEventListener("click", (e) => {
    const a = e.target.closest?.("a[href]");
    if (a && /^https?:/.test(a.href) && !a.href.startsWith(`${location.protocol}//${location.host}${setup.base}`)) {
      a.target = "_blank";
      a.relList.add("noopener");
    }
  }, true);
}

// When the site's editors remove updates, the reset time increases. The app's storage is then
// cleared, because it may hold state derived from the removed updates.
let resetTime = Math.max(internalStore.get("begun") ?? setup.begun, 0);
function applyReset(time) {
  if (time > (internalStore.get("begun") ?? resetTime)) appStorage.clear();
  resetTime = Math.max(resetTime, time);
  internalStore.set("begun", resetTime);
}
applyReset(setup.begun);

