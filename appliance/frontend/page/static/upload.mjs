// Resumable uploads. An upload starts when files are selected or dropped, and is sent in pieces, so
// that it can resume after a lost connection, a phone's sleep or a restart of the box. It also
// continues when the user navigates to another page (see browse.mjs and kept.mjs). Small files
// share a request (see bundle.mjs). Without JavaScript, the same form sends all files in one request.
import * as uploadStore from "./kept.mjs";
import { bundleLimits, bundleSmallFiles, expandBundles, encodeBundle, encodeUnsentMembers } from "./bundle.mjs";
import { itemsFromFiles, itemsFromDrop, onFilesChosen } from "./chosen.mjs";

let filePages; // files.mjs, which only the file pages load
if (document.querySelector("[data-files]")) import("./files.mjs").then((module) => { filePages = module; });

const template = document.getElementById("sending");
const panel = template.content.firstElementChild; // the progress panel; in the page only while it has something to show
const [progressText, progressBar, stopButton, resultsButton] = ["p", "progress", "button.stop", "button.show"].map((name) => panel.querySelector(name));
const messages = panel.dataset;
let form; // the upload form of the page that is shown, if it has one
const guestUploadsURL = document.body.dataset.uploads; // guests have their own endpoint, which checks each file separately
const uploadsURL = guestUploadsURL ?? "/uploads";
const pieceBytes = 8 << 20; // pieces end at multiples of the box's chunk size, which keeps its checkpoints small
const stallTimeoutMs = 8000;
const items = []; // this page's uploads: { key, batch, order, who, begin, done, dir, name, size, modified, [file], [saved], [members], [state, id, why] }

let isStorageFull = false; // the box has refused a request for lack of space
let pauseRefusal; // the box's answer while a relay's daily limit pauses uploads; it applies to all pending files
let pageHidden = false; // the user has left the page
let pendingNavigations = 0; // navigations that wait for pending uploads to be stored
const requestJSON = (method, url, body, progress, request = new XMLHttpRequest()) => new Promise((resolve, reject) => {
  const rejectAsOffline = () => reject({ again: true, broken: true });
  let idleTimer;
  const resetIdleTimer = () => { // after a phone's sleep, a request may otherwise hang forever
    clearTimeout(idleTimer);
    idleTimer = setTimeout(() => request.abort(), 90000);
  };
  request.upload.onprogress = (event) => { resetIdleTimer(); progress?.(event.loaded); };
  request.onloadend = () => clearTimeout(idleTimer);
  request.onload = () => {
    let answer;
    try { answer = JSON.parse(request.responseText); } catch {
      // A proxy, or a box that is starting, answers with an error page. Any other page means that
      // the user was logged out.
      return request.status >= 502 && request.status <= 504 ? rejectAsOffline() : location.reload();
    }
    if (request.status === 507) isStorageFull = true;
    if (answer.paused) return reject(pauseRefusal = answer);
    request.status < 300 ? resolve(answer) : reject({ ...answer, unavailable: request.status === 503 });
  };
  request.onerror = request.onabort = rejectAsOffline;
  request.open(method, url);
  if (body) request.setRequestHeader("Content-Type", "application/octet-stream");
  request.send(body);
  resetIdleTimer();
});

// pause waits for ms, or until the phone wakes up or comes back online.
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

const pendingItems = () => items.filter((item) => !item.state);
const encode = (name) => encodeURIComponent(name.toWellFormed?.() ?? name);

// withRetry calls fn, with exponential backoff, until it succeeds or fails with a permanent error.
// A box that has just restarted may be unavailable for a moment, so that error gets a few attempts.
const withRetry = async (fn) => {
  for (let tries = 0, unavailableCount = 0; ; tries++) {
    try {
      return await fn(() => { tries = 0; });
    } catch (why) {
      if (!why.again && !(why.unavailable && unavailableCount++ < 6)) throw why;
      renderProgress(why.broken);
      await pause(Math.min(15000, 250 * 2 ** tries));
    }
  }
};

