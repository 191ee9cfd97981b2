// Sending files. It begins when they are chosen or dropped, and goes in pieces: when the
// line breaks, or the phone sleeps, each goes on where it was. It goes on, too, when people
// look at other pages: see kept.mjs. Small files go many at once: see bundle.mjs. Without scripts
// the same form sends everything at once.
import * as kept from "./kept.mjs";
import { bundled, filesOf, joined, rest } from "./bundle.mjs";
import { chosen, dropped } from "./chosen.mjs";

const template = document.getElementById("sending");
const panel = template.content.firstElementChild; // it is on the page while there is something to say
const [line, bar, stop, show] = ["p", "progress", "button.stop", "button.show"].map((name) => panel.querySelector(name));
const words = panel.dataset;
const form = document.querySelector("form.upload");
const guests = document.body.dataset.uploads; // they have their own, and each of their files is judged by itself
const uploads = guests ?? "/uploads";
const patience = 8000;
const items = []; // of this page: { key, batch, order, who, begin, done, dir, name, size, modified, [file], [saved], [members], [state, id, why] }

let gone = false; // the page is left
let leaving = 0; // links that wait until what they would lose is kept
const ask = (method, url, body, progress, request = new XMLHttpRequest()) => new Promise((resolve, reject) => {
  const broken = () => reject({ again: true, broken: true });
  let watch;
  const heard = () => { // a phone that slept may wait for ever for an answer
    clearTimeout(watch);
    watch = setTimeout(() => request.abort(), 90000);
  };
  request.upload.onprogress = (event) => { heard(); progress?.(event.loaded); };
  request.onloadend = () => clearTimeout(watch);
  request.onload = () => {
    let answer;
    try { answer = JSON.parse(request.responseText); } catch { return location.reload(); } // logged out
    request.status < 300 ? resolve(answer) : reject(answer);
  };
  request.onerror = request.onabort = broken;
  request.open(method, url);
  if (body) request.setRequestHeader("Content-Type", "application/octet-stream");
  request.send(body);
  heard();
});

// pause ends early when the phone wakes up, or has a line again.
const pause = (ms) => new Promise((resolve) => {
  const end = () => {
    clearTimeout(timer);
    document.removeEventListener("visibilitychange", end);
    removeEventListener("online", end);
    resolve();
  };
  const timer = setTimeout(end, ms);
  document.addEventListener("visibilitychange", end);
  addEventListener("online", end);
});

const open = () => items.filter((item) => !item.state);
const encode = (name) => encodeURIComponent(name.toWellFormed?.() ?? name);

// insist asks until there is an answer.
const insist = async (fn) => {
  for (let tries = 0; ; tries++) {
    try {
      return await fn(() => { tries = 0; });
    } catch (why) {
      if (!why.again) throw why;
      tell(why.broken);
      await pause(Math.min(15000, 250 * 2 ** tries));
    }
  }
};

// Folders are made once, each before what is in it.
const folders = new Map();
const folder = (item) => {
  const at = item.begin + item.dir.map((name) => "/" + encode(name)).join("");
  if (!item.dir.length) return item.begin;
  if (!folders.has(at)) {
    folders.set(at, (async () => {
      const above = await folder({ ...item, dir: item.dir.slice(0, -1) });
      return (await insist(() => ask("POST", `${above}/${encode(item.dir.at(-1))}?folder=1`))).begin;
    })());
  }
  return folders.get(at);
};

// Faults of the person's own disk are named as such.
const read = async (...what) => {
  try { return await kept.read(...what); } catch { throw { why: words.unreadable }; }
};

// keyOf tells a file from others of its name, size and time, also when it is chosen again.
const keyOf = async (item) => {
  let sum = 0x811c9dc5;
  for (const byte of new Uint8Array(await read(item, 0, 65536))) sum = Math.imul(sum ^ byte, 0x01000193);
  return `${(sum >>> 0).toString(36)}-${item.nth}`;
};

// Of some pictures the box wants a small one that the browser has drawn.
const offerDrawn = (file, name, to) => to && file && import("./draw.mjs").then(({ offer }) => offer(file, !/\.avif$/i.test(name), to), () => {});

