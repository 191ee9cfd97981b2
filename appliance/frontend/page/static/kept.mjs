// What was chosen to be sent, kept in the browser until it has arrived: when people go to
// another page, the next one goes on with it. Plain http has IndexedDB, too. Where a browser
// refuses it, all of this does nothing, and files live as long as their page.
const part = 4 << 20; // bytes in one record: any browser stores that much at once
const most = 1 << 30; // bytes of all files together: more is not worth a phone's room

const patience = 3 * 24 * 3600 * 1000; // the box waits as long for the rest of a file

const result = (request) => new Promise((resolve, reject) => {
  request.onsuccess = () => resolve(request.result);
  request.onerror = () => reject(request.error);
});

const opened = new Promise((resolve) => {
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

// change runs fn with both stores, and is over when all of it is on the disk.
const change = async (fn) => {
  const db = await opened;
  if (!db) throw new Error("nothing can be kept");
  const t = db.transaction(["chosen", "parts"], "readwrite");
  const over = new Promise((resolve, reject) => {
    t.oncomplete = resolve;
    t.onerror = t.onabort = () => reject(t.error);
  });
  fn(t.objectStore("chosen"), t.objectStore("parts"));
  await over;
};

const record = ({ file, files, taken, sent, request, ...rest }) => rest; // what is worth storing of an item
const partsOf = (item) => IDBKeyRange.bound([item.key, 0], [item.key, Infinity]);

// note keeps what is known of items, without their bytes.
export const note = (items) => change((chosen) => items.forEach((item) => chosen.put(record(item)))).catch(() => {});

// all returns what is noted, in the order in which it was chosen.
export const all = async () => {
  const db = await opened;
  if (!db) return [];
  const list = await result(db.transaction("chosen").objectStore("chosen").getAll()).catch(() => []);
  const old = list.filter((item) => item.order < Date.now() - patience);
  if (old.length) await forget(old);
  return list.filter((item) => !old.includes(item)).sort((a, b) => a.order - b.order);
};

// forget drops items, and their bytes.
export const forget = (items) => change((chosen, parts) => items.forEach((item) => {
  chosen.delete(item.key);
  parts.delete(partsOf(item));
})).catch(() => {});

// over keeps the outcome of an item; its bytes are not needed any more.
export const over = (item) => change((chosen, parts) => {
  chosen.put(record(item));
  parts.delete(partsOf(item));
}).catch(() => {});

// save keeps the bytes of an item, as long as there is room and it is not over; then
// item.saved is true.
let room = most;
export const save = async (item) => {
  if (item.saved || !item.file || item.size > room) return;
  room -= item.size;
  try {
    for (let n = 0; !item.saved; n++) {
      const bytes = await item.file.slice(n * part, (n + 1) * part).arrayBuffer();
      if (item.state) return;
      const last = (n + 1) * part >= item.size;
      await change((chosen, parts) => {
        parts.put(bytes, [item.key, n]);
        if (last) chosen.put(record({ ...item, saved: true }));
      });
      item.saved = last;
    }
  } catch {
    room = 0; // the browser gives no more, or the file cannot be read: whoever sends it says so
  }
};

// read returns some of the bytes of an item from an offset on. It throws when the person's
// own disk does not have them as they were chosen.
export const read = async (item, at, some = 2 * part) => {
  const end = Math.min(item.size, at + some);
  if (item.file) {
    const bytes = await item.file.slice(at, end).arrayBuffer();
    if (bytes.byteLength !== end - at) throw new Error("changed");
    return bytes;
  }
  if (at >= item.size) return new ArrayBuffer(0);
  const db = await opened;
  const bytes = await result(db.transaction("parts").objectStore("parts").get([item.key, Math.floor(at / part)]));
  return bytes.slice(at % part, at % part + some);
};