// ensureFolder creates an item's folder and its parents, each only once, and returns its upload
// URL.
const folders = new Map();
const ensureFolder = (item) => {
  const at = item.begin + item.dir.map((name) => "/" + encode(name)).join("");
  if (!item.dir.length) return item.begin;
  if (!folders.has(at)) {
    folders.set(at, (async () => {
      const parentURL = await ensureFolder({ ...item, dir: item.dir.slice(0, -1) });
      return (await withRetry(() => requestJSON("POST", `${parentURL}/${encode(item.dir.at(-1))}?folder=1`))).begin;
    })());
  }
  return folders.get(at);
};

// readItem reads an item's content. It reports a failure as a problem with the user's own disk.
const readItem = async (...args) => {
  try { return await uploadStore.readContent(...args); } catch { throw { why: messages.unreadable }; }
};

// resumeKey returns a key that distinguishes a file from others with the same name, size and time.
// The key is the same when the file is selected again.
const resumeKey = async (item) => {
  let sum = 0x811c9dc5;
  for (const byte of new Uint8Array(await readItem(item, 0, 65536))) sum = Math.imul(sum ^ byte, 0x01000193);
  return `${(sum >>> 0).toString(36)}-${item.nth}`;
};

// maybeUploadThumbnail renders and uploads a thumbnail if the box asked for one by giving
// uploadURL.
const maybeUploadThumbnail = (file, name, uploadURL) => uploadURL && file && import("./draw.mjs").then(({ uploadThumbnail }) => uploadThumbnail(file, !/\.avif$/i.test(name), uploadURL), () => {});

// sendBundle uploads a bundle and sets the state of each member. After an attempt that may have
// reached the box, it first asks which members are still missing.
const sendBundle = (item) => {
  let tried = !item.file;
  const hasUnsent = () => !item.state && item.members.some((member) => !member.state);
  const post = async (body, progress) => {
    item.request = new XMLHttpRequest();
    const { files = [] } = await requestJSON("POST", `${item.begin}/?bundle=${item.id}`, body, progress, item.request)
      .catch((why) => item.state ? {} : Promise.reject(why)); // the user stopped the upload
    for (const { n, why, draw } of files) {
      const member = item.members[n];
      if (member.state) continue;
      Object.assign(member, { state: why ? "failed" : "sent", why });
      if (draw) await maybeUploadThumbnail(item.files?.[n], member.name, draw);
    }
    return files.length;
  };
  let confirmedCount = 0;
  return withRetry(async (resetBackoff) => {
    if (tried && hasUnsent()) {
      const before = confirmedCount;
      if ((confirmedCount = await post(encodeBundle([]))) > before) resetBackoff();
    }
    tried = true;
    const body = hasUnsent() && await encodeUnsentMembers(item, readItem, messages.unreadable);
    if (hasUnsent()) await post(body, (n) => { item.sent = Math.max(0, item.size - body.length + n); renderProgress(); });
    if (hasUnsent()) throw { again: true };
  });
};

const sendItem = async (item) => {
  if (item.members) return sendBundle(item);
  if (item.unreadable) throw { why: messages.unreadable };
  const key = item.empty ? "" : await resumeKey(item); // read first, so that an unreadable file creates no folder
  const folderURL = await ensureFolder(item);
  if (item.empty) return undefined;
  return withRetry(async (resetBackoff) => {
    if (item.id) { // an earlier page or attempt started this upload and may have missed its completion
      const previous = await requestJSON("GET", `${uploadsURL}/${item.id}`).catch((why) => why.broken ? Promise.reject(why) : null);
      if (previous?.done) return item.id;
    }
    if (item.state) return undefined; // the user stopped the upload
    let { id, at, draw } = await requestJSON("POST", `${folderURL}/${encode(item.name)}?size=${item.size}&modified=${item.modified}&key=${key}`);
    item.id = id;
    for (;;) {
      const bytes = await readItem(item, at, pieceBytes - at % pieceBytes);
      const answer = await requestJSON("PUT", `${uploadsURL}/${id}?at=${at}`, bytes, (n) => { item.sent = Math.min(item.size, at + n); renderProgress(); });
      if (answer.done) await maybeUploadThumbnail(item.file, item.name, draw);
      if (answer.done) return id;
      at = answer.at;
      resetBackoff();
    }
  });
};