// sendBundle gives each member its state. After a try that may have reached the box, it asks first what is left to send.
const sendBundle = (item) => {
  let tried = !item.file;
  const left = () => !item.state && item.members.some((one) => !one.state);
  const post = async (body, progress) => {
    item.request = new XMLHttpRequest();
    const { files = [] } = await ask("POST", `${item.begin}/?bundle=${item.id}`, body, progress, item.request)
      .catch((why) => item.state ? {} : Promise.reject(why)); // it was stopped
    for (const { n, why, draw } of files) {
      const one = item.members[n];
      if (one.state) continue;
      Object.assign(one, { state: why ? "failed" : "sent", why });
      if (draw) await offerDrawn(item.files?.[n], one.name, draw);
    }
    return files.length;
  };
  let known = 0;
  return insist(async (well) => {
    if (tried && left()) {
      const before = known;
      if ((known = await post(joined([]))) > before) well();
    }
    tried = true;
    const body = left() && await rest(item, read, words.unreadable);
    if (left()) await post(body, (n) => { item.sent = Math.max(0, item.size - body.length + n); tell(); });
    if (left()) throw { again: true };
  });
};

const sendOne = async (item) => {
  if (item.members) return sendBundle(item);
  if (item.unreadable) throw { why: words.unreadable };
  const key = item.empty ? "" : await keyOf(item); // before its folder is made
  const begin = await folder(item);
  if (item.empty) return undefined;
  if (item.id) { // of an earlier page, which did not hear the end
    const was = await insist(() => ask("GET", `${uploads}/${item.id}`)).catch(() => null);
    if (was?.done) return item.id;
  }
  return insist(async (well) => {
    let { id, at, draw } = await ask("POST", `${begin}/${encode(item.name)}?size=${item.size}&modified=${item.modified}&key=${key}`);
    item.id = id;
    for (;;) {
      const bytes = await read(item, at);
      const answer = await ask("PUT", `${uploads}/${id}?at=${at}`, bytes, (n) => { item.sent = Math.min(item.size, at + n); tell(); });
      if (answer.done) await offerDrawn(item.file, item.name, draw);
      if (answer.done) return id;
      at = answer.at;
      well();
    }
  });
};

const work = async () => {
  for (let item; (item = items.find((item) => !item.state && !item.taken)); ) {
    item.taken = true;
    try {
      await sendOne(item);
      item.state ||= "sent";
    } catch (why) {
      item.state ||= "failed";
      item.why = why.why ?? "";
    }
    await kept.over(item);
    item.noted = true;
    tell();
  }
};
let running = null;
const run = () => {
  running ??= Promise.all([work(), work(), work()]).then(() => { // of the six connections that a browser has
    running = null;
    open().length ? run() : finish();
  });
};

const say = (text) => { // the one line that is read out
  const status = document.getElementById("status");
  if (!status.dataset.why) status.textContent = text;
};
let stuck, told = "", heard = -1;
const tell = (broken) => {
  if (!items.length || gone) return;
  if (!panel.isConnected) template.after(panel);
  clearTimeout(stuck);
  if (!broken) stuck = setTimeout(() => say(line.textContent = told = words.waits), patience);
  const sum = (of) => items.reduce((all, item) => all + of(item), 0);
  const count = (such) => sum((item) => (item.members ?? [item]).filter((one) => !one.empty && such(one)).length);
  const share = sum((item) => item.state ? item.size : item.sent ?? 0) / (sum((item) => item.size) || 1);
  bar.value = Math.min(1, share);
  const done = count((one) => one.state === "sent");
  const text = broken ? words.broken : words.text.replace("{done}", done).replace("{all}", count(() => true)).replace("{percent}", Math.floor(100 * Math.min(1, share)));
  if (text !== told) line.textContent = told = text;
  if (broken || done !== heard) say(text);
  heard = done;
};

