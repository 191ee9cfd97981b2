// Stores pending uploads in IndexedDB until the box has them, so that the next page can resume them
// after a navigation. IndexedDB also works over plain HTTP. If the browser denies access to it,
// nothing is stored, and uploads last only as long as their page.
const partBytes = 4 << 20; // bytes per record; every browser can store a value of this size
const maxStoredBytes = 1 << 30; // limit for all files together, to spare a phone's storage

const maxAgeMs = 3 * 24 * 3600 * 1000; // as long as the box keeps an incomplete upload

const requestResult = (request) => new Promise((resolve, reject) => {
  request.onsuccess = () => resolve(request.result);
  request.onerror = () => reject(request.error);
});

const database = new Promise((resolve) => {
  try {
    const request = indexedDB.open("redhen", 1);
    request.onupgradeneeded = () => {
      request.result.createObjectStore("chosen", { keyPath: "key" });
      request.result.createObjectStore("parts");
    };
    request.onsuccess = () => resolve(request.result);
    request.onerror = request.onblocked = () => resolve(null);
  } catch { resolve(null); }
});

// runTransaction calls fn with both object stores, and resolves when the transaction has committed.
const runTransaction = async (fn) => {
  const db = await database;
  if (!db) throw new Error("nothing can be kept");
  const t = db.transaction(["chosen", "parts"], "readwrite");
  const committed = new Promise((resolve, reject) => {
    t.oncomplete = resolve;
    t.onerror = t.onabort = () => reject(t.error);
  });
  fn(t.objectStore("chosen"), t.objectStore("parts"));
  await committed;
};

const toRecord = ({ file, files, taken, sent, request, ...rest }) => rest; // drops the fields that are not stored
const partKeyRange = (item) => IDBKeyRange.bound([item.key, 0], [item.key, Infinity]);

// saveMetadata stores items without their content.
export const saveMetadata = (items) => runTransaction((itemStore) => items.forEach((item) => itemStore.put(toRecord(item)))).catch(() => {});

// loadItems returns the stored items in the order in which they were selected. It deletes expired
// ones.
export const loadItems = async () => {
  const db = await database;
  if (!db) return [];
  const list = await requestResult(db.transaction("chosen").objectStore("chosen").getAll()).catch(() => []);
  const expired = list.filter((item) => item.order < Date.now() - maxAgeMs);
  if (expired.length) await deleteItems(expired);
  return list.filter((item) => !expired.includes(item)).sort((a, b) => a.order - b.order);
};

// deleteItems deletes items and their content.
export const deleteItems = (items) => runTransaction((itemStore, partStore) => items.forEach((item) => {
  itemStore.delete(item.key);
  partStore.delete(partKeyRange(item));
})).catch(() => {});

let freeBytes = maxStoredBytes;
const counted = new WeakSet(); // the items whose size has been subtracted from freeBytes
export let lastSaveTime = 0; // when a part of a file was last stored

// mayFit reports whether the limit leaves room for the content of all items.
export const mayFit = (items) => items.reduce((sum, item) => sum + (counted.has(item) ? 0 : item.size), 0) <= freeBytes;

// readFromDisk returns a range of an item's content. Opening each file of a bundle is the slowest
// step of its upload, so storing and sending share one read. A bundle always fits into one part.
const bundleReads = new WeakMap(); // the content of the bundles that are neither stored nor finished
const readFromDisk = async (item, start, end) => {
  if (!item.members) return item.file.slice(start, end).arrayBuffer();
  if (!bundleReads.has(item)) bundleReads.set(item, item.file.arrayBuffer());
  return (await bundleReads.get(item)).slice(start, end);
};

// saveOutcome stores the result of a finished item and deletes its content.
export const saveOutcome = (item) => {
  bundleReads.delete(item);
  return runTransaction((itemStore, partStore) => {
    if (counted.delete(item)) freeBytes += item.size;
    itemStore.put(toRecord(item));
    partStore.delete(partKeyRange(item));
  }).catch(() => {});
};

// saveContent stores the content of an item and then sets item.saved. It gives up if there is not
// enough space or if the upload finishes first.
export const saveContent = async (item) => {
  if (item.saved || !item.file || counted.has(item) || item.size > freeBytes) return;
  freeBytes -= item.size;
  counted.add(item);
  try {
    for (let n = 0; !item.saved; n++) {
      const bytes = await readFromDisk(item, n * partBytes, (n + 1) * partBytes);
      if (item.state) return;
      const isLast = (n + 1) * partBytes >= item.size;
      await runTransaction((itemStore, partStore) => {
        partStore.put(bytes, [item.key, n]);
        if (isLast) itemStore.put(toRecord({ ...item, saved: true }));
      });
      item.saved = isLast;
      bundleReads.delete(item);
      lastSaveTime = Date.now();
    }
  } catch {
    freeBytes = 0; // the storage is full or the file is unreadable; the upload itself reports the latter
  }
};

// readContent returns up to maxBytes of an item's content, starting at offset. It throws if the
// file has changed or disappeared on the user's disk since it was selected.
export const readContent = async (item, offset, maxBytes = 2 * partBytes) => {
  const end = Math.min(item.size, offset + maxBytes);
  if (item.file && !(item.members && item.saved)) {
    const bytes = await readFromDisk(item, offset, end);
    if (bytes.byteLength !== end - offset) throw new Error("changed");
    return bytes;
  }
  if (offset >= item.size) return new ArrayBuffer(0);
  const db = await database;
  const bytes = await requestResult(db.transaction("parts").objectStore("parts").get([item.key, Math.floor(offset / partBytes)]));
  return bytes.slice(offset % partBytes, offset % partBytes + maxBytes);
};