const runWorker = async () => {
  for (let item; (item = items.find((item) => !item.state && !item.taken)); ) {
    item.taken = true;
    try {
      if (pauseRefusal) throw pauseRefusal;
      await sendItem(item);
      item.state ||= "sent";
    } catch (why) {
      item.state ||= "failed";
      item.why = why.why ?? "";
    }
    await uploadStore.saveOutcome(item);
    item.noted = true;
    renderProgress();
  }
};
let workerCount = 0;
const startWorkers = () => {
  if (!workerCount) pauseRefusal = undefined;
  for (; workerCount < 3; workerCount++) { // three of the browser's six connections to the box
    runWorker().then(() => --workerCount || (pendingItems().length ? startWorkers() : finish()));
  }
};

const announce = (text) => { // writes to the live region for screen readers
  const status = document.getElementById("status");
  if (!status.dataset.why) status.textContent = text;
};
let stallTimer, shownText = "", announcedCount = -1;
const renderProgress = (offline) => {
  if (!items.length || pageHidden) return;
  if (!panel.isConnected) template.after(panel);
  clearTimeout(stallTimer);
  if (!offline) stallTimer = setTimeout(() => announce(progressText.textContent = shownText = messages.waits), stallTimeoutMs);
  const sum = (valueOf) => items.reduce((all, item) => all + valueOf(item), 0);
  const count = (predicate) => sum((item) => (item.members ?? [item]).filter((member) => !member.empty && predicate(member)).length);
  const fraction = sum((item) => item.state ? item.size : item.sent ?? 0) / (sum((item) => item.size) || 1);
  progressBar.value = Math.min(1, fraction);
  const done = count((member) => member.state === "sent");
  const maxPercent = pendingItems().length ? 99 : 100; // the box has yet to store what was sent
  const percent = Math.min(maxPercent, Math.floor(100 * fraction));
  const { otherHouses = "" } = document.getElementById("status").dataset;
  const text = offline ? `${messages.broken} ${otherHouses}`.trim() : messages.text.replace("{done}", done).replace("{all}", count(() => true)).replace("{percent}", percent);
  if (text !== shownText) progressText.textContent = shownText = text;
  if (offline || done !== announcedCount) announce(text);
  announcedCount = done;
};

// showResults navigates to the page that reports the outcome of all uploads.
let reporting = false;
const showResults = async () => {
  if (reporting) return;
  reporting = true;
  await withRetry(() => requestJSON("GET", `${uploadsURL}/${items.at(-1).id ?? "none"}`)).catch(() => {}); // wait until the box is reachable, or the browser would show an error page
  items.forEach((item) => { item.noted = true; });
  savePendingNames();
  const resultForm = document.createElement("form");
  resultForm.method = "post";
  resultForm.action = items.at(-1).done;
  const addField = (name, value) => resultForm.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
  const sent = items.filter((item) => item.members ? item.request || item.state !== "stopped" : item.state === "sent" && item.id);
  let first = sent.length; // send only the latest IDs, because the box forgets older ones
  for (let files = 0; first > 0 && sent.length - first < 1000 && files < 9000; ) files += sent[--first].members?.length ?? 1;
  sent.slice(first).forEach((item) => addField("id", item.id));
  addField("sent", expandBundles(items).filter((member) => member.state === "sent" && !member.empty).length);
  if (expandBundles(items).some((member) => member.state === "stopped")) addField("stopped", "yes");
  const failed = expandBundles(items).filter((member) => member.state === "failed");
  failed.slice(0, 50).forEach((item) => { addField("failed", item.name); addField("why", item.why); });
  if (failed.length && isStorageFull) addField("full", "yes");
  if (failed.length > 50) addField("unnamed", failed.length - 50);
  await uploadStore.deleteItems(items);
  document.body.append(resultForm);
  navigationAllowed = true;
  resultForm.submit();
};