// report leads to the page that says what became of everything.
let reporting = false;
const report = async () => {
  if (reporting) return;
  reporting = true;
  await insist(() => ask("GET", `${uploads}/${items.at(-1).id ?? "none"}`)).catch(() => {}); // while the box is away, this page is better than none
  items.forEach((item) => { item.noted = true; });
  const answer = document.createElement("form");
  answer.method = "post";
  answer.action = items.at(-1).done;
  const add = (name, value) => answer.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
  const sent = items.filter((item) => item.members ? item.request || item.state !== "stopped" : item.state === "sent" && item.id);
  let first = sent.length; // the box remembers the last ones
  for (let files = 0; first > 0 && sent.length - first < 1000 && files < 9000; ) files += sent[--first].members?.length ?? 1;
  sent.slice(first).forEach((item) => add("id", item.id));
  add("sent", filesOf(items).filter((one) => one.state === "sent" && !one.empty).length);
  if (filesOf(items).some((one) => one.state === "stopped")) add("stopped", "yes");
  const failed = filesOf(items).filter((one) => one.state === "failed");
  failed.slice(0, 50).forEach((item) => { add("failed", item.name); add("why", item.why); });
  if (failed.length > 50) add("unnamed", failed.length - 50);
  await kept.forget(items);
  document.body.append(answer);
  inside = true;
  answer.submit();
};

// finish reports at once where people wait for it, and else offers to.
const finish = () => {
  clearTimeout(stuck);
  if (gone || leaving || reporting || !items.length) return; // the next page says it
  const busy = document.activeElement?.matches("input:not([type=file]), textarea, select") || document.querySelector("details.menu[open], details.mkdir[open]");
  if (form?.dataset.done === items.at(-1).done && !busy) return report();
  const failed = filesOf(items).filter((one) => one.state === "failed").map((one) => one.name);
  const some = failed.slice(0, 3).join(", ") + (failed.length > 3 ? ", …" : "");
  say(line.textContent = failed.length ? words.partly.replace("{names}", some) : words.arrived);
  bar.hidden = stop.hidden = true;
  show.hidden = false;
};
show.addEventListener("click", report);
stop.addEventListener("click", async () => {
  stop.disabled = true;
  const left = open();
  left.forEach((item) => { item.state = "stopped"; item.request?.abort(); });
  await Promise.allSettled(left.filter((item) => item.id && !item.members).map((item) => ask("POST", `${uploads}/${item.id}/stop`)));
  report();
});

// begin sends what was chosen, and keeps it for the next page.
let saving = Promise.resolve();
const begin = async (list) => {
  if (!list.length) return;
  show.hidden = true;
  bar.hidden = stop.hidden = false;
  const batch = items[0]?.batch ?? Math.random().toString(36).slice(2);
  const fresh = (guests ? list : bundled(list)).map((item, n) => ({
    ...item, batch, key: `${batch}-${items.length + n}`, order: Date.now() + n / list.length, who: words.who, begin: form.dataset.begin, done: form.dataset.done,
  }));
  items.push(...fresh);
  remember();
  tell();
  const noted = kept.note(fresh);
  saving = saving.then(async () => {
    await noted;
    for (const item of fresh) if (!item.state) await kept.save(item);
  });
  run();
};

// What was chosen a moment before the page was left is known by its names at least, and what
// was being sent by the box's name for it.
const remember = () => {
  try {
    const left = items.filter((item) => !item.noted && !item.empty);
    const names = filesOf(left).filter((one) => !one.empty).slice(0, 50).map((one) => one.name);
    const ids = left.filter((item) => item.id).map((item) => [item.key, item.id]);
    if (left.length) localStorage.setItem("redhen-chosen", JSON.stringify({ who: words.who, batch: items[0].batch, done: items[0].done, names, ids }));
    else localStorage.removeItem("redhen-chosen");
  } catch { /* not here */ }
};

// Of several tabs one sends. Each batch is of whoever says so first.
const own = Math.random();
const tabs = "BroadcastChannel" in window ? new BroadcastChannel("redhen-uploads") : null;
let claim = null; // { batch, lost }
tabs?.addEventListener("message", ({ data }) => {
  if (data.mine && claim?.batch === data.mine) claim.lost = true;
  if (data.left) setTimeout(goOn, 1000 + 1000 * own); // unless its next page does
  if (!data.ask || gone) return;
  if (items[0]?.batch === data.ask || claim?.batch === data.ask && own > data.from) tabs.postMessage({ mine: data.ask });
  else if (claim?.batch === data.ask && !data.again) tabs.postMessage({ ask: data.ask, from: own, again: true });
});
const free = async (batch) => {
  if (!tabs) return true;
  claim = { batch };
  tabs.postMessage({ ask: batch, from: own });
  await new Promise((resolve) => setTimeout(resolve, 300));
  const { lost } = claim;
  claim = null;
  return !lost;
};

// goOn takes up what an earlier page began.
const goOn = async () => {
  if (items.length) return;
  const old = (await kept.all()).filter((item) => item.who === words.who);
  let names = null;
  try { names = JSON.parse(localStorage.getItem("redhen-chosen")); } catch { /* none */ }
  if (names?.who === words.who && !old.some((item) => item.batch === names.batch)) {
    old.push(...names.names.map((name, n) => ({ ...names, key: `${names.batch}-${n}`, name, dir: [], size: 0, order: n })));
  }
  for (const batch of new Set(old.map((item) => item.batch))) {
    if (items.length || !await free(batch) || items.length) continue;
    const ids = new Map(names?.ids);
    items.push(...old.filter((item) => item.batch === batch).map((item) => ({ ...item, id: ids.get(item.key) ?? item.id })));
    for (const item of items) {
      if (!item.state && !item.saved && !item.empty) Object.assign(item, { state: "failed", why: words.left });
    }
    tell();
    run();
  }
};
goOn();

// Nobody loses what they chose by looking at another page: it is saved first, and what is
// too large for that is asked about. Phones do not ask by themselves.
let inside = false; // the next page is one of ours
const unsafe = () => open().filter((item) => !item.saved && !item.empty);
const leave = async (go) => {
  leaving++;
  await Promise.race([saving, new Promise((resolve) => setTimeout(resolve, 3000))]);
  const left = unsafe();
  if (left.length && !confirm(words.leave.replace("{name}", filesOf(left)[0].name))) {
    if (!--leaving && !open().length) finish();
    return;
  }
  inside = true;
  go();
};
document.addEventListener("click", (event) => {
  const link = event.target.closest?.("a[href]");
  if (!link || !open().length || event.defaultPrevented || event.button || event.ctrlKey || event.metaKey || event.shiftKey || link.target || link.hasAttribute("download") || link.origin !== location.origin || link.search === "?save") return;
  event.preventDefault();
  leave(() => { location.href = link.href; });
});
document.addEventListener("submit", (event) => {
  if (inside || !open().length || event.defaultPrevented || event.submitter?.matches("[data-download]")) return;
  event.preventDefault();
  leave(() => event.target.requestSubmit(event.submitter));
});
addEventListener("beforeunload", (event) => {
  if (!inside && open().length) event.preventDefault();
});
addEventListener("pagehide", () => {
  remember();
  gone = true;
  if (open().length) tabs?.postMessage({ left: true });
});
addEventListener("pageshow", (event) => event.persisted && items.length && location.reload());

if (form) {
  const input = form.querySelector("input[type=file]");
  const files = form.querySelector("button.files");
  form.classList.add("simple");
  input.addEventListener("change", () => begin(chosen(input.files)));
  const pick = (folder) => (event) => {
    event.preventDefault();
    input.webkitdirectory = folder;
    if (!open().length) input.value = ""; // so that the same can be chosen again
    input.click();
  };
  files.addEventListener("click", pick(false));
  if (form.dataset.folder && "webkitdirectory" in input && matchMedia("(any-pointer: fine)").matches) { // phones choose photos
    const whole = Object.assign(document.createElement("button"), { type: "button", className: "quiet", textContent: form.dataset.folder });
    whole.addEventListener("click", pick(true));
    files.after(whole);
  }
  const over = (on) => document.body.classList.toggle("dropping", on);
  document.addEventListener("dragover", (event) => { event.preventDefault(); over(true); });
  document.addEventListener("dragleave", (event) => event.relatedTarget || over(false));
  document.addEventListener("drop", async (event) => {
    event.preventDefault();
    over(false);
    begin(await dropped(event.dataTransfer));
  });
}