// finish shows the results at once if the user is idle on the page where the upload began.
// Otherwise it offers a button that shows them.
const finish = () => {
  clearTimeout(stallTimer);
  if (pageHidden || pendingNavigations || reporting || !items.length || waitingParts.length) return; // the next page reports the results
  savePendingNames(); // a browser can close the tab without "pagehide", and the next would report the files as stopped
  const busy = document.activeElement?.matches("input:not([type=file]), textarea, select") || document.querySelector("details:is(.menu, .panel)[open], dialog[open]");
  if (form?.dataset.done === items.at(-1).done && !busy) return showResults();
  const failed = expandBundles(items).filter((member) => member.state === "failed").map((member) => member.name);
  const firstNames = failed.slice(0, 3).join(", ") + (failed.length > 3 ? ", …" : "");
  announce(progressText.textContent = failed.length ? messages.partly.replace("{names}", firstNames) : messages.arrived);
  progressBar.hidden = stopButton.hidden = true;
  resultsButton.hidden = false;
};
resultsButton.addEventListener("click", showResults);
stopButton.addEventListener("click", async () => {
  stopButton.disabled = true;
  waitingParts.length = 0;
  const remaining = pendingItems();
  remaining.forEach((item) => { item.state = "stopped"; item.request?.abort(); });
  await Promise.allSettled(remaining.filter((item) => item.id && !item.members).map((item) => requestJSON("POST", `${uploadsURL}/${item.id}/stop`)));
  showResults();
});

// startUpload uploads the items, and stores them so that the next page can resume.
let saving = Promise.resolve();
const startUpload = async (list, { begin, done }) => {
  if (!list.length) return;
  resultsButton.hidden = true;
  progressBar.hidden = stopButton.hidden = false;
  const batch = items[0]?.batch ?? Math.random().toString(36).slice(2);
  const newItems = (guestUploadsURL ? list : bundleSmallFiles(list)).map((item, n) => ({
    ...item, batch, key: `${batch}-${items.length + n}`, order: Date.now() + n / list.length, who: messages.who, begin, done,
  }));
  items.push(...newItems);
  savePendingNames();
  renderProgress();
  const metadataSaved = uploadStore.saveMetadata(newItems);
  saving = saving.then(async () => {
    await metadataSaved;
    for (const item of newItems) if (!item.state) await uploadStore.saveContent(item);
  });
  startWorkers();
};

// The browser blocks the page while it asks the disk for the size of a file, which takes seconds for
// thousands of files. startSelection therefore starts one bundle's worth at a time, so that the
// first files are sent in the meantime. Unlike timers, messages are not slowed in a hidden tab.
const waitingParts = []; // functions that each start a part of a selection
const partChannel = new MessageChannel();
const startNextPart = partChannel.port1.onmessage = () => {
  waitingParts.shift()?.();
  if (waitingParts.length) partChannel.port2.postMessage(null);
  else if (!workerCount) finish(); // the last part had nothing to upload
};
const startWaitingParts = () => waitingParts.splice(0).forEach((start) => start());
const startSelection = (files, destination) => {
  const seen = new Map();
  for (let at = 0; at < files.length; at += bundleLimits.members) {
    waitingParts.push(() => startUpload(itemsFromFiles(files.slice(at, at + bundleLimits.members), seen), destination));
  }
  if (files.length) startNextPart();
};

// savePendingNames writes the names and upload IDs of unfinished items to localStorage, which is
// synchronous. The next page can then at least name the files that were selected just before a
// navigation, and look up the uploads that were in progress.
const savePendingNames = () => {
  try {
    const remaining = items.filter((item) => !item.noted && !item.empty);
    const names = expandBundles(remaining).filter((member) => !member.empty).slice(0, 50).map((member) => member.name);
    const ids = remaining.filter((item) => item.id).map((item) => [item.key, item.id]);
    if (remaining.length) localStorage.setItem("redhen-chosen", JSON.stringify({ who: messages.who, batch: items[0].batch, done: items[0].done, names, ids }));
    else localStorage.removeItem("redhen-chosen");
  } catch { /* localStorage is unavailable */ }
};

// Only one tab uploads a batch: the first to claim it. tabPriority breaks ties.
const tabPriority = Math.random();
const tabChannel = "BroadcastChannel" in window ? new BroadcastChannel("redhen-uploads") : null;
let claim = null; // this tab's pending claim: { batch, lost }
tabChannel?.addEventListener("message", ({ data }) => {
  if (data.mine && claim?.batch === data.mine) claim.lost = true;
  if (data.left) setTimeout(resumeUploads, 1000 + 1000 * tabPriority); // take over, unless that tab's next page resumes first
  if (!data.ask || pageHidden) return;
  if (items[0]?.batch === data.ask || claim?.batch === data.ask && tabPriority > data.from) tabChannel.postMessage({ mine: data.ask });
  else if (claim?.batch === data.ask && !data.again) tabChannel.postMessage({ ask: data.ask, from: tabPriority, again: true });
});
const claimBatch = async (batch) => {
  if (!tabChannel) return true;
  claim = { batch };
  tabChannel.postMessage({ ask: batch, from: tabPriority });
  await new Promise((resolve) => setTimeout(resolve, 300));
  const { lost } = claim;
  claim = null;
  return !lost;
};

// resumeUploads continues the uploads that an earlier page started.
const resumeUploads = async () => {
  if (items.length) return;
  const storedItems = (await uploadStore.loadItems()).filter((item) => item.who === messages.who);
  let names = null;
  try { names = JSON.parse(localStorage.getItem("redhen-chosen")); } catch { /* nothing valid is stored */ }
  if (names?.who === messages.who && !storedItems.some((item) => item.batch === names.batch)) {
    storedItems.push(...names.names.map((name, n) => ({ ...names, key: `${names.batch}-${n}`, name, dir: [], size: 0, order: n })));
  }
  for (const batch of new Set(storedItems.map((item) => item.batch))) {
    if (items.length || !await claimBatch(batch) || items.length) continue;
    const ids = new Map(names?.ids);
    items.push(...storedItems.filter((item) => item.batch === batch).map((item) => ({ ...item, id: ids.get(item.key) ?? item.id })));
    for (const item of items) {
      if (!item.state && !item.saved && !item.empty) Object.assign(item, { state: "failed", why: messages.left });
    }
    renderProgress();
    startWorkers();
  }
};
resumeUploads();

// Navigating must not lose pending uploads. They are stored first, and the user is asked to confirm
// if some are too large to store. Phones do not show the beforeunload prompt.
let navigationAllowed = false; // this script started the navigation, so beforeunload must not prompt
const unsavedItems = () => pendingItems().filter((item) => !item.saved && !item.empty);

// waitUntilSaved waits for the pending uploads to be stored. A large video takes a while, so it
// waits for as long as the browser makes progress and everything is expected to fit.
const waitUntilSaved = async () => {
  startWaitingParts();
  saving = saving.then(async () => { // finished uploads may have made room for items that were skipped
    for (const item of unsavedItems()) if (!item.state) await uploadStore.saveContent(item);
  });
  const saved = saving.then(() => true);
  const savedWithin = (ms) => Promise.race([saved, new Promise((resolve) => setTimeout(resolve, ms))]);
  const status = document.getElementById("status");
  const start = Date.now();
  while (!await savedWithin(500)) {
    Object.assign(status, { className: "waits", textContent: messages.saving }).dataset.why = "saving";
    const progressTime = uploadStore.mayFit(unsavedItems()) ? uploadStore.lastSaveTime : 0;
    if (Date.now() - Math.max(start, progressTime) > 3000) break;
  }
  if (status.dataset.why === "saving") Object.assign(status, { className: "hidden", textContent: "" }).dataset.why = "";
};
const confirmLeave = async (navigate) => {
  pendingNavigations++;
  await waitUntilSaved();
  const remaining = unsavedItems();
  if (remaining.length && !confirm(messages.leave.replace("{name}", expandBundles(remaining)[0].name))) {
    if (!--pendingNavigations && !pendingItems().length) finish();
    return;
  }
  navigationAllowed = true;
  navigate();
};
document.addEventListener("click", (event) => {
  const link = event.target.closest?.("a[href]");
  if (!link || !pendingItems().length || event.defaultPrevented || event.button || event.ctrlKey || event.metaKey || event.shiftKey || link.target || link.hasAttribute("download") || link.origin !== location.origin || new URLSearchParams(link.search).has("save")) return;
  if (link.hash && link.pathname === location.pathname) return;
  if (link.matches("[data-download]")) {
    link.target = "_blank"; // the response may be a warning instead of the file
    return;
  }
  event.preventDefault();
  if (filePages?.canShow(link)) return filePages.show(new URL(link.href));
  if (!uploadStore.mayFit(unsavedItems()) && open(link.href)) return; // this tab stays open and finishes the upload
  confirmLeave(() => { location.href = link.href; });
});
document.addEventListener("submit", (event) => {
  if (navigationAllowed || !pendingItems().length || event.defaultPrevented || event.submitter?.matches("[data-download]")) return;
  event.preventDefault();
  const action = new URL(event.submitter?.getAttribute("formaction") ?? event.target.getAttribute("action") ?? "", location.href);
  if (filePages?.canShow(action)) return filePages.submit(action, event.target, event.submitter);
  confirmLeave(() => event.target.requestSubmit(event.submitter));
});
addEventListener("beforeunload", (event) => {
  if (!navigationAllowed && pendingItems().length) event.preventDefault();
});
addEventListener("pagehide", () => {
  startWaitingParts();
  savePendingNames();
  pageHidden = true;
  if (pendingItems().length) tabChannel?.postMessage({ left: true });
});
addEventListener("pageshow", (event) => event.persisted && items.length && location.reload());

const setUpForm = () => {
  form = document.querySelector("form.upload");
  if (!form) return;
  const input = form.querySelector("input[type=file]");
  const files = form.querySelector("button.files");
  form.classList.add("simple");
  onFilesChosen(input, () => startSelection([...input.files], form.dataset));
  const openPicker = (wantsFolder) => (event) => {
    event.preventDefault();
    input.webkitdirectory = wantsFolder;
    if (!pendingItems().length) input.value = ""; // so that selecting the same files again fires "change"
    input.click();
  };
  files.addEventListener("click", openPicker(false));
  if (form.dataset.folder && "webkitdirectory" in input) {
    const folderButton = Object.assign(document.createElement("button"), { type: "button", className: "quiet", textContent: form.dataset.folder });
    folderButton.prepend(...[...files.querySelectorAll(".icon")].map((icon) => icon.cloneNode(true)));
    folderButton.addEventListener("click", openPicker(true));
    files.after(folderButton);
  }
};
setUpForm();
document.addEventListener("contentreplaced", setUpForm);

// Files that are dropped onto a folder go into that folder, and others into the folder of the page.
const isFileDrag = (event) => form && event.dataTransfer.types.includes("Files") && !event.dataTransfer.types.includes("application/x-redhen-rows");
const setDropHighlight = (on, folder) => {
  document.body.classList.toggle("dropping", on);
  filePages?.highlightDropFolder(folder);
};
document.addEventListener("dragover", (event) => {
  if (!isFileDrag(event)) return;
  event.preventDefault();
  setDropHighlight(true, filePages?.findDropFolder(event));
});
document.addEventListener("dragleave", (event) => event.relatedTarget || setDropHighlight(false));
document.addEventListener("drop", async (event) => {
  if (!isFileDrag(event)) return;
  event.preventDefault();
  setDropHighlight(false);
  const url = filePages?.findDropFolder(event)?.url;
  const destination = url ? { begin: url.replace("/files/", "/upload/"), done: `${url}?do=uploaded` } : form.dataset;
  startUpload(await itemsFromDrop(event.dataTransfer), destination);
});
